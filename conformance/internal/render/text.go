package render

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const (
	lineWidth       = 100
	maxTextRequests = 12 // per finding
	maxTextCommands = 40
)

// WriteText writes the report as text. It begins with the root causes and ends with a table of the
// results.
func (r *Report) WriteText(w io.Writer) error {
	var out strings.Builder
	writeWrapped(&out, "", r.Server)
	writeWrapped(&out, "", r.Advertised)
	out.WriteString("\n")
	writeList(&out, "Root causes:", r.Causes)
	problems, written := r.Problems(), map[runner.Description]bool{}
	for _, p := range problems {
		if !written[p.Definition] {
			written[p.Definition] = true
			r.writeFindings(&out, p.Definition, problems)
		}
	}
	notes := r.Notes
	for _, n := range notes {
		writeWrapped(&out, "", fmt.Sprintf("%s: %s (%s)", n.Status, n.Finding, n.CaseNames()))
	}
	if len(notes) > 0 {
		out.WriteString("\n")
	}
	writeList(&out, "Advertised, but not tested, because the suite has no cases:", r.Untested)
	writeList(&out, "Not removed:", r.Leftovers)
	writeList(&out, "Known problems that are fixed. Remove them from the baseline:", r.Fixed)
	if r.OwnCases {
		r.writeRows(&out)
	} else {
		r.writeTable(&out)
	}
	out.WriteString("\n✓ pass   ✗ fail   ! fail (quality)   ? inconclusive   - skipped\n")
	s := r.Summary
	fmt.Fprintf(&out, "\n%d passed, %d failed, %d failed (quality), %d inconclusive, %d skipped, in %v\n",
		s.Pass, s.Fail, s.Quality, s.Inconclusive, s.Skipped, r.RoundedDuration())
	if s.Known > 0 {
		fmt.Fprintf(&out, "Known from the baseline: %d\n", s.Known)
	}
	if r.Interrupted {
		out.WriteString("The run was interrupted.\n")
	}
	if r.Unreachable != "" {
		writeWrapped(&out, "", "The server became unreachable: "+r.Unreachable)
	}
	out.WriteString("\n")
	for _, g := range r.Grades {
		writeWrapped(&out, "", g.Line)
	}
	out.WriteString(r.Conclusion + "\n")
	_, err := io.WriteString(w, out.String())
	return err
}

func writeList(out *strings.Builder, title string, texts []string) {
	if len(texts) == 0 {
		return
	}
	out.WriteString(title + "\n")
	for _, text := range texts {
		writeWrapped(out, "  ", text)
	}
	out.WriteString("\n")
}

// writeFindings writes the failed and inconclusive results of a case. It only counts the failures that
// Causes explains. It writes the requests of the first result, because the others are similar.
func (r *Report) writeFindings(out *strings.Builder, c runner.Description, problems []Result) {
	var found, ignoring []Result
	for _, result := range problems {
		switch {
		case result.Definition != c:
		case !result.HasRootCause:
			found = append(found, result)
		case result.Status == runner.Fail:
			ignoring = append(ignoring, result)
		}
	}
	if len(found)+len(ignoring) == 0 {
		return
	}
	writeWrapped(out, "", fmt.Sprintf("%s: %s", path.Join(c.Operation, c.ID), c.Title))
	writeWrapped(out, "  ", citation(c))
	writeWrapped(out, "  ", c.Link())
	for i, result := range found {
		if !r.OwnCases {
			result.Finding = result.Operation + ": " + result.Finding
		}
		writeWrapped(out, "  ", fmt.Sprintf("%s (%s): %s", strings.ToUpper(string(result.Status)), result.Label(), result.Finding))
		if i == 0 {
			writeRequests(out, result)
		}
	}
	if len(ignoring) > 0 {
		fmt.Fprintf(out, "  FAIL for the operations that ignore the key: %d\n", len(ignoring))
		if len(found) == 0 {
			writeRequests(out, ignoring[0])
		}
	}
	out.WriteString("\n")
}

// writeRequests writes the commands of a result. If there are too many, it writes only the last requests in short form.
func writeRequests(out *strings.Builder, r Result) {
	if n := len(r.Commands); n > maxTextCommands {
		fmt.Fprintf(out, "    (%d curl commands are in the HTML and JSON reports)\n", n)
	} else if n > 0 {
		out.WriteString(r.Script("    "))
		return
	}
	writeExchanges(out, r.Exchanges)
}

func writeExchanges(out *strings.Builder, exchanges []rest.Exchange) {
	if omitted := len(exchanges) - maxTextRequests; omitted > 0 {
		fmt.Fprintf(out, "    (%d earlier requests are in the JSON report)\n", omitted)
		exchanges = exchanges[omitted:]
	}
	var keys []string
	for _, e := range exchanges {
		if e.Key != "" {
			if !slices.Contains(keys, e.Key) {
				keys = append(keys, e.Key)
			}
			e.Key = fmt.Sprint(slices.Index(keys, e.Key) + 1) // shorter
		}
		fmt.Fprintf(out, "    %s\n", shorten(e.String(), lineWidth-4))
	}
}

// shorten returns the first characters of a text, at most n, as plain text.
func shorten(text string, n int) string {
	text = Plain(text)
	if line := []rune(text); len(line) > n {
		return string(line[:n-1]) + "…"
	}
	return text
}

// writeRows writes each operation with a symbol for each of its cases.
func (r *Report) writeRows(out *strings.Builder) {
	const symbolsPerLine = 40
	for _, group := range r.Groups() {
		label := group.ID
		for results := range slices.Chunk(group.Results, symbolsPerLine) {
			fmt.Fprintf(out, "%-23s", label)
			for _, result := range results {
				out.WriteString(result.Symbol)
			}
			out.WriteString("\n")
			label = ""
		}
	}
}

// writeTable writes a table with a row for each operation and a numbered column for each case. The
// list below the table names the case of each column.
func (r *Report) writeTable(out *strings.Builder) {
	var columns []runner.Description
	start := out.Len()
	for _, c := range r.Cases {
		if !c.Server {
			columns = append(columns, c)
		} else if result := r.Result(runner.ServerWide, c.ID); result != nil {
			fmt.Fprintf(out, "%s %s\n", result.Symbol, c.Title)
		}
	}
	table := false
	for _, op := range r.Operations {
		line := fmt.Sprintf("%-18s", op.ID)
		found := false
		for _, c := range columns {
			symbol := " "
			if result := r.Result(op.ID, c.ID); result != nil {
				symbol, found = result.Symbol, true
			}
			line += "   " + symbol
		}
		if !found {
			continue
		}
		if !table {
			if out.Len() > start {
				out.WriteString("\n")
			}
			fmt.Fprintf(out, "%-18s", "")
			for i := range columns {
				fmt.Fprintf(out, "%4d", i+1)
			}
			out.WriteString("\n")
		}
		table = true
		out.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	if table {
		out.WriteString("\n")
		for i, c := range columns {
			fmt.Fprintf(out, "%2d  %-16s %-8s %s\n", i+1, c.ID, c.Level, c.Title)
		}
	}
}

// WriteCases writes a list of cases as text. untested contains the reason for each operation without a case.
func WriteCases(w io.Writer, cases []runner.Description, untested map[string]string) error {
	var out strings.Builder
	for i, c := range cases {
		if i > 0 {
			out.WriteString("\n")
		}
		scope := ", for each operation"
		if c.Server {
			scope = ", once"
		} else if c.Operation != "" {
			scope = ""
		}
		fmt.Fprintf(&out, "%s (%s%s)\n", path.Join(c.Operation, c.ID), c.Level, scope)
		writeWrapped(&out, "  ", c.Title)
		writeWrapped(&out, "  ", citation(c))
	}
	for _, name := range slices.Sorted(maps.Keys(untested)) {
		out.WriteString("\n")
		writeWrapped(&out, "", name+" has no case: "+untested[name])
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// writeWrapped writes plain text in lines of at most lineWidth characters.
func writeWrapped(out *strings.Builder, indent, text string) {
	line := indent
	for _, word := range strings.Fields(Plain(text)) {
		if len([]rune(line))+1+len([]rune(word)) > lineWidth && line != indent {
			out.WriteString(line + "\n")
			line = indent
		}
		if line != indent {
			line += " "
		}
		line += word
	}
	out.WriteString(line + "\n")
}
