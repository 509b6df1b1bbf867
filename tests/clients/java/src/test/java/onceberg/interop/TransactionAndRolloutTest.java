package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.apache.iceberg.exceptions.CommitStateUnknownException;
import org.apache.iceberg.exceptions.NotFoundException;
import org.apache.iceberg.exceptions.RESTException;
import org.apache.iceberg.exceptions.ValidationException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests a server that runs each request in a PostgreSQL transaction. The faults are defined in
 * cmd/gen/interop/transaction_test.go.
 */
class TransactionAndRolloutTest extends ServerWithFault {
  @Test
  void disconnectWithoutGuardIsAnError() throws Exception {
    start("disconnect/no-guard");
    assertThatThrownBy(prepare(Write.APPEND)::commit).isExactlyInstanceOf(RESTException.class);
    assertTable(1, Rows.ids(1));
  }

  @Test
  void disconnectWithTransactionBehindGuardSucceeds() throws Exception {
    start("disconnect/transaction-behind");
    prepare(Write.APPEND).commit();
    assertTable(2, Write.APPEND.rows);
  }

  @Test
  void disconnectWithTransactionBeforeGuardLosesNoRows() throws Exception {
    start("disconnect/transaction-before");
    try {
      prepare(Write.APPEND).commit();
    } catch (CommitStateUnknownException e) {
      assertTable(1, Rows.ids(1));
      return;
    }
    assertTable(2, Write.APPEND.rows);
  }

  /** The client sends no key, so it doesn't retry the commit, and keeps its files. */
  @ParameterizedTest
  @ValueSource(strings = {"no-guard", "transaction-before", "transaction-behind"})
  void firstDeployKeepsTheTable(String position) throws Exception {
    start("first-deploy/" + position);
    assertThatThrownBy(prepare(Write.OVERWRITE)::commit).isExactlyInstanceOf(RESTException.class);
    assertTable(2, Write.OVERWRITE.rows);
  }

  @ParameterizedTest
  @ValueSource(strings = {"transaction-before", "transaction-behind"})
  void secondDeploySucceeds(String position) throws Exception {
    start("second-deploy/" + position);
    prepare(Write.OVERWRITE).commit();
    assertTable(2, Write.OVERWRITE.rows);
  }

  /** This is the reason for the two deploys. It also shows that the other tests can fail. */
  @Test
  void singleDeployBreaksTheTable() throws Exception {
    start("single-deploy/transaction-behind");
    assertThatThrownBy(prepare(Write.OVERWRITE)::commit).isInstanceOf(ValidationException.class);
    assertThatThrownBy(() -> assertTable(2, Write.OVERWRITE.rows))
        .isInstanceOf(NotFoundException.class);
  }
}
