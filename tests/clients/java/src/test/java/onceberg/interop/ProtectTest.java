package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Map;
import org.apache.iceberg.DataFile;
import org.apache.iceberg.SnapshotUpdate;
import org.apache.iceberg.Table;
import org.apache.iceberg.Transaction;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.exceptions.CommitStateUnknownException;
import org.apache.iceberg.exceptions.ServiceFailureException;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.rest.RESTCatalog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** An ordinary Echo server with the lines of the README. protect_faults_test.go has the faults. */
class ProtectTest {
  private static final TableIdentifier NAME = TableIdentifier.of("sales", "orders");

  enum Write {
    APPEND(1, 2),
    OVERWRITE(2);

    final List<Long> rows;

    Write(long... ids) {
      rows = Rows.ids(ids);
    }
  }

  private String uri;
  private RESTCatalog catalog;

  @AfterEach
  void close() throws IOException {
    if (catalog != null) {
      catalog.close();
    }
  }

  @Test
  void clientHasTheRightRelease() {
    // IcebergBuild would report the release of the kit, which is first in the class path.
    assertThat(RESTCatalog.class.getResource("RESTCatalog.class").getPath())
        .contains("iceberg-core-1.12.");
  }

  @ParameterizedTest
  @CsvSource({
    "lost, APPEND", "lost, OVERWRITE",
    "timeout, APPEND", "timeout, OVERWRITE",
    "silence, APPEND", "silence, OVERWRITE",
    "large, APPEND", "large, OVERWRITE",
    "create, APPEND", "create, OVERWRITE",
    "plan, APPEND", "plan, OVERWRITE"
  })
  void commitSucceeds(String fault, Write write) throws Exception {
    start(fault);
    prepare(write).commit();
    assertTable(2, write.rows);
  }

  @ParameterizedTest
  @EnumSource
  void expiredTokenKeepsTheFiles(Write write) throws Exception {
    start("token");
    assertThatThrownBy(prepare(write)::commit).isInstanceOf(CommitStateUnknownException.class);
    assertTable(2, write.rows);
  }

  @Test
  void stagedTableGetsCredentials() throws Exception {
    start("create");
    Transaction creation = catalog.buildTable(NAME, Rows.SCHEMA).createTransaction();
    creation.newAppend().appendFile(Rows.write(creation.table(), 1)).commit();
    creation.commitTransaction();
    assertTable(1, Rows.ids(1));
  }

  @Test
  void dropAfterCrashKeepsTheNewTable() throws Exception {
    start("drop");
    Table old = catalog.createTable(NAME, Rows.SCHEMA);
    assertThatThrownBy(() -> catalog.dropTable(NAME, false))
        .isInstanceOf(ServiceFailureException.class)
        .hasMessageContaining("not executed again");
    Table table = catalog.loadTable(NAME);
    assertThat(table.uuid()).isNotEqualTo(old.uuid());
    table.newAppend().appendFile(Rows.write(table, 3)).commit();
    assertTable(1, Rows.ids(3));
  }

  /** Creates a table with the row 1, and returns a second commit with the row 2. */
  private SnapshotUpdate<?> prepare(Write write) {
    Table table = catalog.createTable(NAME, Rows.SCHEMA);
    DataFile first = Rows.write(table, 1);
    table.newAppend().appendFile(first).commit();
    if (write == Write.APPEND) {
      return table.newAppend().appendFile(Rows.write(table, 2));
    }
    return table
        .newOverwrite()
        .deleteFile(first)
        .addFile(Rows.write(table, 2))
        .validateFromSnapshot(table.currentSnapshot().snapshotId())
        .conflictDetectionFilter(Expressions.alwaysTrue())
        .validateNoConflictingData()
        .validateNoConflictingDeletes();
  }

  /** Reads the table with a new client. */
  private void assertTable(int snapshots, List<Long> rows) throws IOException {
    try (RESTCatalog reader = connect()) {
      Table table = reader.loadTable(NAME);
      assertThat(table.snapshots()).hasSize(snapshots);
      assertThat(Rows.read(table)).isEqualTo(rows);
    }
  }

  private void start(String fault) throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(Subject.uri() + "/" + fault))
            .timeout(Subject.TIMEOUT)
            .POST(HttpRequest.BodyPublishers.noBody())
            .build();
    uri = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).body();
    catalog = connect();
  }

  private RESTCatalog connect() {
    return Subject.client(
        uri, Map.of("credential", "ada:test", "oauth2-server-uri", uri + "/v1/oauth/tokens"));
  }
}
