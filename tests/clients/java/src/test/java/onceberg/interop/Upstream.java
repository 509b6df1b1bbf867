package onceberg.interop;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import onceberg.interop.Http.Response;
import onceberg.interop.Http.Request;

/** The server behind the proxy. It records the responses to requests with a key. */
final class Upstream {
  /** Headers that apply to a single connection, or that the HTTP client sets. */
  private static final Set<String> HOP =
      Set.of(
          "connection", "content-length", "expect", "host", "http2-settings", "keep-alive",
          "transfer-encoding", "upgrade",
          // The proxy reads the responses, so they must not be compressed.
          "accept-encoding");

  private final String uri;
  private final String advertise;
  private final HttpClient http =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .connectTimeout(Subject.TIMEOUT)
          .build();
  private final Map<String, List<Response>> responses = new HashMap<>();

  Upstream(String uri, String advertise) {
    this.uri = uri;
    this.advertise = advertise;
  }

  /** Sends a request and returns the response. */
  Response send(Request request) throws IOException, InterruptedException {
    return note(request, http.send(prepare(request), BodyHandlers.ofByteArray()));
  }

  /** Sends a request without waiting for the response. */
  CompletableFuture<Response> start(Request request) {
    return http.sendAsync(prepare(request), BodyHandlers.ofByteArray())
        .thenApply(response -> note(request, response));
  }

  /** Returns all responses for a key, in order. */
  synchronized List<Response> responsesTo(String key) {
    return List.copyOf(responses.getOrDefault(key, List.of()));
  }

  private HttpRequest prepare(Request request) {
    HttpRequest.Builder builder =
        HttpRequest.newBuilder(URI.create(uri + request.target()))
            .timeout(Subject.TIMEOUT)
            .method(request.method(), BodyPublishers.ofByteArray(request.body()));
    request
        .headers()
        .forEach(
            (name, values) -> {
              if (!HOP.contains(name.toLowerCase(Locale.ROOT))) {
                values.forEach(value -> builder.header(name, value));
              }
            });
    return builder.build();
  }

  private Response note(Request request, HttpResponse<byte[]> response) {
    Map<String, List<String>> headers = new HashMap<>();
    response
        .headers()
        .map()
        .forEach(
            (name, values) -> {
              if (!HOP.contains(name.toLowerCase(Locale.ROOT))) {
                headers.put(name, values);
              }
            });
    Response recorded = new Response(response.statusCode(), headers, response.body());
    synchronized (this) {
      request
          .key()
          .ifPresent(k -> responses.computeIfAbsent(k, x -> new ArrayList<>()).add(recorded));
    }
    return addLifetime(request, recorded);
  }

  /** Adds a key lifetime to the config response if the server doesn't advertise one. */
  private Response addLifetime(Request request, Response response) {
    boolean config = request.matches("GET", "/v1/config") && response.status() == 200;
    if (!config || advertise.isEmpty() || response.text().contains("idempotency-key-lifetime")) {
      return response;
    }
    String text =
        response.text().replaceFirst("\\{", "{\"idempotency-key-lifetime\":\"" + advertise + "\",");
    return new Response(200, response.headers(), text.getBytes(StandardCharsets.UTF_8));
  }
}
