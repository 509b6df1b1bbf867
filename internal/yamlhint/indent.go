package yamlhint

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// row is the layout of a line that is neither blank nor a comment.
type row struct {
	index      int
	indent     int
	dashWidth  int  // width of the "- " before the content of a list item
	opensBlock bool // the value follows on the next lines
	itemIndent int  // indentation of the list item that the row continues, or -1
}

// margin stands in for the rows before and after the text.
var margin = row{itemIndent: -1}

var (
	dashes     = regexp.MustCompile(`^(?:- +)*`)
	blockStart = regexp.MustCompile(`:(?: +[|>][-+\d]*| +&\S+)?(?: +#.*| *)$`)
)

func readRows(lines []string) []row {
	var rows []row
	itemIndent := -1
	for i, line := range lines {
		content := strings.TrimLeft(line, " ")
		if content == "" || strings.HasPrefix(content, "#") {
			continue
		}
		r := row{
			index:      i,
			indent:     len(line) - len(content),
			dashWidth:  len(dashes.FindString(content)),
			opensBlock: blockStart.MatchString(content),
		}
		if r.indent <= itemIndent {
			itemIndent = -1
		}
		r.itemIndent = itemIndent
		if r.dashWidth > 0 {
			itemIndent = r.indent
		}
		rows = append(rows, r)
	}
	return rows
}

// outline is the layout of a document, assuming a particular indentation style.
type outline struct {
	rows     []row
	step     int // the indentation of a block relative to its key
	listStep int // the same for a list: step or 0
}

// unusualRows counts the rows that are not indented as expected.
func (o outline) unusualRows() (count int) {
	previous := margin
	for _, r := range o.rows {
		if !o.isUsual(previous, r) {
			count++
		}
		previous = r
	}
	return count
}

// isUsual reports whether a row is indented as expected after the previous one.
func (o outline) isUsual(previous, r row) bool {
	step := r.indent - previous.indent - previous.dashWidth
	isItem := r.dashWidth > 0
	followsItem := previous.dashWidth > 0
	switch {
	case previous.opensBlock && isItem:
		return step == o.listStep
	case previous.opensBlock:
		return step == o.step
	case isItem && step == 0: // an item among keys
		return false
	case followsItem && r.indent == previous.indent, r.indent == previous.itemIndent:
		return isItem || o.listStep == 0
	case followsItem && r.indent == previous.indent-o.listStep: // level with the list's key
		return !isItem
	}
	// Closing a block removes whole steps. Inside a list, the dashes add to that.
	isAligned := r.indent%o.step == 0 || step%o.step == 0
	return step <= 0 && isAligned
}

// fit returns how many of its two neighbors row i would agree with at the given indentation.
func (o outline) fit(i, indent int) int {
	moved := o.rows[i]
	moved.indent = indent
	previous, next := margin, margin
	if i > 0 {
		previous = o.rows[i-1]
	}
	if i+1 < len(o.rows) {
		next = o.rows[i+1]
	}

	fit := 0
	if o.isUsual(previous, moved) {
		fit++
	}
	if o.isUsual(moved, next) {
		fit++
	}
	return fit
}

// suspects returns the rows whose indentation can cause an error on line stop, nearest first: the
// last few rows, and the earlier entries of the blocks that contain them.
func (o outline) suspects(stop int) []int {
	const nearby = 3
	var suspects []int
	level := 0
	for i, r := range slices.Backward(o.rows) {
		if r.index > stop {
			continue
		}
		if len(suspects) < nearby || r.indent <= level {
			suspects = append(suspects, i)
			level = r.indent
		}
	}
	return suspects
}

// indentFixes returns fixes that move a line up to stop. Moving either of two lines often yields
// valid YAML, so the fixes that best restore the text's usual layout come first.
func indentFixes(lines []string, stop, limit int) []fix {
	var fixes []fix
	rows := readRows(lines)
	for _, step := range []int{2, 4, 3} {
		for _, listStep := range []int{step, 0} {
			fixes = append(fixes, outline{rows, step, listStep}.fixes(lines, stop)...)
		}
	}
	slices.SortStableFunc(fixes, func(a, b fix) int { return cmp.Compare(a.unusualRows, b.unusualRows) })
	return fixes[:min(len(fixes), limit)]
}

// fixes returns the moves after which a suspect row agrees better with its neighbors.
func (o outline) fixes(lines []string, stop int) []fix {
	const maxShift = 8
	var fixes []fix
	unusual := o.unusualRows()
	for _, i := range o.suspects(stop) {
		r := o.rows[i]
		for indent := r.indent + maxShift; indent >= max(0, r.indent-maxShift); indent-- {
			if gain := o.fit(i, indent) - o.fit(i, r.indent); gain > 0 {
				text := strings.Repeat(" ", indent) + lines[r.index][r.indent:]
				fixes = append(fixes, fix{r.index, text, "check the indentation of", unusual - gain})
			}
		}
	}
	return fixes
}
