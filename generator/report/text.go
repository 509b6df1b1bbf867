package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/onceberg/onceberg/generator/plan"
)

// reportWidth is the maximum line length of a text report.
const reportWidth = 120

// legend explains the lines printed for a keyed operation.
const legend = `
The "two-phase" and "transactional" lines say what a retry gets in that mode after a 5xx, a timeout or a crash. The
starter server is transactional. "stored" lists the statuses that are replayed, and "released" those after which a
retry runs again. "permissions" names the read used to authorize the caller. If it rejects the caller, the retry gets a
401, a 403 or "state unknown"; if it fails, a 503. To decide yourself, set both Config.Authorize and a principal.
`

// WriteText writes the report for a terminal, with a paragraph for each keyed operation and a line
// for each of the others.
func (r Report) WriteText(w io.Writer) error {
	var text strings.Builder
	writeWrapped(&text, "", r.Spec.String())
	writeWrapped(&text, "", fmt.Sprintf("%s, OpenAPI %s, sha256 %s", r.Spec.File, r.Spec.OpenAPI, r.Spec.SHA256))
	if r.Spec.Idempotent > 0 {
		text.WriteString(legend)
	}
	routes := r.routes()
	for _, op := range r.Operations {
		if op.Idempotent {
			writeKeyed(&text, op, routes)
		}
	}
	fmt.Fprintf(&text, "\nOperations without a key: %d\n", r.Spec.Operations-r.Spec.Idempotent)
	for _, op := range r.Operations {
		if op.Idempotent {
			continue
		}
		line := op.ID + ": " + op.Method + " " + op.Path
		if op.DeclaredAt != "" {
			line += " (ignores the declared key)"
		}
		writeWrapped(&text, "  ", line)
	}
	fmt.Fprintf(&text, "\nRepairs: %d\n", len(r.Repairs))
	for _, repair := range r.Repairs {
		writeWrapped(&text, "  ", fmt.Sprintf("%s at %s: %s", repair.Name, repair.Pointer, repair.Reason))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// writeKeyed writes the paragraph for a keyed operation.
func writeKeyed(text *strings.Builder, op Operation, routes *plan.Index) {
	key := "declared"
	switch op.DeclaredAt {
	case plan.DeclaredByConfig:
		key = "added by " + op.source.Name("also")
	case plan.DeclaredByDefault:
		key = "added because Iceberg's Java client sends one"
	}
	rejection := ""
	if op.StateUnknown {
		rejection = `gets "state unknown" instead of a 4xx if the request was applied`
	}
	sealed := ""
	switch {
	case op.isNonIceberg || op.hasPassword:
		sealed = "every record is encrypted; set Config.SealKey"
	case op.Sealed:
		sealed = "a response with these secrets is encrypted; set Config.SealKey"
		if op.Rule != nil && op.Rule.LoadID != "" {
			sealed += ", unless " + op.Rule.LoadID + " returns the same object and new secrets"
		}
	}
	text.WriteString("\n")
	writeWrapped(text, "", op.ID+": "+op.Method+" "+op.Path)
	for _, line := range [][2]string{
		{"key", key},
		{"rule", describeRule(op.Rule)},
		{"two-phase", op.describeRetry()},
		{"transactional", "runs again if the attempt was rolled back, and otherwise gets the replay"},
		{"rejected retry", rejection},
		{"permissions", op.describeAuthorization(routes)},
		{"stored", strings.Join(op.FinalStatuses, ", ")},
		{"released", strings.Join(op.ReleasedStatuses, ", ")},
		{"secrets", strings.Join(op.SecretFields, ", ")},
		{"sealed", sealed},
		{"must repeat", strings.Join(op.ComparedHeaders, ", ")},
	} {
		if line[1] != "" {
			writeWrapped(text, fmt.Sprintf("  %-15s", line[0]), line[1])
		}
	}
}

// writeWrapped writes label followed by words, wrapped at reportWidth. It splits a word only if the
// word doesn't fit on a line.
func writeWrapped(text *strings.Builder, label, words string) {
	indent := strings.Repeat(" ", max(len(label), 4))
	for rest := []rune(words); len(rest) > 0; label = indent {
		line := string(rest[:min(len(rest), reportWidth-len(label))])
		if i := strings.LastIndexByte(line, ' '); i > 0 && len(label)+len(rest) > reportWidth {
			line = line[:i+1]
		}
		text.WriteString(label + strings.TrimRight(line, " ") + "\n")
		rest = rest[len([]rune(line)):]
	}
}
