// Package catalog is generated code that earlier releases of the example used. Its import path stays.
//
// Deprecated: Use package [github.com/onceberg/onceberg/generated], or generate your own package.
package catalog

// The example's server uses the package in ../internal/catalog. This package has the first version of the models, and
// remains for the programs that import it.

//go:generate go tool gen
