import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.runtime.typeutils.InternalTypeInfo;
import org.apache.flink.util.Collector;
import org.apache.iceberg.DistributionMode;
import org.apache.iceberg.PartitionSpec;
import org.apache.iceberg.Schema;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.flink.CatalogLoader;
import org.apache.iceberg.flink.FlinkSchemaUtil;
import org.apache.iceberg.flink.TableLoader;
import org.apache.iceberg.flink.sink.FlinkSink;
import org.apache.iceberg.flink.sink.IcebergSink;
import org.apache.iceberg.flink.sink.dynamic.DynamicIcebergSink;
import org.apache.iceberg.flink.sink.dynamic.DynamicRecord;
import org.apache.iceberg.rest.RESTCatalog;
import org.apache.iceberg.types.Types;

/**
 * Runs TestFlink's jobs on one in-process cluster. Each line of standard input is a JSON request,
 * and each result is a line on file descriptor 3.
 */
public final class Jobs {
  /**
   * Holds either SQL statements or the other fields, which describe a streaming job. The job uses
   * url, and its rows are checked through directUrl, which has no faults.
   */
  public record Request(
      String sql, String sink, String namespace, String url, String directUrl, String timeoutMs) {}

  /** The IDs in the table, and how many times the job was restored from a checkpoint. */
  public record Result(List<Object> ids, long restarts, String error) {}

  private static final Schema SCHEMA =
      new Schema(Types.NestedField.optional(1, "id", Types.IntegerType.get()));
  private static final String LOOPBACK = "127.0.0.1";

  public static void main(String[] args) throws Exception {
    var json = new ObjectMapper();
    try (var cluster = newCluster();
        var requests = new Scanner(System.in);
        var results = new PrintStream("/dev/fd/3")) {
      cluster.start();
      while (requests.hasNextLine()) {
        Request request = json.readValue(requests.nextLine(), Request.class);
        System.out.println(request);
        results.println(json.writeValueAsString(run(cluster, request)));
        results.flush();
      }
    }
  }

  private static MiniCluster newCluster() {
    var settings =
        Map.of(
            "rest.address", LOOPBACK,
            "rest.bind-address", LOOPBACK,
            "jobmanager.rpc.address", LOOPBACK,
            "jobmanager.bind-host", LOOPBACK,
            "taskmanager.host", LOOPBACK,
            "taskmanager.bind-host", LOOPBACK,
            "heartbeat.timeout", "10 min", // a stalled machine must not restart a job
            "security.delegation.tokens.enabled", "false");
    return new MiniCluster(
        new MiniClusterConfiguration.Builder()
            .setConfiguration(Configuration.fromMap(settings))
            .setCommonBindAddress(LOOPBACK)
            .setNumSlotsPerTaskManager(4)
            .withRandomPorts()
            .build());
  }

  private static Result run(MiniCluster cluster, Request request) {
    try {
      return request.sql() == null ? writeAndRead(cluster, request) : runSql(cluster, request.sql());
    } catch (Exception e) {
      e.printStackTrace();
      return new Result(List.of(), 0, e.toString());
    }
  }

  /** Runs statements, and returns the first column of the last statement's rows. */
  private static Result runSql(MiniCluster cluster, String statements) throws Exception {
    String port = String.valueOf(cluster.getRestAddress().get().getPort());
    var settings = Map.of("execution.target", "remote", "rest.address", LOOPBACK, "rest.port", port);
    var tables = TableEnvironment.create(Configuration.fromMap(settings));
    var ids = new ArrayList<Object>();
    for (String statement : statements.strip().split(";")) {
      ids.clear();
      // An INSERT returns its rows once its job has finished.
      tables.executeSql(statement).collect().forEachRemaining(row -> ids.add(row.getField(0)));
    }
    return new Result(ids, 0, "");
  }

  private static Result writeAndRead(MiniCluster cluster, Request request) throws Exception {
    var table = tableIn(request.namespace());
    try (var catalog = (RESTCatalog) loader(Map.of("uri", request.directUrl())).loadCatalog()) {
      catalog.createNamespace(table.namespace());
      catalog.createTable(table, SCHEMA);
      long restarts = write(cluster, request);

      var ids = new ArrayList<Object>();
      try (var rows = IcebergGenerics.read(catalog.loadTable(table)).build()) {
        rows.forEach(row -> ids.add(row.get(0)));
      }
      return new Result(ids, restarts, "");
    }
  }

  /** Runs a streaming job to completion and returns its restart count. */
  private static long write(MiniCluster cluster, Request request) throws Exception {
    // Flink's default strategy, but with a limit so that a job that always fails terminates.
    var settings =
        Map.of(
            "restart-strategy.type", "exponential-delay",
            "restart-strategy.exponential-delay.attempts-before-reset-backoff", "5");
    var job = new StreamExecutionEnvironment(Configuration.fromMap(settings));
    job.setParallelism(1);
    job.enableCheckpointing(200);
    job.getCheckpointConfig().setMinPauseBetweenCheckpoints(200);
    addSink(job.addSource(new Batches(), InternalTypeInfo.of(FlinkSchemaUtil.convert(SCHEMA))), request);

    var id = cluster.executeJobBlocking(job.getStreamGraph().getJobGraph()).getJobID();
    var checkpoints = cluster.getArchivedExecutionGraph(id).get().getCheckpointStatsSnapshot();
    return checkpoints.getCounts().getNumberOfRestoredCheckpoints();
  }

  private static void addSink(DataStream<RowData> rows, Request request) {
    String namespace = request.namespace();
    var catalog =
        loader(Map.of("uri", request.url(), "rest.client.socket-timeout-ms", request.timeoutMs()));
    var table = TableLoader.fromCatalog(catalog, tableIn(namespace));
    switch (request.sink()) {
      case "FlinkSink" -> FlinkSink.forRowData(rows).tableLoader(table).append();
      case "IcebergSink" -> IcebergSink.forRowData(rows).tableLoader(table).append();
      case "DynamicIcebergSink" ->
          DynamicIcebergSink.forInput(rows)
              .generator((RowData row, Collector<DynamicRecord> out) -> out.collect(dynamicRecord(namespace, row)))
              .catalogLoader(catalog)
              .append();
      default -> throw new IllegalArgumentException("unknown sink " + request.sink());
    }
  }

  private static DynamicRecord dynamicRecord(String namespace, RowData row) {
    return new DynamicRecord(
        tableIn(namespace), "main", SCHEMA, row, PartitionSpec.unpartitioned(), DistributionMode.NONE, 1);
  }

  private static TableIdentifier tableIn(String namespace) {
    return TableIdentifier.of(namespace, "t");
  }

  private static CatalogLoader loader(Map<String, String> properties) {
    return CatalogLoader.rest("lake", new org.apache.hadoop.conf.Configuration(false), properties);
  }
}
