package onceberg.interop;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import onceberg.interop.Http.Response;
import onceberg.interop.Http.Request;

/** A proxy that records all requests and injects faults into some of them. */
final class LossyProxy implements AutoCloseable {
  /** A fault returns the response for the client, or an empty result to close the connection. */
  interface Fault {
    Optional<Response> apply(Request request) throws IOException, InterruptedException;
  }

  /** A request, and the response that the client got. */
  record Exchange(Request request, Optional<Response> response) {}

  private record Armed(Predicate<Request> matching, Fault fault) {}

  private final Upstream upstream;
  private final HttpServer server;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Armed> armed = new ArrayList<>();
  private final List<Exchange> seen = new ArrayList<>();

  LossyProxy(Upstream upstream) throws IOException {
    this.upstream = upstream;
    this.server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setExecutor(threads);
    server.createContext("/", this::handle);
    server.start();
  }

  String uri() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  Upstream upstream() {
    return upstream;
  }

  /** Applies a fault to the next matching request. Several faults apply in order. */
  synchronized void onNext(Predicate<Request> matching, Fault fault) {
    armed.add(new Armed(matching, fault));
  }

  /** Replaces the server's response with a 503. */
  void loseResponseTo(Predicate<Request> matching) {
    onNext(
        matching,
        request -> {
          upstream.send(request);
          return Optional.of(Response.unavailable());
        });
  }

  /** Returns all matching requests in the order of their responses. */
  synchronized List<Exchange> seen(Predicate<Request> matching) {
    return seen.stream().filter(s -> matching.test(s.request())).toList();
  }

  /** Waits for a number of matching requests and returns them. */
  synchronized List<Exchange> await(int count, Predicate<Request> matching)
      throws InterruptedException {
    long deadline = System.nanoTime() + Subject.TIMEOUT.toNanos();
    while (seen(matching).size() < count) {
      long left = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
      if (left <= 0) {
        throw new AssertionError(
            count + " matching requests expected; the proxy got " + seen(r -> true));
      }
      wait(left);
    }
    return seen(matching);
  }

  /** Returns whether the proxy has applied all faults. */
  synchronized boolean allFaultsApplied() {
    return armed.isEmpty();
  }

  private void handle(HttpExchange exchange) throws IOException {
    Request request =
        new Request(
            exchange.getRequestMethod(),
            exchange.getRequestURI().toString(),
            exchange.getRequestHeaders(),
            exchange.getRequestBody().readAllBytes());
    try (exchange) {
      Optional<Response> response = faultFor(request).apply(request);
      synchronized (this) {
        seen.add(new Exchange(request, response));
        notifyAll();
      }
      if (response.isPresent()) {
        respond(exchange, response.get());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the proxy was closed");
    }
  }

  private synchronized Fault faultFor(Request request) {
    for (Armed candidate : armed) {
      if (candidate.matching().test(request)) {
        armed.remove(candidate);
        return candidate.fault();
      }
    }
    return r -> Optional.of(upstream.send(r));
  }

  private static void respond(HttpExchange exchange, Response response) throws IOException {
    response.headers().forEach((name, values) -> exchange.getResponseHeaders().put(name, values));
    byte[] body = response.body();
    boolean empty = body.length == 0 || exchange.getRequestMethod().equals("HEAD");
    exchange.sendResponseHeaders(response.status(), empty ? -1 : body.length);
    if (!empty) {
      exchange.getResponseBody().write(body);
    }
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
