// Package icebergspec recognizes Iceberg's OpenAPI spec, so that the generator and "gen init" agree
// on which specs describe other APIs.
package icebergspec

import (
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// Matches reports whether a spec is Iceberg's or extends it.
func Matches(d *document.Document) bool {
	for path := range d.PathItems() {
		if strings.Contains(path, "/{prefix}/namespaces") {
			return true
		}
	}
	return d.Lookup(document.SchemaPointer("IcebergErrorResponse")) != nil
}
