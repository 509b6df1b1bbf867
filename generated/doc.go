// Package generated lets you use Iceberg's REST API without running the generator. It has the list Operations,
// for package client, and ready types and Echo handlers for tests and first experiments. To serve requests,
// set the functions of API and pass it to Register, together with a guard of package runtime.
//
// For your own server, run "gen init --generate" instead. It writes the recommended models of version 2 into your
// module; the folder examples/internal/catalog shows that output. This package keeps the models of
// version 1, so that the programs that import it still compile. These models drop the members that the spec
// does not declare.
//
// The generator writes this package from the spec in spec/, with the configuration in onceberg.yaml.
package generated

//go:generate go run ../cmd/gen generate --config ../onceberg.yaml
