package org.apache.iceberg.rest;

import java.lang.reflect.Method;
import java.net.InetSocketAddress;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.server.Server;

/**
 * Serves the catalog of {@link RESTCatalogServer} on 127.0.0.1, because that class listens on all
 * addresses without authentication. This class lives in Apache's package because the server's
 * components aren't public.
 */
public final class LoopbackServer {
  private LoopbackServer() {}

  public static void main(String[] args) throws Exception {
    Method openCatalog = RESTCatalogServer.class.getDeclaredMethod("initializeBackendCatalog");
    openCatalog.setAccessible(true);
    var catalog = (RESTCatalogServer.CatalogContext) openCatalog.invoke(new RESTCatalogServer());
    var handler = new ServletContextHandler();
    handler.addServlet(new RESTCatalogServlet(new RESTServerCatalogAdapter(catalog)), "/*");
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("CATALOG_REST_PORT"))));
    server.setHandler(handler);
    server.start();
    server.join();
  }
}
