package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Map;
import java.util.UUID;
import org.apache.iceberg.DataFile;
import org.apache.iceberg.Table;
import org.apache.iceberg.Transaction;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.io.FileIO;
import org.apache.iceberg.rest.RESTCatalog;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A client without its own storage credentials, so the catalog's rules decide what it can do in the
 * object store.
 */
class VendingTest {
  private final RESTCatalog writer = connect(Subject.uri(), "writer", "client");

  @AfterEach
  void close() throws IOException {
    writer.close();
  }

  @Test
  void writerAppends() {
    Table table = writer.loadTable(newTable());
    table.newAppend().appendFile(Rows.write(table, 2)).commit();
    assertThat(Rows.read(table)).containsExactly(1L, 2L);
  }

  @ParameterizedTest
  @ValueSource(strings = {"client", "server"})
  void readerCannotWrite(String planning) throws IOException {
    try (RESTCatalog reader = connect(Subject.uri(), "reader", planning)) {
      Table table = reader.loadTable(newTable());
      assertThat(Rows.read(table)).containsExactly(1L);
      assertDenied(() -> Rows.write(table, 2));
    }
  }

  @Test
  void neighbourIsRefused() {
    Table table = writer.loadTable(newTable());
    Table neighbour = writer.loadTable(newTable());
    FileIO files = table.io();
    String file = neighbour.currentSnapshot().manifestListLocation();
    assertDenied(() -> files.newInputFile(file).newStream().read());
    assertDenied(() -> files.deleteFile(file));
    assertThat(Rows.read(neighbour)).isEqualTo(Rows.read(table));
  }

  @Test
  void expiredCredentialsAreRefreshed() throws IOException {
    try (RESTCatalog reader = connect(System.getProperty("interop.expired-uri"), "reader", "client")) {
      Table table = reader.loadTable(newTable());
      assertThat(table.io().properties()).containsEntry("s3.secret-access-key", "1");
      assertThat(Rows.read(table)).containsExactly(1L);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"client", "server"})
  void movedTableWithDataPathIsRead(String planning) throws IOException {
    try (RESTCatalog reader = connect(Subject.uri(), "reader", planning)) {
      assertThat(Rows.read(reader.loadTable(newMovedTable()))).containsExactly(1L, 2L, 3L);
    }
  }

  @Test
  void refreshedCredentialsCoverAllFolders() throws IOException {
    try (RESTCatalog expired = connect(System.getProperty("interop.expired-uri"), "writer", "client")) {
      Table table = expired.loadTable(newMovedTable());
      assertThat(table.io().properties()).containsEntry("s3.secret-access-key", "1");
      table.newAppend().appendFile(Rows.write(table, 4)).commit();
      assertThat(Rows.read(table)).containsExactly(1L, 2L, 3L, 4L);
    }
  }

  /**
   * Returns a table with one row in each directory: its original location, its new one, and
   * write.data.path.
   */
  private TableIdentifier newMovedTable() {
    TableIdentifier name = newTable();
    String bucket = "s3://" + writer.loadTable(name).location().split("/")[2] + "/";
    String moved = bucket + UUID.randomUUID();
    String data = bucket + UUID.randomUUID();
    writer.loadTable(name).updateLocation().setLocation(moved).commit();
    assertThat(append(name, 2)).startsWith(moved);
    writer.loadTable(name).updateProperties().set("write.data.path", data).commit();
    assertThat(append(name, 3)).startsWith(data);
    return name;
  }

  /** Loads a table, appends a row, and returns the location of its file. */
  private String append(TableIdentifier name, long id) {
    Table table = writer.loadTable(name);
    DataFile file = Rows.write(table, id);
    table.newAppend().appendFile(file).commit();
    return file.location();
  }

  /** Writes one row to a staged table, and commits it. */
  private TableIdentifier newTable() {
    TableIdentifier name = TableIdentifier.of(Subject.newNamespace(), "a+b *");
    writer.createNamespace(name.namespace());
    Transaction creation = writer.buildTable(name, Rows.SCHEMA).createTransaction();
    creation.newAppend().appendFile(Rows.write(creation.table(), 1)).commit();
    creation.commitTransaction();
    return name;
  }

  private static RESTCatalog connect(String uri, String principal, String planning) {
    return Subject.client(
        uri,
        Map.of(
            "token", principal,
            "header.X-Iceberg-Access-Delegation", "vended-credentials",
            "scan-planning-mode", planning));
  }

  private static void assertDenied(ThrowingCallable access) {
    assertThatThrownBy(access).hasStackTraceContaining("Service: S3, Status Code: 403");
  }
}
