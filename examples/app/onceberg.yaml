# These are the settings that "gen init --generate" writes. examples/catalog/onceberg.yaml explains them.
# The two examples share one generated package, which "make check" compares with both files.
spec: ../../spec/rest-catalog-open-api.yaml
out: ../internal/catalog
package: catalog
router: echo
models: 2
raw: [TableMetadata, ViewMetadata]
validate: true
also: [createView]
optional: [CreateViewRequest.properties]
doc-comments: summaries
summaries: ../../spec/summaries.yaml
