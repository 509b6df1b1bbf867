# Generator settings for package generated. "go run ./cmd/gen --help" lists every setting.
spec: spec/rest-catalog-open-api.yaml
out: generated
package: generated

# The catalog server validates requests itself.
validate: false

# The catalog server parses these schemas itself, so they stay raw JSON.
raw:
  - CommitTableRequest
  - CommitTransactionRequest
  - CommitViewRequest
  - PartitionSpec
  - Schema
  - SortOrder
  - TableMetadata
  - ViewMetadata
  - ViewVersion

# The spec requires this property, but Iceberg's Java client omits it when it's empty.
optional: [CreateViewRequest.properties]

doc-comments: summaries
summaries: spec/summaries.yaml
