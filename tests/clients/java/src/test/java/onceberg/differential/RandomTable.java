package onceberg.differential;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.apache.iceberg.AppendFiles;
import org.apache.iceberg.PartitionField;
import org.apache.iceberg.RowDelta;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.UpdateSchema;
import org.apache.iceberg.catalog.Catalog;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.expressions.Literal;
import org.apache.iceberg.types.Type;
import org.apache.iceberg.types.TypeUtil;
import org.apache.iceberg.types.Types;

/** Writes a table with random appends, deletes, schema changes and partition spec changes. */
final class RandomTable {
  private final Values values;
  private final Table table;
  private final RandomFiles files;
  private final boolean hasEqualityDeletes;
  private int version;
  private int names;

  RandomTable(Catalog catalog, TableIdentifier name, Values values) {
    this.values = values;
    version = values.pick(1, 2, 2, 3);
    hasEqualityDeletes = values.oneIn(3); // PyIceberg cannot read such tables
    Type common = values.type(version);
    Schema schema =
        new Schema(
            Types.NestedField.required(1, "id", Types.LongType.get()),
            Types.NestedField.optional(2, "a", common),
            Types.NestedField.optional(3, "b", values.type(version)),
            Types.NestedField.required(4, "c", values.pick(common, values.type(version))),
            Types.NestedField.optional(
                5, "s", Types.StructType.of(Types.NestedField.optional(7, "x", values.type(version)))),
            Types.NestedField.optional(6, "list", Types.ListType.ofOptional(8, Types.IntegerType.get())));
    table =
        catalog
            .buildTable(name, schema)
            .withProperty("format-version", String.valueOf(version))
            .withProperty("write.metadata.metrics.default", values.pick("full", "truncate(16)", "truncate(1)", "counts", "none"))
            .withProperty("write.parquet.compression-codec", "uncompressed")
            .withProperty("write.parquet.page-size-bytes", "4096")
            .withProperty("commit.manifest.min-count-to-merge", values.pick("2", "100"))
            .create();
    files = new RandomFiles(table, values);
  }

  /** Returns the names of the columns that filters, partitions and deletes use. */
  static List<String> columns(Schema schema) {
    return TypeUtil.indexNameById(schema.asStruct()).values().stream()
        .filter(name -> schema.findType(name).isPrimitiveType())
        .filter(name -> !name.matches("id|list.*|other.*"))
        .sorted()
        .toList();
  }

  void write() throws IOException {
    for (int fields = values.pick(0, 1, 2, 3); fields > 0; fields--) {
      addPartitionField();
    }
    append();
    for (int step = 0; step < 7; step++) {
      switch (values.below(12)) {
        case 0, 1, 2 -> append();
        case 3 -> addPartitionField();
        case 4 -> removePartitionField();
        case 5, 6 -> promoteColumns();
        case 7 -> changeColumns();
        case 8 -> upgrade();
        default -> delete();
      }
    }
    if (values.oneIn(4)) { // the server does not evaluate predicates for these types
      Type map = Types.MapType.ofOptional(1, 2, Types.StringType.get(), Types.LongType.get());
      Type newer = Types.fromTypeName(values.pick("variant", "unknown", "geometry", "geography"));
      table.updateSchema().addColumn("other", version > 2 ? newer : map).commit();
    }
    // This comes last, because Java cannot merge or filter manifests that are partitioned by a
    // dropped column.
    if (values.oneIn(5)) {
      dropColumn();
    }
  }

  private void append() throws IOException {
    AppendFiles append = table.newAppend();
    files.data().forEach(append::appendFile);
    append.commit();
  }

  private void upgrade() {
    version = Math.min(3, version + 1);
    table.updateProperties().set("format-version", String.valueOf(version)).commit();
  }

  private void delete() throws IOException {
    if (version == 1 || values.oneIn(8)) {
      files.remove().ifPresent(file -> table.newDelete().deleteFile(file).commit());
      return;
    }
    RowDelta delta = table.newRowDelta().validateFromSnapshot(table.currentSnapshot().snapshotId());
    if (values.oneIn(3)) { // deletes of the same commit apply by position, but not by equality
      files.data().forEach(delta::addRows);
    }
    if (hasEqualityDeletes && !values.oneIn(3)) {
      String key = values.pick("id", "a", "c");
      delta.addDeletes(files.equalityDeletes(key));
    } else {
      (version == 2 ? files.positionDeletes() : files.deletionVectors()).forEach(delta::addDeletes);
    }
    delta.commit();
  }

  private void addPartitionField() {
    String column = values.from(columns(table.schema()));
    Types.NestedField field = table.schema().findField(column);
    if (table.spec().getFieldsBySourceId(field.fieldId()).isEmpty()) {
      table.updateSpec().addField(values.pick("p", "p ", "größe") + names++, Expressions.transform(column, values.transform(field.type()))).commit();
    }
  }

  private void removePartitionField() {
    if (table.spec().isPartitioned()) {
      table.updateSpec().removeField(values.from(table.spec().fields()).name()).commit();
    }
  }

  private void promoteColumns() {
    Map<String, String> wider = Map.of("int", "long", "float", "double", "decimal(9, 2)", "decimal(20,2)");
    UpdateSchema update = table.updateSchema();
    for (String column : columns(table.schema())) {
      String type = wider.get(table.schema().findType(column).toString());
      if (type != null) {
        update.updateColumn(column, Types.fromPrimitiveString(type));
      }
    }
    update.commit();
  }

  /** Reuses an old column's name for a new column. */
  private void changeColumns() {
    table.updateSchema().renameColumn("b", "b" + names++).makeColumnOptional("c").commit();
    if (version > 2 && values.oneIn(2)) {
      table.updateSchema().addColumn("b", Types.IntegerType.get(), Literal.of(22)).commit();
    } else {
      table.updateSchema().addColumn("b", values.type(version)).commit();
    }
  }

  private void dropColumn() {
    List<PartitionField> fields = table.spec().fields();
    String column = fields.isEmpty() ? "a" : table.schema().findColumnName(fields.get(0).sourceId());
    if (column.equals("s.x")) {
      return;
    }
    if (!fields.isEmpty()) {
      table.updateSpec().removeField(fields.get(0).name()).commit();
    }
    table.updateSchema().deleteColumn(column).commit();
  }
}
