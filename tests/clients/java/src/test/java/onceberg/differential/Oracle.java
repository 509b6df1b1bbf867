package onceberg.differential;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.iceberg.util.JsonUtil;

/** Serves the Go tests' calls in one JVM. Each call and result is one line of JSON. */
public final class Oracle {
  private Oracle() {}

  /** Reads calls until the standard input ends. */
  public static void main(String[] arguments) throws IOException {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      JsonNode call = JsonUtil.mapper().readTree(line);
      ObjectNode result = JsonUtil.mapper().createObjectNode();
      try {
        result.put("Value", run(call.get(0).asText(), call.path(1).asText(), call.path(2).asText()));
      } catch (IOException | RuntimeException e) {
        result.put("Error", e.toString());
      }
      out.println(result);
    }
    System.exit(0);
  }

  private static String run(String function, String first, String second) throws IOException {
    return switch (function) {
      case "read table" -> Metadata.readTable(first);
      case "create table" -> Metadata.createTable(second);
      case "commit table" -> Metadata.commitTable(first, second);
      case "read view" -> Metadata.readView(first);
      case "create view" -> Metadata.createView(second);
      case "commit view" -> Metadata.commitView(first, second);
      case "scan table" -> Planning.scanTable(first, Long.parseLong(second));
      default -> throw new AssertionError("unknown function " + function);
    };
  }
}
