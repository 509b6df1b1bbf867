package onceberg.interop;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.rest.RESTCatalog;

/**
 * The server under test. The Go tests set these system properties:
 *
 * <ul>
 *   <li>{@code uri}, {@code warehouse}: as for Apache's kit.
 *   <li>{@code interop.advertise}: a lifetime of keys that the proxy adds to the configuration of a
 *       server that does not advertise one. Otherwise the client would send no keys.
 *   <li>{@code interop.hold}: a URL. POST holds requests that change the catalog, and DELETE
 *       releases them.
 *   <li>{@code interop.in-progress}: the status of a retry while the first attempt runs, or {@code
 *       wait} if the response comes after the attempt.
 *   <li>{@code interop.NAME-token}, {@code interop.NAME-credential}, {@code interop.NAME-openid}:
 *       credentials of the principals alice, bob and carol. The last one is a token of an identity
 *       provider.
 *   <li>{@code interop.openid-uri}, {@code interop.openid-token-uri}: a server that accepts
 *       this provider's tokens, and the provider's token endpoint.
 * </ul>
 */
final class Subject {
  /** The response timeout, which keeps tests from hanging. */
  static final Duration TIMEOUT = Duration.ofSeconds(60);

  private Subject() {}

  static String uri() {
    return required("uri").replaceAll("/+$", "");
  }

  static String advertised() {
    return System.getProperty("interop.advertise", "");
  }

  static String inProgress() {
    return required("interop.in-progress");
  }

  /** Returns whether a concurrent duplicate waits for the first attempt, however slow that is. */
  static boolean duplicatesWait() {
    return System.getProperty("interop.in-progress", "").equals("wait");
  }

  static String holdUri() {
    return required("interop.hold");
  }

  /** Returns the URL of the server that accepts the identity provider's tokens. */
  static String openIdUri() {
    return required("interop.openid-uri").replaceAll("/+$", "");
  }

  /** Returns the token endpoint of the identity provider. */
  static String openIdTokenUri() {
    return required("interop.openid-token-uri");
  }

  /** Returns a {@code token}, {@code credential} or {@code openid} token of a principal. */
  static String secret(String principal, String kind) {
    return required("interop." + principal + "-" + kind);
  }

  private static String required(String property) {
    String value = System.getProperty(property, "");
    if (value.isEmpty()) {
      throw new IllegalStateException("The system property " + property + " is not set");
    }
    return value;
  }

  /** Returns a new client of the server or of a proxy. */
  static RESTCatalog client(String uri) {
    return client(uri, Map.of());
  }

  /** Returns a new client with additional properties. */
  static RESTCatalog client(String uri, Map<String, String> more) {
    Map<String, String> properties = new HashMap<>(more);
    properties.put("uri", uri);
    properties.put("warehouse", System.getProperty("warehouse", "warehouse"));
    RESTCatalog catalog = new RESTCatalog();
    catalog.setConf(new Configuration());
    catalog.initialize("interop", properties);
    return catalog;
  }

  /** Returns a unique name for a namespace. */
  static Namespace newNamespace() {
    return Namespace.of("interop_" + UUID.randomUUID().toString().replace("-", ""));
  }
}
