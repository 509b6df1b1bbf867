# These are the settings that "gen init --generate" writes; see examples/catalog/onceberg.yaml for
# explanations. Both examples share a generated package, which "make check" checks against each file.
spec: ../../spec/rest-catalog-open-api.yaml
out: ../internal/catalog
package: catalog
router: echo
raw: [TableMetadata, ViewMetadata]
optional: [CreateViewRequest.properties]
doc-comments: summaries
summaries: ../../spec/summaries.yaml
