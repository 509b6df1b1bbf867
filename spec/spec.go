// Package spec embeds Apache Iceberg's REST catalog spec, stripped of its prose, and our own
// summary of each operation. See README.md in this directory for details.
package spec

import _ "embed"

//go:embed rest-catalog-open-api.yaml
var document string

//go:embed summaries.yaml
var summaries string

// Document returns the OpenAPI spec, in YAML.
func Document() []byte { return []byte(document) }

// Summaries returns the summaries of operations and schemas, in YAML.
func Summaries() []byte { return []byte(summaries) }
