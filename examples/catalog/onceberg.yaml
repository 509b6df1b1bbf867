# Configuration of the generator. "go tool gen" writes the code again.
# All settings: go tool gen --help
spec: ../../spec/rest-catalog-open-api.yaml
out: ../internal/catalog
package: catalog
router: echo

# Models have Go's usual names and types, and keep members that the spec does not know.
models: 2

# Stored metadata can have megabytes. It passes through as JSON text.
raw: [TableMetadata, ViewMetadata]

# Requests that violate an enum, a pattern or a range of the spec get a 400.
validate: true

# Clients send a key with createView, although the spec does not declare it.
also: [createView]

# Iceberg's Java client omits this property when it is empty, although the spec requires it.
optional: [CreateViewRequest.properties]

# If gen warns that an operation has no rule, add its line below, with an indent of two spaces.
rules:

# This copy of the spec has no descriptions. With Apache's own file, remove these two settings.
doc-comments: summaries
summaries: ../../spec/summaries.yaml
