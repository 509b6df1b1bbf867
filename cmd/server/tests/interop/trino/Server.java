import io.trino.plugin.iceberg.IcebergPlugin;
import io.trino.server.testing.TestingTrinoServer;
import java.util.Map;

/** Runs a Trino node with the Iceberg connector on 127.0.0.1. The argument is the port. */
public class Server {
  public static void main(String[] args) throws Exception {
    var server = TestingTrinoServer.builder().setProperties(Map.of("http-server.http.port", args[0])).build();
    server.installPlugin(new IcebergPlugin());
    System.out.println("Trino listens on " + server.getBaseUrl());
    Thread.currentThread().join();
  }
}
