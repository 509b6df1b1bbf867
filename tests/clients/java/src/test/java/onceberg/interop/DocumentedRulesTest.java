package onceberg.interop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Map;
import org.apache.iceberg.MetadataTableType;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.exceptions.ForbiddenException;
import org.apache.iceberg.exceptions.NoSuchTableException;
import org.apache.iceberg.exceptions.NoSuchViewException;
import org.apache.iceberg.rest.RESTCatalog;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Makes Spark's and Trino's lookups under the example rules of docs/server/access.md. */
@Timeout(120)
class DocumentedRulesTest {
  private static final Namespace EU = Namespace.of("sales", "eu");
  private static RESTCatalog etl;
  private static RESTCatalog analyst;

  @BeforeAll
  static void open() {
    etl = Subject.client(Subject.uri(), Map.of("token", Subject.secret("spark-etl", "openid")));
    analyst = Subject.client(Subject.uri(), Map.of("token", Subject.secret("analyst", "openid")));
    etl.createNamespace(Namespace.of("sales"));
    etl.createNamespace(EU);
  }

  @AfterAll
  static void close() throws IOException {
    analyst.close();
    etl.close();
  }

  @Test
  void analystFindsNamespaces() {
    assertThat(analyst.namespaceExists(EU)).isTrue();
    assertThat(analyst.namespaceExists(Namespace.of("sales", "missing"))).isFalse();
    assertThatThrownBy(() -> analyst.loadNamespaceMetadata(EU))
        .isInstanceOf(ForbiddenException.class);
  }

  @Test
  void analystReadsMetadataTables() {
    Table table = etl.createTable(named("monthly_totals"), Rows.SCHEMA);
    table.newAppend().appendFile(Rows.write(table, 1)).commit();
    for (MetadataTableType type : MetadataTableType.values()) {
      assertThat(analyst.loadTable(named("monthly_totals." + type)).currentSnapshot())
          .isEqualTo(table.currentSnapshot());
    }

    // Spark resolves these names itself, but only after these exceptions.
    assertThatThrownBy(() -> analyst.loadTable(named("monthly_totals.branch_b")))
        .isInstanceOf(NoSuchTableException.class);
    assertThatThrownBy(() -> analyst.loadTable(named("monthly_totals.files.branch_b")))
        .isInstanceOf(NoSuchTableException.class);
    assertThatThrownBy(() -> analyst.loadView(named("monthly_totals.files")))
        .isInstanceOf(NoSuchViewException.class);
  }

  @Test
  void forbiddenTableIsNotReplacedByMetadataTable() {
    etl.createTable(named("monthly_pay"), Rows.SCHEMA);
    etl.createNamespace(Namespace.of("sales", "eu", "monthly_pay"));
    etl.createTable(named("monthly_pay.history"), Rows.SCHEMA);
    assertThatThrownBy(() -> analyst.loadTable(named("monthly_pay.history")))
        .isInstanceOf(ForbiddenException.class);
  }

  @Test
  void writerCreatesTableNamedLikeMetadataTable() {
    TableIdentifier history = TableIdentifier.of("sales", "history");
    assertThatThrownBy(() -> etl.loadTable(history)).isInstanceOf(NoSuchTableException.class);
    Table created = etl.createTable(history, Rows.SCHEMA);
    assertThat(etl.loadTable(history).uuid()).isEqualTo(created.uuid());
  }

  private static TableIdentifier named(String name) {
    return TableIdentifier.parse(EU + "." + name);
  }
}
