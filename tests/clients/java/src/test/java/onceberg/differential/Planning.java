package onceberg.differential;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.iceberg.MetadataColumns;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Snapshot;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetReaders;
import org.apache.iceberg.expressions.Evaluator;
import org.apache.iceberg.expressions.Expression;
import org.apache.iceberg.expressions.ExpressionParser;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.util.ByteBuffers;
import org.apache.iceberg.util.JsonUtil;

/** Writes a random table and reads it with client-side and server-side planning. */
final class Planning {
  private static final int SCANS = 12;
  private static final Map<String, RESTCatalog> CLIENTS = new HashMap<>();

  private Planning() {}

  /** Returns the results of all scans as JSON; see the scan type in the Go test. */
  static String scanTable(String uri, long seed) throws IOException {
    Values values = new Values(seed);
    TableIdentifier name = TableIdentifier.of("n", "t" + seed);
    new RandomTable(client(uri, "client"), name, values).write();
    Table here = client(uri, "client").loadTable(name);
    Table there = client(uri, "server").loadTable(name);
    List<Snapshot> snapshots = new ArrayList<>();
    here.snapshots().forEach(snapshots::add);
    List<Map<String, Object>> results = new ArrayList<>();
    for (int i = 0; i < SCANS; i++) {
      Snapshot snapshot = i % 3 == 2 ? values.from(snapshots) : null;
      Schema schema = snapshot == null ? here.schema() : here.schemas().get(snapshot.schemaId());
      Expression filter = i == 0 ? Expressions.alwaysTrue() : new RandomFilters(values, here, schema).filter(2);
      Map<String, Object> result = new HashMap<>();
      result.put("Filter", ExpressionParser.toJson(filter));
      result.put("OldSchema", schema.schemaId() != here.schema().schemaId());
      result.put("Client", read(here, snapshot, filter, Expressions.alwaysTrue()));
      result.put("Server", read(there, snapshot, filter, Expressions.alwaysTrue()));
      if (!result.get("Client").equals(result.get("Server"))) {
        result.put("Unplanned", read(here, snapshot, Expressions.alwaysTrue(), filter));
      }
      result.put("Table", schema + " " + here.specs().values());
      if (snapshot == null && ((Map<?, ?>) result.get("Server")).containsKey("Rows")) {
        result.put("Lost", lostInRewrite(there, filter));
      }
      results.add(result);
    }
    return JsonUtil.mapper().writeValueAsString(results);
  }

  /**
   * Counts the rows that a reader skips in the planned files. A compaction would replace those
   * files with only the rows that it reads.
   */
  private static long lostInRewrite(Table table, Expression filter) throws IOException {
    long lost = 0;
    try (var tasks = table.newScan().filter(filter).ignoreResiduals().planFiles()) {
      for (var task : tasks) {
        lost += task.file().recordCount();
        try (CloseableIterable<Record> rows =
            Parquet.read(table.io().newInputFile(task.file().location()))
                .project(table.schema())
                .filter(task.residual())
                .createReaderFunc(type -> GenericParquetReaders.buildReader(table.schema(), type))
                .build()) {
          for (Record unused : rows) {
            lost--;
          }
        }
      }
    }
    return lost;
  }

  /** Reads the rows of a scan with the filter planned, and then applies the filter afterwards. */
  private static Map<String, Object> read(Table table, Snapshot snapshot, Expression planned, Expression afterwards) {
    IcebergGenerics.ScanBuilder scan = IcebergGenerics.read(table).where(planned);
    List<String> texts = new ArrayList<>();
    try (CloseableIterable<Record> rows = (snapshot == null ? scan : scan.useSnapshot(snapshot.snapshotId())).build()) {
      for (Record row : rows) {
        if (new Evaluator(row.struct(), afterwards).eval(new InternalRecordWrapper(row.struct()).wrap(row))) {
          texts.add(text(row));
        }
      }
    } catch (IOException | RuntimeException e) {
      return Map.of("Error", e.toString());
    }
    return Map.of("Rows", texts.stream().sorted().toList());
  }

  private static String text(Object value) {
    if (value instanceof Record record) {
      return record.struct().fields().stream()
          .filter(field -> field.fieldId() != MetadataColumns.ROW_POSITION.fieldId())
          .map(field -> field.name() + "=" + text(record.getField(field.name())))
          .toList()
          .toString();
    }
    if (value instanceof Float number) { // a partition value in a server's plan has the promoted type
      return text(number.doubleValue());
    }
    if (value instanceof ByteBuffer buffer) {
      return text(ByteBuffers.toByteArray(buffer));
    }
    return value instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : String.valueOf(value);
  }

  private static RESTCatalog client(String uri, String mode) {
    return CLIENTS.computeIfAbsent(
        mode,
        unused -> {
          RESTCatalog catalog = new RESTCatalog();
          catalog.initialize(
              mode,
              Map.of(
                  "uri", uri,
                  "scan-planning-mode", mode,
                  "io-impl", LocalIO.class.getName(),
                  "rest-metrics-reporting-enabled", "false"));
          return catalog;
        });
  }
}
