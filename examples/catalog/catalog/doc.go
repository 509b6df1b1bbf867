// Package catalog is generated code that earlier releases of the example used. It remains for the programs that
// import it, and it is frozen: it follows neither Iceberg's spec nor the generator. So the tests that use it
// also show that the code of an earlier release still works.
//
// Deprecated: Use package [github.com/onceberg/onceberg/generated], or generate your own package with "gen init --generate".
package catalog
