package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;
import onceberg.interop.Http.Response;
import onceberg.interop.Http.Request;
import onceberg.interop.LossyProxy.Exchange;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Catalog;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.SessionCatalog.SessionContext;
import org.apache.iceberg.catalog.SupportsNamespaces;
import org.apache.iceberg.exceptions.BadRequestException;
import org.apache.iceberg.exceptions.ForbiddenException;
import org.apache.iceberg.exceptions.NotAuthorizedException;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.rest.RESTSessionCatalog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests Java client logins with tokens and secrets, and token renewal. */
@Timeout(120)
class LoginTest {
  private static final Predicate<Request> FOR_TOKENS =
      request -> request.matches("POST", "/v1/oauth/tokens");
  private static final Predicate<Request> ANY = request -> true;

  private static Map<String, String> credential(String principal) {
    return Map.of("credential", Subject.secret(principal, "credential"), "scope", "lake:all");
  }

  /** A client with a secret requests one token and keeps using it. */
  @Test
  void clientRequestsTokenWithCredential() throws Exception {
    try (World w = new World(Subject.uri(), credential("alice"))) {
      appendRows(w);

      List<Exchange> asked = w.proxy.seen(FOR_TOKENS);
      assertThat(asked).hasSize(1);
      assertThat(asked.get(0).request().text())
          .contains("grant_type=client_credentials")
          .contains("scope=lake%3Aall");
      String token = tokenIn(asked.get(0).response().orElseThrow());
      assertThat(w.proxy.seen(FOR_TOKENS.negate()))
          .isNotEmpty()
          .allSatisfy(seen -> assertThat(seen.request().token()).contains(token));
    }
  }

  /** The configured token endpoint is also the client's default. */
  @Test
  void clientUsesConfiguredTokenEndpoint() throws Exception {
    Map<String, String> login =
        Map.of(
            "credential",
            Subject.secret("alice", "credential"),
            "oauth2-server-uri",
            Subject.uri() + "/v1/oauth/tokens");
    try (World w = new World(Subject.uri(), login)) {
      appendRows(w);
      assertThat(w.proxy.seen(FOR_TOKENS)).isEmpty();
    }
  }

  /**
   * The client gets a new token for the same principal before the old one expires. It uses its
   * credential, because the server disables token exchange.
   */
  @Test
  void clientRenewsTokenWithCredential() throws Exception {
    try (World w = new World(Subject.uri(), credential("alice"));
        LossyProxy proxy = newProxy();
        RESTCatalog client = newClientWithExpiringToken(proxy, credential("alice"))) {
      Namespace namespace = Subject.newNamespace();
      client.createNamespace(namespace);
      Request created =
          proxy.seen(request -> request.matches("POST", "/namespaces")).get(0).request();

      Exchange renewal = proxy.await(2, FOR_TOKENS).get(1);
      assertThat(renewal.request().text()).contains("grant_type=client_credentials");
      String token = tokenIn(renewal.response().orElseThrow());
      Exchange later = callUntilTokenIsUsed(token, proxy, client);
      assertThat(later.response().orElseThrow().status()).isEqualTo(200);

      Response replayed = proxy.upstream().send(created.withToken(token));
      assertThat(replayed.status()).as("sent again: " + replayed).isEqualTo(200);
      assertThat(replayed.header("idempotency-replayed")).contains("true");
      client.dropNamespace(namespace);
    }
  }

  /**
   * Clients before 1.10 use token exchange. The server rejects the token alone, but accepts it
   * together with the secret.
   */
  @Test
  void tokenExchangeNeedsSecret() throws Exception {
    Map<String, String> login = new HashMap<>(credential("alice"));
    login.put("token-exchange-enabled", "true");
    try (LossyProxy proxy = newProxy();
        RESTCatalog client = newClientWithExpiringToken(proxy, login)) {
      Exchange exchange = proxy.await(2, FOR_TOKENS).get(1);
      assertThat(exchange.request().text()).contains("token-exchange");
      Response refused = exchange.response().orElseThrow();
      assertThat(refused.status()).isEqualTo(400);
      assertThat(refused.text()).contains("unsupported_grant_type").contains("client_credentials");

      Predicate<Request> withSecret =
          request -> request.token().filter(text -> text.startsWith("Basic ")).isPresent();
      Exchange renewal = proxy.await(1, FOR_TOKENS.and(withSecret)).get(0);
      assertThat(renewal.request().text()).contains("token-exchange");
      String token = tokenIn(renewal.response().orElseThrow());
      assertThat(callUntilTokenIsUsed(token, proxy, client).response().orElseThrow().status())
          .isEqualTo(200);
    }
  }

  /** A client without a secret cannot renew its token. */
  @Test
  void clientWorksWithTokenOnly() throws Exception {
    Map<String, String> login =
        Map.of("token", Subject.secret("alice", "token"), "token-expires-in-ms", "10");
    try (World w = new World(Subject.uri(), login)) {
      appendRows(w);
      assertThat(w.proxy.seen(FOR_TOKENS)).isEmpty();
    }
  }

  @Test
  void clientDoesNotRetryWrongSecret() throws Exception {
    String id = Subject.secret("alice", "credential").split(":")[0];
    try (LossyProxy proxy = newProxy()) {
      assertThatThrownBy(() -> Subject.client(proxy.uri(), Map.of("credential", id + ":guessed")))
          .isInstanceOf(NotAuthorizedException.class)
          .hasMessageContaining("invalid_client")
          .hasMessageContaining("incorrect client secret");
      assertThat(proxy.seen(ANY)).hasSize(1);
    }
  }

  @Test
  void clientDoesNotRetryWrongToken() throws Exception {
    try (LossyProxy proxy = newProxy()) {
      for (Map<String, String> login :
          List.of(Map.of("token", "guessed"), Map.<String, String>of())) {
        int before = proxy.seen(ANY).size();
        assertThatThrownBy(() -> Subject.client(proxy.uri(), login))
            .isInstanceOf(NotAuthorizedException.class);
        assertThat(proxy.seen(ANY)).hasSize(before + 1);
      }
    }
  }

  /** One catalog shared by several users, as in Trino. Each request has its user's principal. */
  @Test
  void eachSessionHasItsOwnRights() throws Exception {
    try (LossyProxy proxy = newProxy();
        RESTSessionCatalog sessions = new RESTSessionCatalog()) {
      sessions.initialize("sessions", properties(proxy, credential("alice")));
      Namespace namespace = Subject.newNamespace();
      catalogFor(sessions, Map.of()).createNamespace(namespace);
      for (String kind : List.of("credential", "token")) {
        Map<String, String> bob = Map.of(kind, Subject.secret("bob", kind));
        assertThat(catalogFor(sessions, bob).listNamespaces()).contains(namespace);
        assertThatThrownBy(() -> catalogFor(sessions, bob).dropNamespace(namespace))
            .isInstanceOf(ForbiddenException.class);
      }
      String idToken = "urn:ietf:params:oauth:token-type:id_token";
      assertThatThrownBy(() -> catalogFor(sessions, Map.of(idToken, "a.b.c")).listNamespaces())
          .isInstanceOf(BadRequestException.class)
          .hasMessageContaining("unsupported_grant_type");
      catalogFor(sessions, Map.of()).dropNamespace(namespace);
    }
  }

  /** Identity provider tokens, both from its token endpoint and from the configuration. */
  @Test
  void serverAcceptsTokensOfIdentityProvider() throws Exception {
    Map<String, String> byCredential =
        Map.of(
            "credential", Subject.secret("alice", "credential"),
            "oauth2-server-uri", Subject.openIdTokenUri());
    Map<String, String> byToken = Map.of("token", Subject.secret("alice", "openid"));
    for (Map<String, String> login : List.of(byCredential, byToken)) {
      try (World w = new World(Subject.openIdUri(), login)) {
        appendRows(w);
        assertThat(w.proxy.seen(FOR_TOKENS)).isEmpty();
      }
    }
  }

  @Test
  void serverRefusesInvalidTokensWithIdentityProvider() throws Exception {
    try (LossyProxy proxy = new LossyProxy(new Upstream(Subject.openIdUri(), ""))) {
      assertThatThrownBy(
              () ->
                  Subject.client(proxy.uri(), Map.of("token", Subject.secret("expired", "openid"))))
          .isInstanceOf(NotAuthorizedException.class)
          .hasMessageContaining("expired");
      assertThatThrownBy(
              () -> Subject.client(proxy.uri(), Map.of("token", Subject.secret("alice", "token"))))
          .isInstanceOf(NotAuthorizedException.class);
      try (RESTCatalog bob =
          Subject.client(proxy.uri(), Map.of("token", Subject.secret("bob", "openid")))) {
        assertThatThrownBy(() -> bob.createNamespace(Subject.newNamespace()))
            .isInstanceOf(ForbiddenException.class);
      }
    }
  }

  /** A request to a missing token endpoint gets a helpful error. */
  @Test
  void errorNamesSettingForMissingTokenEndpoint() throws Exception {
    try (LossyProxy proxy = new LossyProxy(new Upstream(Subject.openIdUri(), ""))) {
      assertThatThrownBy(() -> Subject.client(proxy.uri(), credential("alice")))
          .hasMessageContaining("oauth2-server-uri");
      assertThat(proxy.seen(ANY)).hasSize(1);
    }
  }

  private static LossyProxy newProxy() throws Exception {
    return new LossyProxy(new Upstream(Subject.uri(), ""));
  }

  /**
   * Returns a client whose first token expires immediately. The proxy hands out that token, which
   * the server accepts and which carries no expiry of its own.
   */
  private static RESTCatalog newClientWithExpiringToken(
      LossyProxy proxy, Map<String, String> login) {
    String response =
        "{\"access_token\":\"%s\",\"token_type\":\"bearer\",\"expires_in\":1}"
            .formatted(Subject.secret("alice", "token"));
    proxy.onNext(
        FOR_TOKENS,
        request ->
            Optional.of(
                new Response(
                    200,
                    Map.of("Content-Type", List.of("application/json")),
                    response.getBytes(StandardCharsets.UTF_8))));
    return Subject.client(proxy.uri(), login);
  }

  /** Waits until the client uses its new token. */
  private static Exchange callUntilTokenIsUsed(String token, LossyProxy proxy, RESTCatalog client)
      throws InterruptedException {
    Predicate<Request> withIt = request -> request.token().filter(token::equals).isPresent();
    while (proxy.seen(withIt).isEmpty()) {
      client.listNamespaces();
    }
    return proxy.await(1, withIt).get(0);
  }

  private static Map<String, String> properties(LossyProxy proxy, Map<String, String> login) {
    Map<String, String> properties = new HashMap<>(login);
    properties.put("uri", proxy.uri());
    properties.put("warehouse", System.getProperty("warehouse", "warehouse"));
    return properties;
  }

  private static SupportsNamespaces catalogFor(
      RESTSessionCatalog of, Map<String, String> credentials) {
    String session = UUID.randomUUID().toString();
    Catalog catalog = of.asCatalog(new SessionContext(session, "user", credentials, Map.of()));
    return (SupportsNamespaces) catalog;
  }

  private static String tokenIn(Response response) {
    return response.text().replaceFirst("(?s).*\"access_token\"\\s*:\\s*\"([^\"]+)\".*", "$1");
  }

  private static void appendRows(World w) {
    Table table = w.newTable("t");
    table.newAppend().appendFile(Rows.write(table, 1, 2)).commit();
    assertThat(Rows.read(w.direct.loadTable(w.named("t")))).isEqualTo(Rows.ids(1, 2));
  }
}
