package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import onceberg.interop.Http.Response;
import onceberg.interop.Http.Request;
import onceberg.interop.LossyProxy.Exchange;
import org.apache.iceberg.Table;
import org.apache.iceberg.exceptions.CommitFailedException;
import org.apache.iceberg.exceptions.NotFoundException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Retries while the first attempt is still running. The client must wait, because a conflict would
 * make it delete its commit's files.
 */
@Timeout(120)
class InProgressTest {
  /** How long the test blocks a server whose retries wait for the first attempt. */
  private static final long HOLD_SECONDS = 8;

  @Test
  void retryWaitsForFirstAttempt() throws Exception {
    try (World w = new World();
        FirstAttempt first = new FirstAttempt(w)) {
      Table table = w.newTable("t");
      w.proxy.onNext(w.commitsOf("tables", "t"), first::startAndGiveUp);
      w.proxy.onNext(w.commitsOf("tables", "t"), first::retryWhileItRuns);

      table.newAppend().appendFile(Rows.write(table, 1, 2, 3)).commit();

      Response applied = first.finish();
      assertThat(applied.status()).as("the first attempt: " + applied).isEqualTo(200);
      Response retried = first.retried;
      if (Subject.duplicatesWait()) {
        assertThat(retried.status()).as("the retry: " + retried).isEqualTo(200);
      } else {
        int expected = Integer.parseInt(Subject.inProgress());
        assertThat(retried.isInProgress(expected)).as("the retry: " + retried).isTrue();
      }
      assertAppliedOnce(w, applied);
    }
  }

  /**
   * Here the proxy responds to the retry with a conflict, which breaks the table. If this test
   * fails, the client has changed, or these tests no longer recognize a broken table.
   */
  @Test
  void conflictForRetryBreaksTable() throws Exception {
    try (World w = new World();
        FirstAttempt first = new FirstAttempt(w)) {
      Table table = w.newTable("t", Map.of("commit.retry.num-retries", "0"));
      w.proxy.onNext(w.commitsOf("tables", "t"), first::startAndGiveUp);
      w.proxy.onNext(
          w.commitsOf("tables", "t"),
          request -> Optional.of(Response.error(409, "CommitFailedException", Map.of())));

      var append = table.newAppend().appendFile(Rows.write(table, 1, 2, 3));
      assertThatThrownBy(append::commit).isInstanceOf(CommitFailedException.class);

      Response applied = first.finish();
      assertThat(applied.status()).as("the first attempt: " + applied).isEqualTo(200);
      Table corrupt = w.direct.loadTable(w.named("t"));
      assertThat(corrupt.snapshots()).hasSize(1);
      assertThatThrownBy(() -> Rows.read(corrupt)).isInstanceOf(NotFoundException.class);
    }
  }

  private static void assertAppliedOnce(World w, Response applied) {
    List<Exchange> posts = w.proxy.seen(w.commitsOf("tables", "t"));
    assertThat(posts).extracting(s -> s.request().key()).containsOnly(posts.get(0).request().key());
    Response last = posts.get(posts.size() - 1).response().orElseThrow();
    assertThat(last.status()).as("the last response to the client: " + last).isEqualTo(200);
    assertThat(last.metadataLocation()).isEqualTo(applied.metadataLocation());
    Table table = w.direct.loadTable(w.named("t"));
    assertThat(table.snapshots()).hasSize(1);
    assertThat(Rows.read(table)).isEqualTo(Rows.ids(1, 2, 3));
  }

  /** A first attempt that the server holds while the client retries. */
  private static final class FirstAttempt implements AutoCloseable {
    private final World world;
    private Hold hold;
    private CompletableFuture<Response> running;
    private Response retried;

    FirstAttempt(World world) {
      this.world = world;
    }

    /** Starts the attempt, and responds to the client with a 503. */
    Optional<Response> startAndGiveUp(Request request) throws IOException, InterruptedException {
      hold = new Hold();
      running = world.proxy.upstream().start(request);
      return Optional.of(Response.unavailable());
    }

    /**
     * Sends the retry, then lets the first attempt finish. The two requests are identical and may
     * reach the server in either order, so whichever is answered first counts as the retry.
     */
    Optional<Response> retryWhileItRuns(Request request) throws IOException, InterruptedException {
      assertThat(running).as("the first attempt, before the retry").isNotDone();
      CompletableFuture<Response> retry = world.proxy.upstream().start(request);
      CompletableFuture<Response> earlier = retry.applyToEither(running, response -> response);
      try {
        if (Subject.duplicatesWait()) {
          TimeUnit.SECONDS.sleep(HOLD_SECONDS);
          assertThat(earlier).as("a response while the database is locked").isNotDone();
        } else if (get(earlier) != retry.getNow(null)) {
          CompletableFuture<Response> overtaken = running;
          running = retry;
          retry = overtaken;
        }
      } finally {
        hold.release();
      }
      retried = get(retry);
      get(running); // the client has only a few retries, which a slow attempt could outlast
      return Optional.of(retried);
    }

    /** Releases the attempt if necessary and waits for it to finish. */
    Response finish() throws IOException, InterruptedException {
      hold.release();
      return get(running);
    }

    @Override
    public void close() throws IOException, InterruptedException {
      if (hold != null) {
        hold.release();
      }
    }

    private static Response get(CompletableFuture<Response> response)
        throws IOException, InterruptedException {
      try {
        return response.get(Subject.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      } catch (ExecutionException | TimeoutException e) {
        throw new IOException(e);
      }
    }
  }
}
