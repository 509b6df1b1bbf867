package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// WriteText writes the comparison for a terminal, one line per change.
func (d Diff) WriteText(w io.Writer) error {
	breaking := d.breakingGoChanges()
	var text strings.Builder
	for _, s := range []section{
		{title: d.New.KeyHeader, lines: d.keyLines()},
		{title: "Rules", lines: stringsOf(d.Rules)},
		{title: requestsTitle, lines: stringsOf(d.Requests)},
		{title: breakingGoTitle, lines: goLines(d.Go[:breaking])},
		{title: "Other Go changes", lines: goLines(d.Go[breaking:])},
	} {
		text.WriteString(s.String())
	}
	if text.Len() > 0 && len(d.Changes) > 0 {
		text.WriteString("Spec changes:\n")
	}
	for _, c := range d.Changes {
		text.WriteString(c.shortened().describe() + "\n")
	}
	_, err := io.WriteString(w, d.heading()+text.String()+d.totals())
	return err
}

const (
	requestsTitle   = "Requests that may now be rejected or reach another function"
	breakingGoTitle = "Go changes that may break your code"
)

// section is a titled part of the text output.
type section struct {
	title     string
	lines     []string
	summaries []string // replace the lines if brief output has no room for them
}

// String returns the section's text, or "" if it has no lines.
func (s section) String() string {
	if len(s.lines) == 0 {
		return ""
	}
	return s.title + ":\n" + strings.Join(s.lines, "\n") + "\n\n"
}

func stringsOf[T fmt.Stringer](values []T) (lines []string) {
	for _, value := range values {
		lines = append(lines, value.String())
	}
	return lines
}

func (d Diff) heading() string { return fmt.Sprintf("old  %s\nnew  %s\n\n", d.Old, d.New) }

func (d Diff) totals() (text string) {
	if len(d.Requests) > 0 {
		text += count(len(d.Requests), "change affects", "changes affect") + " requests that used to be accepted\n"
	}
	if len(d.Go) > 0 {
		text += fmt.Sprintf("%s, %d may break your code\n",
			count(len(d.Go), "Go symbol differs", "Go symbols differ"), d.breakingGoChanges())
	}
	breaking := slices.DeleteFunc(slices.Clone(d.Changes), func(c Change) bool { return len(c.Breaks) == 0 })
	return text + fmt.Sprintf("%s, %d may break clients or servers\n", count(len(d.Changes), "difference", "differences"), len(breaking))
}

func (c Change) shortened() Change {
	c.Old = shorten(c.Old)
	c.New = shorten(c.New)
	return c
}

func (c Change) describe() string {
	line := fmt.Sprintf("changed  %s: %s -> %s", c.Place, c.Old, c.New)
	if c.Old == "" {
		line = fmt.Sprintf("added    %s: %s", c.Place, c.New)
	} else if c.New == "" {
		line = fmt.Sprintf("removed  %s: %s", c.Place, c.Old)
	}
	if len(c.Breaks) > 0 {
		line += fmt.Sprintf("\n         may break %s: %s", strings.Join(c.Breaks, " and "), strings.Join(c.Operations, ", "))
	}
	return line
}

// shorten truncates long text.
func shorten(text string) string {
	const limit = 120
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit]) + "..."
	}
	return text
}
