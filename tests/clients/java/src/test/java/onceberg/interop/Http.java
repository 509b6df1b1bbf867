package onceberg.interop;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** HTTP requests and responses with their bodies as bytes. */
final class Http {
  private Http() {}

  /** A request. The target is the raw path with the query. */
  record Request(String method, String target, Map<String, List<String>> headers, byte[] body) {
    /** Returns whether the request has this method and the path ends with this text. */
    boolean matches(String wanted, String pathEnd) {
      return method.equals(wanted) && target.split("\\?", 2)[0].endsWith(pathEnd);
    }

    Optional<String> key() {
      return header(headers, "idempotency-key");
    }

    /** Returns the bearer token. */
    Optional<String> token() {
      return header(headers, "authorization").map(value -> value.replaceFirst("^Bearer ", ""));
    }

    /** Returns the same request with another token. */
    Request withToken(String token) {
      Map<String, List<String>> with = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
      with.putAll(headers);
      with.put("Authorization", List.of("Bearer " + token));
      return new Request(method, target, with, body);
    }

    String text() {
      return new String(body, StandardCharsets.UTF_8);
    }

    @Override
    public String toString() {
      return method + " " + target + key().map(k -> " [" + k + "]").orElse("");
    }
  }

  /** A response. */
  record Response(int status, Map<String, List<String>> headers, byte[] body) {
    private static final Pattern METADATA_LOCATION =
        Pattern.compile("\"metadata-location\"\\s*:\\s*\"([^\"]*)\"");

    /** Returns a 503 with Retry-After, as a gateway sends it. */
    static Response unavailable() {
      return error(503, "ServiceUnavailableException", Map.of("Retry-After", List.of("1")));
    }

    static Response error(int status, String type, Map<String, List<String>> headers) {
      String body =
          "{\"error\":{\"message\":\"a fault of the test's proxy\",\"type\":\"%s\",\"code\":%d}}"
              .formatted(type, status);
      return new Response(status, headers, body.getBytes(StandardCharsets.UTF_8));
    }

    Optional<String> header(String name) {
      return Http.header(headers, name);
    }

    /** Returns whether this response tells a retry to come back after the first attempt. */
    boolean isInProgress(int expectedStatus) {
      return status == expectedStatus
          && text().contains("IdempotencyKeyInProgressException")
          && header("retry-after").map(Integer::parseInt).orElse(0) > 0;
    }

    String text() {
      return new String(body, StandardCharsets.UTF_8);
    }

    /** Returns the metadata location in the response, if it has one. */
    Optional<String> metadataLocation() {
      Matcher matcher = METADATA_LOCATION.matcher(text());
      return matcher.find() ? Optional.of(matcher.group(1)) : Optional.empty();
    }

    @Override
    public String toString() {
      return status + " " + text();
    }
  }

  private static Optional<String> header(Map<String, List<String>> headers, String name) {
    return headers.entrySet().stream()
        .filter(e -> e.getKey() != null && e.getKey().toLowerCase(Locale.ROOT).equals(name))
        .flatMap(e -> e.getValue().stream())
        .findFirst();
  }
}
