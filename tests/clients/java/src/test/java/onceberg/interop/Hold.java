package onceberg.interop;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;

/**
 * Blocks requests that change the catalog. The Go tests do this by locking the server's database,
 * so a request stays in flight for as long as a test needs.
 */
final class Hold {
  private final HttpClient http =
      HttpClient.newBuilder().connectTimeout(Subject.TIMEOUT).build();
  private boolean held;

  Hold() throws IOException, InterruptedException {
    send("POST");
    held = true;
  }

  /** Releases the requests. Further calls do nothing. */
  synchronized void release() throws IOException, InterruptedException {
    if (held) {
      held = false;
      send("DELETE");
    }
  }

  private void send(String method) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(Subject.holdUri()))
            .timeout(Subject.TIMEOUT)
            .method(method, BodyPublishers.noBody())
            .build();
    HttpResponse<String> response = http.send(request, BodyHandlers.ofString());
    if (response.statusCode() != 204) {
      throw new IOException("hold: " + response.statusCode() + " " + response.body());
    }
  }
}
