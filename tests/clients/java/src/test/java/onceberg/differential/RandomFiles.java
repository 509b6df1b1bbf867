package onceberg.differential;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.iceberg.DataFile;
import org.apache.iceberg.DeleteFile;
import org.apache.iceberg.FileFormat;
import org.apache.iceberg.PartitionKey;
import org.apache.iceberg.PartitionSpec;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.GenericFileWriterFactory;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.InternalRecordWrapper;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.deletes.BaseDVFileWriter;
import org.apache.iceberg.deletes.EqualityDeleteWriter;
import org.apache.iceberg.deletes.PositionDelete;
import org.apache.iceberg.deletes.PositionDeleteWriter;
import org.apache.iceberg.encryption.EncryptedFiles;
import org.apache.iceberg.encryption.EncryptedOutputFile;
import org.apache.iceberg.io.DataWriter;
import org.apache.iceberg.io.OutputFileFactory;
import org.apache.iceberg.types.Type;
import org.apache.iceberg.types.Types;

/** Writes data files and delete files for a table. It does not commit them. */
final class RandomFiles {
  private record Written(DataFile file, List<Record> rows) {}

  private final Table table;
  private final Values values;
  private final List<Written> written = new ArrayList<>();
  private final Set<String> withVector = new HashSet<>();
  private long rows;
  private int files;

  RandomFiles(Table table, Values values) {
    this.table = table;
    this.values = values;
  }

  /** Writes a few rows, with one file for each of their partitions. */
  List<DataFile> data() throws IOException {
    Map<String, List<Record>> partitions = new LinkedHashMap<>();
    Record row = null;
    for (int i = 2 + values.below(5); i > 0; i--) {
      row = record(table.schema().asStruct(), row);
      row.setField("id", ++rows);
      partitions.computeIfAbsent(table.spec().partitionToPath(partitionOf(row)), path -> new ArrayList<>()).add(row);
    }
    List<DataFile> added = new ArrayList<>();
    for (List<Record> partition : partitions.values()) {
      DataWriter<Record> writer = writers().build().newDataWriter(output(), table.spec(), partitionOf(partition.get(0)));
      try (writer) {
        writer.write(partition);
      }
      added.add(writer.toDataFile());
      written.add(new Written(writer.toDataFile(), partition));
    }
    return added;
  }

  /** Returns a record that shares some values with the previous record, which may be null. */
  private Record record(Types.StructType type, Record previous) {
    Record record = GenericRecord.create(type);
    for (Types.NestedField field : type.fields()) {
      record.setField(field.name(), previous != null && values.oneIn(2) ? previous.getField(field.name()) : value(field));
    }
    return record;
  }

  private Object value(Types.NestedField field) {
    if (field.isOptional() && values.oneIn(6)) {
      return null;
    }
    boolean isNaN = values.oneIn(table.spec().identitySourceIds().contains(field.fieldId()) ? 60 : 8);
    return switch (field.type().typeId()) {
      case STRUCT -> record(field.type().asStructType(), null);
      case LIST -> List.of(1);
      case FLOAT -> isNaN ? Float.NaN : values.of(field.type());
      case DOUBLE -> isNaN ? Double.NaN : values.of(field.type());
      default -> values.of(field.type());
    };
  }

  private PartitionKey partitionOf(Record row) {
    PartitionKey key = new PartitionKey(table.spec(), table.schema());
    key.partition(new InternalRecordWrapper(table.schema().asStruct()).wrap(row));
    return key;
  }

  /** Chooses a file to remove from the table, unless it is the last one. */
  Optional<String> remove() {
    return written.size() < 2 ? Optional.empty() : Optional.of(written.remove(values.below(written.size())).file().location());
  }

  DeleteFile equalityDeletes(String column) throws IOException {
    Written target = values.from(written);
    Schema schema = table.schema().select(column);
    Types.NestedField field = schema.findField(column);
    Record key = GenericRecord.create(schema);
    key.set(0, promote(values.from(target.rows()).getField(column), field.type()));
    EqualityDeleteWriter<Record> writer =
        writers()
            .equalityDeleteRowSchema(schema)
            .equalityFieldIds(new int[] {field.fieldId()})
            .build()
            .newEqualityDeleteWriter(output(), specOf(target.file()), partitionOf(target.file()));
    try (writer) {
      writer.write(key);
    }
    return writer.toDeleteFile();
  }

  /** Deletes the first row of one file, or of several files in one partition. */
  List<DeleteFile> positionDeletes() throws IOException {
    DataFile target = values.from(written).file();
    PositionDeleteWriter<Record> writer = writers().build().newPositionDeleteWriter(output(), specOf(target), partitionOf(target));
    try (writer) {
      for (Written other : written) {
        DataFile file = other.file();
        if (file == target || file.specId() == target.specId() && partitionOf(file).equals(partitionOf(target)) && values.oneIn(2)) {
          writer.write(PositionDelete.<Record>create().set(file.location(), 0));
        }
      }
    }
    return List.of(writer.toDeleteFile());
  }

  /** Deletes the first row of some files, so a vector includes all older position deletes. */
  List<DeleteFile> deletionVectors() throws IOException {
    BaseDVFileWriter writer =
        new BaseDVFileWriter(OutputFileFactory.builderFor(table, 1, 1).format(FileFormat.PUFFIN).build(), path -> null);
    try (writer) {
      for (int i = 0; i < 2; i++) {
        DataFile file = values.from(written).file();
        if (withVector.add(file.location())) {
          writer.delete(file.location(), 0, specOf(file), partitionOf(file));
        }
      }
    }
    return writer.result().deleteFiles();
  }

  private PartitionSpec specOf(DataFile file) {
    return table.specs().get(file.specId());
  }

  /** Returns the partition of a file with the current types. */
  private Record partitionOf(DataFile file) {
    Types.StructType type = specOf(file).partitionType();
    Record partition = GenericRecord.create(type);
    for (int i = 0; i < file.partition().size(); i++) {
      partition.set(i, promote(file.partition().get(i, Object.class), type.fields().get(i).type()));
    }
    return partition;
  }

  private static Object promote(Object value, Type type) {
    if (value instanceof Integer number && type.typeId() == Type.TypeID.LONG) {
      return number.longValue();
    }
    return value instanceof Float number && type.typeId() == Type.TypeID.DOUBLE ? number.doubleValue() : value;
  }

  private GenericFileWriterFactory.Builder writers() {
    return new GenericFileWriterFactory.Builder(table);
  }

  private EncryptedOutputFile output() {
    String location = "%s/data/%04d.parquet".formatted(table.location(), files++);
    return EncryptedFiles.plainAsEncryptedOutput(table.io().newOutputFile(location));
  }
}
