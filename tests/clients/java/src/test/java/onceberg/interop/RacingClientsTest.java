package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.StreamSupport;
import onceberg.interop.Http.Request;
import onceberg.interop.LossyProxy.Exchange;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.rest.RESTCatalog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Two clients append to one table at the same time, and both lose responses. */
@Timeout(120)
class RacingClientsTest {
  private static final int CLIENTS = 2;
  private static final int APPENDS = 8;
  private static final int LOST = 4;

  /**
   * Clients retry after a conflict and after a lost response. At the end the table has each row
   * once.
   */
  @Test
  void eachRowExistsOnce() throws Exception {
    try (World w = new World()) {
      w.newTable("t", Map.of("commit.retry.num-retries", "100", "commit.retry.min-wait-ms", "10"));
      Predicate<Request> commits = w.commitsOf("tables", "t");
      Predicate<Request> firsts = firstAttempts(commits);
      for (int i = 0; i < LOST; i++) {
        w.proxy.loseResponseTo(firsts);
      }

      runClients(w);

      assertRetriedOnce(w.proxy.seen(commits));
      Table table = w.direct.loadTable(w.named("t"));
      assertThat(Rows.read(table))
          .isEqualTo(LongStream.range(0, CLIENTS * APPENDS).boxed().toList());
      assertThat(table.snapshots()).hasSize(CLIENTS * APPENDS);
      assertThat(
              StreamSupport.stream(table.snapshots().spliterator(), false).map(Snapshot::parentId))
          .as("the parents of the snapshots")
          .doesNotHaveDuplicates();
    }
  }

  /** Runs the clients until all rows are appended. */
  private static void runClients(World w) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(CLIENTS);
    try {
      List<Future<?>> writers = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        int writer = i;
        writers.add(threads.submit(() -> append(w, (long) writer * APPENDS)));
      }
      for (Future<?> writer : writers) {
        writer.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static Void append(World w, long from) throws Exception {
    try (RESTCatalog client = Subject.client(w.proxy.uri())) {
      Table table = client.loadTable(w.named("t"));
      for (long id = from; id < from + APPENDS; id++) {
        table.newAppend().appendFile(Rows.write(table, id)).commit();
      }
    }
    return null;
  }

  /** Matches first attempts: requests whose key the proxy has not seen before. */
  private static Predicate<Request> firstAttempts(Predicate<Request> matching) {
    Set<String> keys = new HashSet<>();
    return request -> matching.test(request) && keys.add(request.key().orElseThrow());
  }

  /** Checks that each lost response caused one retry with the same key and body. */
  private static void assertRetriedOnce(List<Exchange> commits) {
    Map<String, Set<String>> bodies = new java.util.HashMap<>();
    commits.forEach(
        seen ->
            bodies
                .computeIfAbsent(seen.request().key().orElseThrow(), key -> new HashSet<>())
                .add(seen.request().text()));
    assertThat(bodies.values()).allSatisfy(ofKey -> assertThat(ofKey).hasSize(1));
    assertThat(commits).hasSize(bodies.size() + LOST);
  }
}
