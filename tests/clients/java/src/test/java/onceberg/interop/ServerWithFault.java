package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;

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
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.rest.RESTCatalog;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Each test of a subclass gets a new server with one fault. POST /FAULT returns its URL. */
abstract class ServerWithFault {
  static final TableIdentifier NAME = TableIdentifier.of("sales", "orders");

  enum Write {
    APPEND(1, 2),
    OVERWRITE(2);

    final List<Long> rows;

    Write(long... ids) {
      rows = Rows.ids(ids);
    }
  }

  private String uri;
  RESTCatalog catalog;

  @AfterEach
  void close() throws IOException {
    if (catalog != null) {
      catalog.close();
    }
  }

  @Test
  void clientHasTheRightRelease() {
    // IcebergBuild would report the kit's version, because the kit is first on the class path.
    assertThat(RESTCatalog.class.getResource("RESTCatalog.class").getPath())
        .contains("iceberg-core-1.12.");
  }

  /** Creates a table with row 1, and returns a second commit that adds row 2. */
  SnapshotUpdate<?> prepare(Write write) {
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
  void assertTable(int snapshots, List<Long> rows) throws IOException {
    try (RESTCatalog reader = connect()) {
      Table table = reader.loadTable(NAME);
      assertThat(table.snapshots()).hasSize(snapshots);
      assertThat(Rows.read(table)).isEqualTo(rows);
    }
  }

  void start(String fault) throws IOException, InterruptedException {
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
