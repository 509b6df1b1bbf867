# Settings for onceberg's code generator. After changing them, run "go generate ./...".
# "go tool gen --help" lists every setting.
spec: ../../spec/rest-catalog-open-api.yaml
out: ../internal/catalog
package: catalog
router: echo

# Metadata can run to several megabytes, so pass it through as raw JSON instead of decoding it.
raw: [TableMetadata, ViewMetadata]

# The spec requires this property, but Iceberg's Java client omits it when it's empty.
optional: [CreateViewRequest.properties]

# If gen warns that an operation has no rule, add the suggested line here, indented by two spaces.
rules:

# The bundled spec has no descriptions, so doc comments come from a file of summaries. Remove these
# two settings if you switch to Apache's original spec.
doc-comments: summaries
summaries: ../../spec/summaries.yaml
