package render

import (
	"bytes"
	"embed"
	"html/template"
	"io"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

//go:embed page
var pageFiles embed.FS

var page = template.Must(template.ParseFS(pageFiles, "page/*.tmpl"))

// WriteHTML writes the report as a single HTML page without external files.
func (r *Report) WriteHTML(w io.Writer) error { return writePage(w, "report", r) }

func writePage(w io.Writer, name string, data any) error {
	var out bytes.Buffer // buffer, so that an error leaves no partial page
	if err := page.ExecuteTemplate(&out, name, data); err != nil {
		return err
	}
	_, err := io.WriteString(w, PlainLines(out.String())) // the page can go to standard output
	return err
}

// Class returns the result's CSS class. Each class corresponds to a count in Summary.
func (r Result) Class() string {
	switch {
	case r.Known:
		return "known"
	case r.FailsRun:
		return "fail"
	case r.Status == runner.Fail:
		return "quality"
	case r.Status == runner.Pass, r.Status == runner.Inconclusive:
		return string(r.Status)
	}
	return "skipped"
}

var symbols = map[string]string{"pass": "✓", "fail": "✗", "known": "k", "quality": "!", "inconclusive": "?", "skipped": "-"}

// Symbol returns the character for the result in a table.
func (r Result) Symbol() string { return symbols[r.Class()] }
