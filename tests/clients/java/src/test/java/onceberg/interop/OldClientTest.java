package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import onceberg.interop.Http.Response;
import org.apache.iceberg.Table;
import org.apache.iceberg.Transaction;
import org.apache.iceberg.exceptions.CommitStateUnknownException;
import org.apache.iceberg.exceptions.ServiceFailureException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Runs with Iceberg 1.6, which sends no keys, resends a commit after a 504, and deletes the
 * commit's files if the code in the last response's body is 503.
 */
@Timeout(120)
class OldClientTest {
  @Test
  void appendSurvivesOutage() throws Exception {
    try (World w = new World()) {
      Table table = w.newTable("t");
      var append = table.newAppend().appendFile(Rows.write(table, 1, 2, 3));

      Throwable failure = commitDuringOutage(w, append::commit);

      assertThat(Rows.read(w.direct.loadTable(w.named("t")))).isEqualTo(Rows.ids(1, 2, 3));
      assertThat(failure).isInstanceOf(CommitStateUnknownException.class);
    }
  }

  @Test
  void createAsSelectSurvivesOutage() throws Exception {
    try (World w = new World()) {
      Transaction create = w.client.buildTable(w.named("t"), Rows.SCHEMA).createTransaction();
      create.newAppend().appendFile(Rows.write(create.table(), 1, 2, 3)).commit();

      Throwable failure = commitDuringOutage(w, create::commitTransaction);

      assertThat(Rows.read(w.direct.loadTable(w.named("t")))).isEqualTo(Rows.ids(1, 2, 3));
      assertThat(failure).isInstanceOf(ServiceFailureException.class);
    }
  }

  /**
   * Applies the commit but responds with a gateway's 504, and locks the database so that the server
   * answers every retry with 503. Returns the client's exception.
   */
  private static Throwable commitDuringOutage(World w, Runnable commit) throws Exception {
    var commits = w.commitsOf("tables", "t");
    var outage = new AtomicReference<Hold>();
    w.proxy.onNext(
        commits,
        request -> {
          w.proxy.upstream().send(request);
          outage.set(new Hold());
          return Optional.of(new Response(504, Map.of(), new byte[0]));
        });

    Throwable failure = catchThrowable(commit::run);
    outage.get().release();

    assertThat(w.proxy.seen(commits))
        .extracting(exchange -> exchange.response().orElseThrow().status())
        .containsExactly(504, 503, 503, 503, 503, 503);
    return failure;
  }
}
