// Package examples embeds the source files of the example catalog, which is the server of "gen init".
package examples

import "embed"

// Catalog has the files of the folder catalog, without the generated code.
//
//go:embed catalog/*.go catalog/README.md catalog/onceberg.yaml catalog/.gitignore
var Catalog embed.FS
