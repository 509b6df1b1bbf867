package generator

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// separatorOrQuoted matches the separator of a warning's parts, or a quoted string, which may
// contain the same characters, as "text/plain; charset=utf-8" does.
var separatorOrQuoted = regexp.MustCompile(`; |"(?:[^"\\]|\\.)*"`)

// formatWarning formats a warning whose text has the form "problem; fix". It puts the operation and
// the JSON pointer between the two, so that the line ends with the fix.
func formatWarning(warning document.Error) string {
	text := warning.Problem
	end := len(text)
	for _, match := range separatorOrQuoted.FindAllStringIndex(text, -1) {
		if text[match[0]] == ';' {
			end = match[0]
		}
	}
	warning.Problem = text[:end]
	return warning.Error() + text[end:]
}

// removeRepeatedWarnings keeps the first occurrence of each warning.
func (a *Analysis) removeRepeatedWarnings() {
	seen := map[string]bool{}
	a.Warnings = slices.DeleteFunc(a.Warnings, func(warning string) bool {
		repeated := seen[warning]
		seen[warning] = true
		return repeated
	})
}

// describeRaw returns the warning for a schema that fell back to raw JSON. alternative, if not
// empty, says how to keep the Go type.
func (a *Analysis) describeRaw(p document.Pointer, alternative string) string {
	fix := "move it to components/schemas and list it"
	if p == document.SchemaPointer(p.Last()) && a.Read.Lookup(p) != nil {
		fix = "list " + p.Last()
	}
	purpose := "to accept that"
	if alternative != "" {
		purpose = alternative + ", or to accept raw JSON"
	}
	return fmt.Sprintf("the schema is raw JSON in Go, because %s; %s, %s under %s",
		a.Repaired.Lookup(p).RawReason, purpose, fix, a.config.Source.Where("raw"))
}

// suggestInlineSpelling returns how to avoid an aliasCycleError, or "" for any other error.
func (a *Analysis) suggestInlineSpelling(err error) string {
	cycle, ok := errors.AsType[*aliasCycleError](err)
	if !ok {
		return ""
	}
	var schemas []string
	for _, alias := range cycle.aliases {
		schemas = append(schemas, cmp.Or(schemaOf(a.Repaired, alias).Last(), alias))
	}
	list := `type: [array, "null"]`
	if strings.HasPrefix(a.Plan.OpenAPI, "3.0") {
		list = "type: array, nullable: true"
	}
	return fmt.Sprintf("to keep its types, write nullable values inline, as in {%s, items: {$ref: ...}}, with no $ref to %s",
		list, strings.Join(schemas, " or "))
}
