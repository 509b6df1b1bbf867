// Package examples embeds the source of the example catalog, which "gen init" copies to create the
// starter server.
package examples

import "embed"

// Catalog contains the files in the catalog directory, excluding generated code.
//
//go:embed catalog/*.go catalog/README.md catalog/onceberg.yaml catalog/.gitignore
var Catalog embed.FS
