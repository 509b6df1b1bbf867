// Package generated is the code that the generator writes for Iceberg's REST catalog spec. The
// spec is in spec/, and the configuration in onceberg.yaml.
//
// To build a server, set the functions of API and pass it to Register, together with a guard of
// package runtime.
//
// This package keeps the models of version 1, so that the programs that import it still compile.
// These models drop the members that the spec does not declare. For a new server, run
// "gen init --generate", which writes the recommended models of version 2 into your module.
// The folder examples/catalog/internal/catalog shows that output.
package generated

//go:generate go run ../cmd/gen generate --config ../onceberg.yaml
