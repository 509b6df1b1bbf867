package: oapi
output: internal/oapi/oapi.gen.go
generate: {models: true, echo-server: true, strict-server: true}
