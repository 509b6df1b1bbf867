// Package speed compares the handlers of onceberg, oapi-codegen and ogen on the same requests. Run it
// with "make bench-handlers". It is a module of its own, so that the library does not depend on ogen.
package speed

//go:generate go tool gen --spec openapi.yaml --out internal/ours --package ours --models 2 --validate --also createTable,updateTable
//go:generate go tool oapi-codegen --config oapi-codegen.yaml openapi.yaml
//go:generate go tool ogen --config ogen.yaml --target internal/ogen --package ogen --clean --loglevel warn openapi.yaml
