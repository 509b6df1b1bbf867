package onceberg.differential;

import com.fasterxml.jackson.annotation.JsonAutoDetect;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import java.io.IOException;
import java.util.Objects;
import org.apache.iceberg.MetadataUpdate;
import org.apache.iceberg.PartitionSpec;
import org.apache.iceberg.SortOrder;
import org.apache.iceberg.TableMetadata;
import org.apache.iceberg.TableMetadataParser;
import org.apache.iceberg.rest.RESTSerializers;
import org.apache.iceberg.rest.requests.CreateTableRequest;
import org.apache.iceberg.rest.requests.CreateViewRequest;
import org.apache.iceberg.rest.requests.CreateViewRequestParser;
import org.apache.iceberg.rest.requests.UpdateTableRequest;
import org.apache.iceberg.rest.requests.UpdateTableRequestParser;
import org.apache.iceberg.view.ImmutableViewVersion;
import org.apache.iceberg.view.ViewMetadata;
import org.apache.iceberg.view.ViewMetadataParser;

/**
 * Reads and changes metadata with Iceberg's library. Each function returns the metadata as the
 * library writes it. A change fails if the library cannot read its own result.
 */
final class Metadata {
  private static final String LOCATION = "file:/t";
  private static final ObjectMapper REQUESTS =
      new ObjectMapper()
          .setVisibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY)
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .setPropertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE);

  static {
    RESTSerializers.registerAll(REQUESTS);
  }

  private Metadata() {}

  static String readTable(String text) {
    return TableMetadataParser.toJson(TableMetadataParser.fromJson(text));
  }

  static String createTable(String body) throws IOException {
    CreateTableRequest request = REQUESTS.readValue(body, CreateTableRequest.class);
    request.validate();
    TableMetadata created =
        TableMetadata.newTableMetadata(
            request.schema(),
            Objects.requireNonNullElse(request.spec(), PartitionSpec.unpartitioned()),
            Objects.requireNonNullElse(request.writeOrder(), SortOrder.unsorted()),
            LOCATION,
            request.properties());
    return readTable(TableMetadataParser.toJson(created));
  }

  /** If the text is empty, the commit creates the table. */
  static String commitTable(String text, String body) {
    UpdateTableRequest request = UpdateTableRequestParser.fromJson(body);
    TableMetadata base = text.isEmpty() ? null : TableMetadataParser.fromJson("previous", text);
    request.requirements().forEach(requirement -> requirement.validate(base));
    TableMetadata.Builder builder = base == null ? emptyTable(request) : TableMetadata.buildFrom(base);
    request.updates().forEach(update -> update.applyTo(builder));
    return readTable(TableMetadataParser.toJson(builder.build()));
  }

  private static TableMetadata.Builder emptyTable(UpdateTableRequest request) {
    for (MetadataUpdate update : request.updates()) {
      if (update instanceof MetadataUpdate.UpgradeFormatVersion upgrade) {
        return TableMetadata.buildFromEmpty(upgrade.formatVersion());
      }
    }
    return TableMetadata.buildFromEmpty();
  }

  static String readView(String text) {
    ViewMetadata view = ViewMetadataParser.fromJson(text);
    view.schema(); // the parser validates the current version and its schema lazily
    try {
      return ViewMetadataParser.toJson(view);
    } catch (UnsupportedOperationException e) { // it reads unknown representations, but cannot write them
      return text;
    }
  }

  static String createView(String body) {
    CreateViewRequest request = CreateViewRequestParser.fromJson(body);
    ViewMetadata created =
        ViewMetadata.builder()
            .setLocation(LOCATION)
            .setProperties(request.properties())
            .setCurrentVersion(
                ImmutableViewVersion.builder().from(request.viewVersion()).versionId(1).build(),
                request.schema())
            .build();
    return readView(ViewMetadataParser.toJson(created));
  }

  static String commitView(String text, String body) {
    UpdateTableRequest request = UpdateTableRequestParser.fromJson(body);
    ViewMetadata base = ViewMetadataParser.fromJson(text);
    request.requirements().forEach(requirement -> requirement.validate(base));
    ViewMetadata.Builder builder = ViewMetadata.buildFrom(base);
    request.updates().forEach(update -> update.applyTo(builder));
    return readView(ViewMetadataParser.toJson(builder.build()));
  }
}
