package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
)

// screenRows is the height of the screen that brief output fits on. Its width is reportWidth.
const screenRows = 50

// WriteBrief is like [Diff.WriteText], but fits on one screen. It only counts compatible changes,
// except for new operations and fields, and lists a removed type without its members and constants.
// If that is still too long, it abridges the longest sections.
func (d Diff) WriteBrief(w io.Writer) error {
	breaking := d.breakingGoChanges()
	requests := section{title: requestsTitle}
	for _, c := range d.Requests {
		c.Operations = []string{firstFew(c.Operations, fewNames, ", ")}
		requests.add(c.String(), c.Place+" "+c.Effect)
	}
	code := section{title: breakingGoTitle}
	for _, c := range d.collapseRemovedTypes(d.Go[:breaking]) {
		code.add(goLines([]GoChange{c})[0], c.Symbol)
	}
	keys, rules := d.keyLines(), stringsOf(d.Rules)
	changes, operations := d.breakingSection(), d.operationSection()

	// What may break gets share times as many rows as the rest.
	const share = 3
	render := func(limit int) string {
		minor := limit / share
		var text strings.Builder
		text.WriteString(d.heading())
		for _, s := range []section{
			section{d.New.KeyHeader, keys, keys}.abridged(limit),
			section{"Rules", rules, rules}.abridged(minor),
			requests.abridged(limit),
			code.abridged(limit),
			changes.abridged(limit),
			operations.abridged(minor),
			section{"New fields", d.newFields, d.newFields}.abridged(minor),
		} {
			text.WriteString(s.String())
		}
		return text.String() + d.totals()
	}
	limit := sort.Search(share*screenRows, func(i int) bool { return rows(render(i+1)) > screenRows })
	_, err := io.WriteString(w, render(limit))
	return err
}

// breakingSection lists the spec changes that may break something, starting with those for clients
// and with the outermost places. A change that many operations share, such as spec-wide security,
// is listed once.
func (d Diff) breakingSection() section {
	var changes []Change
	positions := map[[3]string]int{}
	for _, c := range slices.Concat(d.operations, d.Changes) {
		if len(c.Breaks) == 0 {
			continue
		}
		field, isInOperation := strings.CutPrefix(c.Place, "operations."+strings.Join(c.Operations, ""))
		key := [3]string{field, c.Old, c.New}
		switch i, isListed := positions[key]; {
		case field == "" && strings.HasPrefix(c.Old, "{"): // d.operations has it with its route
		case isListed && isInOperation && field != "":
			changes[i].Place = "operations.*" + field
			changes[i].Operations = append(changes[i].Operations, c.Operations...)
		default:
			positions[key] = len(changes)
			c.Operations = slices.Clone(c.Operations)
			changes = append(changes, c)
		}
	}
	slices.SortStableFunc(changes, func(a, b Change) int {
		return cmp.Or(strings.Compare(a.Breaks[0], b.Breaks[0]), strings.Count(a.Place, ".")-strings.Count(b.Place, "."))
	})

	s := section{title: "Changes that may break clients or servers"}
	for _, c := range changes {
		c.Operations = []string{firstFew(c.Operations, fewNames, ", ")}
		s.add(c.shortened().describe(), c.Place)
	}
	return s
}

// operationSection lists the new operations and their fields in API.
func (d Diff) operationSection() section {
	isOutsideAPI := func(c GoChange) bool { return !strings.HasPrefix(c.Symbol, "API.") }
	s := section{title: "Operations", lines: goLines(slices.DeleteFunc(slices.Clone(d.Go[d.breakingGoChanges():]), isOutsideAPI))}
	for _, c := range d.operations {
		if c.Old == "" {
			s.add(c.describe(), "added "+strings.TrimPrefix(c.Place, "operations."))
		}
	}
	return s
}

func (s *section) add(line, summary string) {
	s.lines = append(s.lines, line)
	s.summaries = append(s.summaries, shorten(summary))
}

// abridged returns s if it fits in limit rows, and otherwise as many of its summaries as do.
func (s section) abridged(limit int) section {
	if len(s.lines) <= limit && rows(strings.Join(s.lines, "\n")) <= limit {
		return s
	}
	summaries := slices.Compact(slices.Clone(s.summaries))
	wrap := func(n int) string {
		var text strings.Builder
		writeWrapped(&text, "    ", firstFew(summaries, n, "; "))
		return strings.TrimSuffix(text.String(), "\n")
	}
	n := sort.Search(min(len(summaries), limit*reportWidth), func(i int) bool { return rows(wrap(i+1)) > limit })
	return section{title: s.title + " (abridged)", lines: []string{wrap(n)}}
}

// rows returns the height of text on a screen that wraps long lines.
func rows(text string) (n int) {
	for line := range strings.Lines(text) {
		n += 1 + max(len([]rune(strings.TrimSuffix(line, "\n")))-1, 0)/reportWidth
	}
	return n
}

// fewNames is how many names a line lists before it counts the rest.
const fewNames = 5

// firstFew joins up to limit names, and counts the rest.
func firstFew(names []string, limit int, separator string) string {
	if len(names) <= limit {
		return strings.Join(names, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], separator), len(names)-limit)
}
