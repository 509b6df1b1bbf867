spec: openapi.yaml
out: internal/api
package: api
