package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.apache.iceberg.Table;
import org.apache.iceberg.Transaction;
import org.apache.iceberg.exceptions.CommitStateUnknownException;
import org.apache.iceberg.exceptions.ServiceFailureException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A plain Echo server with the manual's Protect snippet. protect_faults_test.go defines the faults.
 */
class ProtectTest extends ServerWithFault {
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
}
