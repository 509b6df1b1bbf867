spec: openapi.yaml
out: internal/api
package: api
models: 2
validate: true
