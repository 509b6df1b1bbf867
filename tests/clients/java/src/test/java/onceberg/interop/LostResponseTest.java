package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import onceberg.interop.Http.Response;
import onceberg.interop.Http.Request;
import onceberg.interop.LossyProxy.Exchange;
import org.apache.iceberg.Table;
import org.apache.iceberg.exceptions.RESTException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Lost responses: the server applies a change, but the client never sees it succeed. */
@Timeout(120)
class LostResponseTest {

  /**
   * A gateway loses the response to a commit. The client retries with the same body and key, and
   * gets a success. The table has one snapshot and can be read.
   */
  @Test
  void commitWithLostResponseIsAppliedOnce() throws Exception {
    try (World w = new World()) {
      Table table = w.newTable("t");
      w.proxy.loseResponseTo(w.commitsOf("tables", "t"));

      table.newAppend().appendFile(Rows.write(table, 1, 2, 3)).commit();

      List<Exchange> posts = w.proxy.seen(w.commitsOf("tables", "t"));
      assertThat(posts).hasSize(2);
      assertSameRequest(posts.get(0).request(), posts.get(1).request());
      assertSameOutcome(w, posts.get(0).request());
      assertOneSnapshot(w, 1, 2, 3);
    }
  }

  /** Loses the response to each kind of change that the client sends with a key. */
  @ParameterizedTest(name = "{0}")
  @MethodSource("onceberg.interop.Mutation#all")
  void mutationWithLostResponseSucceeds(Mutation mutation) throws Exception {
    try (World w = new World()) {
      mutation.prepare().accept(w);
      w.proxy.loseResponseTo(mutation.requests());

      mutation.act().accept(w);

      List<Exchange> sent = w.proxy.seen(mutation.requests());
      assertThat(sent).hasSize(2);
      assertSameRequest(sent.get(0).request(), sent.get(1).request());
      assertSameOutcome(w, sent.get(0).request());
      mutation.check().accept(w);
    }
  }

  /**
   * The connection breaks after the commit. The client does not retry. It keeps its files and
   * reports an unknown state. A later retry gets the stored response.
   */
  @Test
  void commitCanBeRetriedAfterBrokenConnection() throws Exception {
    try (World w = new World()) {
      Table table = w.newTable("t");
      w.proxy.onNext(
          w.commitsOf("tables", "t"),
          request -> {
            w.proxy.upstream().send(request);
            return Optional.empty();
          });

      var append = table.newAppend().appendFile(Rows.write(table, 1, 2, 3));
      assertThatThrownBy(append::commit).isInstanceOf(RESTException.class);

      Request request = w.proxy.seen(w.commitsOf("tables", "t")).get(0).request();
      w.proxy.upstream().send(request);
      assertSameOutcome(w, request);
      assertOneSnapshot(w, 1, 2, 3);
    }
  }

  /**
   * The first attempt reaches the server after the response to the retry. It must not be applied
   * again.
   */
  @Test
  void firstAttemptAfterRetryHasNoEffect() throws Exception {
    try (World w = new World()) {
      Table table = w.newTable("t");
      AtomicReference<Request> stuck = new AtomicReference<>();
      w.proxy.onNext(
          w.commitsOf("tables", "t"),
          request -> {
            stuck.set(request);
            return Optional.of(Response.unavailable());
          });

      table.newAppend().appendFile(Rows.write(table, 1, 2, 3)).commit();

      Response late = w.proxy.upstream().send(stuck.get());
      assertThat(late.status()).as("the late attempt: " + late).isEqualTo(200);
      assertSameOutcome(w, stuck.get());
      assertOneSnapshot(w, 1, 2, 3);
    }
  }

  /** A gateway sends a commit twice at the same time. */
  @Test
  void concurrentDuplicatesHaveOneEffect() throws Exception {
    try (World w = new World()) {
      Table table = w.newTable("t");
      w.proxy.onNext(
          w.commitsOf("tables", "t"),
          request -> {
            CompletableFuture<Response> duplicate = w.proxy.upstream().start(request);
            Response response = w.proxy.upstream().send(request);
            Response other =
                duplicate.orTimeout(Subject.TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
            boolean mustRetry = hasStoppedWaiting(response) || hasStoppedWaiting(other);
            return Optional.of(mustRetry ? w.proxy.upstream().send(request) : response);
          });

      table.newAppend().appendFile(Rows.write(table, 1, 2, 3)).commit();

      Request request = w.proxy.seen(w.commitsOf("tables", "t")).get(0).request();
      List<Response> responses = w.proxy.upstream().responsesTo(request.key().orElseThrow());
      assertSameSuccess(responses.stream().filter(r -> !hasStoppedWaiting(r)).toList());
      assertOneSnapshot(w, 1, 2, 3);
    }
  }

  /**
   * Returns whether the server gave up waiting for the first attempt. Only a server with a fixed
   * wait timeout, such as the starter server, may do that.
   */
  private static boolean hasStoppedWaiting(Response response) {
    return !Subject.duplicatesWait() && response.isInProgress(503);
  }

  private static void assertSameRequest(Request first, Request second) {
    assertThat(first.key()).as("the client sends keys").isPresent();
    assertThat(second.key()).as("the key of the retry").isEqualTo(first.key());
    assertThat(second.text()).as("the body of the retry").isEqualTo(first.text());
  }

  /** Checks that all attempts got the same success. */
  private static void assertSameOutcome(World w, Request request) {
    assertSameSuccess(w.proxy.upstream().responsesTo(request.key().orElseThrow()));
  }

  private static void assertSameSuccess(List<Response> responses) {
    assertThat(responses).hasSizeGreaterThanOrEqualTo(2);
    assertThat(responses).extracting(Response::status).containsOnly(responses.get(0).status());
    assertThat(responses.get(0).status()).as("the server's response").isIn(200, 204);
    assertThat(responses)
        .extracting(Response::metadataLocation)
        .containsOnly(responses.get(0).metadataLocation());
  }

  private static void assertOneSnapshot(World w, long... ids) {
    Table table = w.direct.loadTable(w.named("t"));
    assertThat(table.snapshots()).as("the table's snapshots").hasSize(1);
    assertThat(Rows.read(table)).as("the table's rows").isEqualTo(Rows.ids(ids));
  }
}
