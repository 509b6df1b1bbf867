// Package speed measures the CPU that a request costs over loopback TCP, with onceberg and with what
// a team would build instead. Run it with "make bench-handlers", on Linux. It is a separate module
// so that the library doesn't depend on ogen.
package speed

//go:generate go tool gen --spec openapi.yaml --out internal/ours --package ours --validate --also createTable,updateTable,dropTable,registerTable,setOwner
//go:generate go tool oapi-codegen --config oapi-codegen.yaml openapi.yaml
//go:generate go tool ogen --config ogen.yaml --target internal/ogen --package ogen --clean --loglevel warn openapi.yaml
