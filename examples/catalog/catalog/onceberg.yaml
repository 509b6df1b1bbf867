# The settings with which this package was released.
spec: ../../../spec/rest-catalog-open-api.yaml
out: .
package: catalog
router: http
validate: true
also: [createView]
except: [getToken, reportMetrics, signRequest]
optional: [CreateViewRequest.properties]
doc-comments: summaries
summaries: ../../../spec/summaries.yaml
