// Package catalog is generated code that earlier releases of the example used. It is kept for
// programs that import it, and is frozen: it tracks neither the Iceberg spec nor the generator. The
// tests that use it therefore also show that code from an earlier release still works.
//
// Deprecated: Use package [github.com/onceberg/onceberg/generated], or generate your own package with "gen init --generate".
package catalog
