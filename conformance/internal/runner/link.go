package runner

import (
	_ "embed"
	"strings"
)

// restSpec is the revision of the REST spec that the cases follow.
const restSpec = "https://github.com/apache/iceberg/blob/ce1ce419f9/open-api/rest-catalog-open-api.yaml"

// specLines maps each cited part of restSpec to its line number, as in "operation loadTable=1000".
// TestCorpusLinks in package conformance checks the file, and regenerates it with -update.
//
//go:embed spec_lines.txt
var specLines string

// searchableSpecLines starts with a newline, so that every entry is preceded by one.
var searchableSpecLines = "\n" + specLines

// sourceURL returns the link for a source such as "rest-catalog-open-api.yaml, schema PageToken",
// or "" if the document is unknown.
func sourceURL(source string) string {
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
	if _, rest, found := strings.Cut(searchableSpecLines, "\n"+part+"="); found {
		number, _, _ := strings.Cut(rest, "\n")
		return restSpec + "#L" + strings.TrimSpace(number)
	}
	return restSpec
}
