package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Map;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.exceptions.AlreadyExistsException;
import org.apache.iceberg.exceptions.NamespaceNotEmptyException;
import org.apache.iceberg.exceptions.NotAuthorizedException;
import org.apache.iceberg.rest.RESTCatalog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The catalog of examples/app, which is below a base path and needs a token. */
@Timeout(120)
class AppTest {
  @Test
  void writeAndReadTable() throws IOException {
    Map<String, String> login = Map.of("token", Subject.secret("alice", "token"));
    try (RESTCatalog catalog = Subject.client(Subject.uri(), login)) {
      Namespace namespace = Subject.newNamespace();
      TableIdentifier name = TableIdentifier.of(namespace, "orders");
      catalog.createNamespace(namespace);
      assertThat(catalog.listTables(namespace)).isEmpty();
      assertThat(catalog.tableExists(name)).isFalse();

      Table table = catalog.createTable(name, Rows.SCHEMA);
      table.newAppend().appendFile(Rows.write(table, 1, 2)).commit();
      table.newAppend().appendFile(Rows.write(table, 3)).commit();
      assertThat(Rows.read(catalog.loadTable(name))).isEqualTo(Rows.ids(1, 2, 3));

      assertThatThrownBy(() -> catalog.createTable(name, Rows.SCHEMA))
          .isInstanceOf(AlreadyExistsException.class);
      assertThatThrownBy(() -> catalog.dropNamespace(namespace))
          .isInstanceOf(NamespaceNotEmptyException.class);
      assertThat(catalog.dropTable(name)).isTrue();
      assertThat(catalog.dropTable(name)).isFalse();
    }
  }

  @Test
  void wrongTokenGetsTheMessageOfTheMiddleware() {
    assertThatThrownBy(() -> Subject.client(Subject.uri(), Map.of("token", "wrong")))
        .isInstanceOf(NotAuthorizedException.class)
        .hasMessage("Not authorized: invalid or expired jwt");
  }
}
