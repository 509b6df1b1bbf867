package onceberg.interop;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.UUID;
import org.apache.iceberg.Schema;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.GenericRecord;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.data.parquet.GenericParquetWriter;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.io.DataWriter;
import org.apache.iceberg.parquet.Parquet;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.types.Types;

/**
 * A session of Iceberg's Java library that speaks the protocol in
 * tests/clients/sessions/session.py.
 */
public final class Session {
  private static final Schema SCHEMA =
      new Schema(Types.NestedField.optional(1, "id", Types.LongType.get()));

  private final Map<String, String> properties = new HashMap<>();
  private RESTCatalog catalog;

  private Session(String[] login) {
    for (String setting : login) {
      String[] pair = setting.split("=", 2);
      properties.put(pair[0], pair[1]);
    }
    properties.put("s3.endpoint", System.getenv("AWS_ENDPOINT_URL"));
    properties.put("s3.path-style-access", "true");
    if (Boolean.parseBoolean(System.getenv("ONCEBERG_TEST_VENDED"))) {
      properties.put("header.X-Iceberg-Access-Delegation", "vended-credentials");
    }
  }

  public static void main(String[] login) {
    Session session = new Session(login);
    Scanner input = new Scanner(System.in);
    while (input.hasNextLine()) {
      List<String> words = List.of(input.nextLine().split(" "));
      try {
        List<?> values = session.run(words.get(0), words.subList(1, words.size()));
        System.out.println(
            "result: ok " + String.join(" ", values.stream().map(Object::toString).toList()));
      } catch (IOException | RuntimeException e) {
        e.printStackTrace();
        System.out.println("result: failed " + e.toString().replace('\n', ' '));
      }
    }
  }

  private List<?> run(String verb, List<String> arguments) throws IOException {
    switch (verb) {
      case "connect":
        catalog = Subject.client(System.getenv("ONCEBERG_TEST_URL"), properties);
        return List.of();
      case "tables":
        return catalog.listTables(Namespace.of(arguments.get(0))).stream()
            .map(TableIdentifier::name)
            .sorted()
            .toList();
      case "select":
        return Rows.read(catalog.loadTable(TableIdentifier.parse(arguments.get(0))));
      default:
        change(verb, TableIdentifier.parse(arguments.get(0)), arguments.subList(1, arguments.size()));
        return List.of();
    }
  }

  private void change(String verb, TableIdentifier name, List<String> values) throws IOException {
    switch (verb) {
      case "create" -> catalog.buildTable(name, SCHEMA).createTransaction().commitTransaction();
      case "insert" -> insert(catalog.loadTable(name), values);
      case "delete_below" ->
          catalog
              .loadTable(name)
              .newDelete()
              .deleteFromRowFilter(Expressions.lessThan("id", Long.parseLong(values.get(0))))
              .commit();
      case "add_column" ->
          catalog.loadTable(name).updateSchema().addColumn(values.get(0), Types.StringType.get()).commit();
      case "rename" -> catalog.renameTable(name, TableIdentifier.parse(values.get(0)));
      case "drop" -> {
        if (!catalog.dropTable(name, false)) {
          throw new IllegalStateException("The table does not exist: " + name);
        }
      }
      default -> throw new IllegalArgumentException("Unknown statement: " + verb);
    }
  }

  /** Appends a Parquet file, because the other clients cannot read {@link Rows}'s Avro files. */
  private static void insert(Table table, List<String> ids) throws IOException {
    String location = table.locationProvider().newDataLocation(UUID.randomUUID() + ".parquet");
    DataWriter<Record> writer =
        Parquet.writeData(table.io().newOutputFile(location))
            .forTable(table)
            .createWriterFunc(GenericParquetWriter::create)
            .build();
    try (writer) {
      for (String id : ids) {
        writer.write(GenericRecord.create(table.schema()).copy("id", Long.parseLong(id)));
      }
    }
    table.newAppend().appendFile(writer.toDataFile()).commit();
  }
}
