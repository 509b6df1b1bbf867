// Package speclink converts the source of a case to the URL of that part of its specification.
package speclink

import (
	_ "embed"
	"strings"
)

// RESTSpec is the revision of the REST spec that the cases follow.
const RESTSpec = "https://github.com/apache/iceberg/blob/0e7a36d48f/open-api/rest-catalog-open-api.yaml"

// lines has a line "operation loadTable=1000" for each part of RESTSpec that a case cites. TestCorpusLinks of package
// conformance checks the file, and writes it with -update.
//
//go:embed lines.txt
var lines string

// searchableLines has a line end before each line.
var searchableLines = "\n" + lines

// URL returns the address of a source such as "rest-catalog-open-api.yaml, schema PageToken", or "" for an unknown document.
func URL(source string) string {
	document, part, _ := strings.Cut(source, ", ")
	part, _, _ = strings.Cut(part, ", ")
	anchor := "#" + strings.ReplaceAll(strings.ToLower(part), " ", "-")
	switch {
	case document == "Iceberg table spec":
		return "https://iceberg.apache.org/spec/" + anchor
	case document == "Iceberg view spec":
		return "https://iceberg.apache.org/view-spec/" + anchor
	case strings.HasPrefix(document, "RFC "):
		return "https://www.rfc-editor.org/rfc/rfc" + strings.TrimPrefix(document, "RFC ") + anchor
	case document != "rest-catalog-open-api.yaml":
		return ""
	}
	if _, rest, found := strings.Cut(searchableLines, "\n"+part+"="); found {
		number, _, _ := strings.Cut(rest, "\n")
		return RESTSpec + "#L" + strings.TrimSpace(number)
	}
	return RESTSpec
}
