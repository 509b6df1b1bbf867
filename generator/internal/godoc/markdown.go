// Package godoc turns the prose of a spec into Go comments.
//
// It doesn't use go/doc/comment, which would read Markdown's unindented lists, fenced code and
// tables as ordinary paragraphs, and which doesn't wrap the comments that it prints.
package godoc

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// kind is a kind of Markdown block.
type kind int

const (
	paragraph kind = iota
	heading
	bulletList
	numberedList
	code
)

// block is a Markdown block. Its lines have the indentation that gofmt gives them after the "//".
type block struct {
	kind  kind
	lines []string
}

var (
	headingLine = regexp.MustCompile(`^#{1,6} +(.+)`)
	listItem    = regexp.MustCompile(`^(?:[-*+•]|(\d{1,9})[.)]) +(.+)`)
	fence       = regexp.MustCompile("^(```+|~~~+)[^`]*$")
	tableRule   = regexp.MustCompile(`^[ :|-]*(?:-:? *\||\| *:?-)[ :|-]*$`)
)

// FromMarkdown returns text as a comment that ends in a newline, or "" if text is blank. No part of
// it is a directive or a deprecation notice. The lines can be of any length; see [Wrap].
func FromMarkdown(text string) string {
	var out strings.Builder
	previous := paragraph
	for r := newReader(text); r.skipBlankLines(); {
		b := r.readBlock()
		if out.Len() > 0 {
			out.WriteString("//\n")
		}
		if previous.isIndented() && b.kind.isIndented() && previous != b.kind {
			out.WriteString("// ---\n//\n") // otherwise godoc would merge the two blocks
		}
		for _, line := range b.lines {
			if b.kind != code {
				line = keepQuotes(line)
			}
			out.WriteString(strings.TrimRight("//"+escape(line), " \t") + "\n")
		}
		previous = b.kind
	}
	return out.String()
}

func (k kind) isIndented() bool { return k != paragraph && k != heading }

var doubledQuote = regexp.MustCompile("`+|\\B''\\B")

// keepQuotes respells double backticks and empty single-quoted strings, which gofmt would replace
// with curly quotes.
func keepQuotes(line string) string {
	return doubledQuote.ReplaceAllStringFunc(line, func(quote string) string {
		switch quote {
		case "``":
			return "`"
		case "''":
			return `""`
		}
		return quote
	})
}

// reader holds the lines that are yet to be read.
type reader struct{ lines []string }

var normalizeSpace = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\t", "    ").Replace

func newReader(text string) *reader {
	text = normalizeSpace(text)
	text = strings.Map(func(r rune) rune {
		if r != '\n' && (unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\ufeff') {
			return ' '
		}
		return r
	}, text)
	return &reader{strings.Split(text, "\n")}
}

// peek returns the trimmed text of the line i lines ahead, or "" past the end.
func (r *reader) peek(i int) string {
	if i >= len(r.lines) {
		return ""
	}
	return strings.TrimSpace(r.lines[i])
}

// next consumes a line and returns it with its indentation.
func (r *reader) next() string {
	line := r.lines[0]
	r.lines = r.lines[1:]
	return line
}

// skipBlankLines advances to the next line with text, and reports whether there is one.
func (r *reader) skipBlankLines() bool {
	for len(r.lines) > 0 && r.peek(0) == "" {
		r.next()
	}
	return len(r.lines) > 0
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// isIndentedCode reports whether a line is indented enough to be code, outside a list.
func isIndentedCode(line string) bool { return indentOf(line) >= 4 }

func (r *reader) atTable() bool {
	return strings.Contains(r.peek(0), "|") && tableRule.MatchString(r.peek(1))
}

// atProse reports whether the next line has text, and doesn't start a block other than a paragraph.
func (r *reader) atProse() bool {
	line := r.peek(0)
	return line != "" && !fence.MatchString(line) && !headingLine.MatchString(line) && !listItem.MatchString(line) && !r.atTable()
}

func (r *reader) readBlock() block {
	switch line := r.peek(0); {
	case fence.MatchString(line):
		return r.readFencedCode()
	case r.atTable():
		return r.readCode(func(line string) bool { return strings.Contains(line, "|") })
	case listItem.MatchString(line):
		return r.readList()
	case isIndentedCode(r.lines[0]):
		return r.readCode(func(line string) bool { return isIndentedCode(line) || strings.TrimSpace(line) == "" })
	case headingLine.MatchString(line):
		r.next()
		return block{heading, []string{" # " + headingLine.FindStringSubmatch(line)[1]}}
	}
	return r.readParagraph()
}

func (r *reader) readFencedCode() block {
	marker := fence.FindStringSubmatch(strings.TrimSpace(r.next()))[1]
	b := r.readCode(func(line string) bool { return !strings.HasPrefix(strings.TrimSpace(line), marker) })
	if len(r.lines) > 0 {
		r.next()
	}
	return b
}

// readCode reads lines for as long as they belong to a code block.
func (r *reader) readCode(belongs func(line string) bool) block {
	var lines []string
	indent := -1
	for len(r.lines) > 0 && belongs(r.lines[0]) {
		line := strings.TrimRight(r.next(), " ")
		if line != "" && (indent < 0 || indentOf(line) < indent) {
			indent = indentOf(line)
		}
		lines = append(lines, line)
	}
	for i, line := range lines {
		if line != "" {
			lines[i] = line[indent:]
		}
	}
	text := strings.Trim(strings.Join(lines, "\n"), "\n")
	if text == "" || listItem.MatchString(strings.TrimSpace(text)) { // gofmt would turn it into a list
		text = "```\n" + text + "\n```"
	}
	return block{code, strings.Split("\t"+strings.ReplaceAll(text, "\n", "\n\t"), "\n")}
}

// readList reads a list. Godoc has no nested lists, so a nested item becomes a line of the
// enclosing item, with an en dash for each level.
func (r *reader) readList() block {
	var b block
	var levels []int // the indentation of the current item and of those that enclose it
	for r.skipBlankLines() {
		indent := indentOf(r.lines[0])
		item := listItem.FindStringSubmatch(r.peek(0))
		if item == nil {
			if indent <= levels[0] || !r.atProse() {
				break
			}
			b.lines = append(b.lines, "     "+r.readItemText(r.peek(0)))
			continue
		}

		for len(levels) > 0 && indent < levels[len(levels)-1]+2 {
			levels = levels[:len(levels)-1]
		}
		itemKind, marker, number := bulletList, "   - ", ""
		if item[1] != "" {
			number = item[1] + ". "
			itemKind, marker = numberedList, "  "+number
		}
		switch {
		case len(levels) > 0:
			marker = "     " + strings.Repeat("–", len(levels)) + " " + number
		case b.lines == nil:
			b.kind = itemKind
		case b.kind != itemKind:
			return b
		}
		levels = append(levels, indent)
		b.lines = append(b.lines, marker+r.readItemText(item[2]))
	}
	return b
}

// readItemText consumes a line of a list, whose text is first, and joins it with the lines that
// continue it.
func (r *reader) readItemText(first string) string {
	parts := []string{first}
	for r.next(); r.atProse() && !r.atDefinition(definition.MatchString(first)); r.next() {
		parts = append(parts, r.peek(0))
	}
	return linkDefinition.ReplaceAllString(strings.Join(parts, " "), "$1: $2")
}

// linkDefinition matches the start of text that gofmt would move from a list item to the end of the
// comment.
var linkDefinition = regexp.MustCompile(`^\[(.*?)\]: +(\w+://)`)

func (r *reader) readParagraph() block {
	var text strings.Builder
	previous := strings.TrimSpace(r.next())
	text.WriteString(" " + previous)
	inDefinitions := false
	for r.atProse() {
		if strings.HasSuffix(previous, ":") && isIndentedCode(r.lines[0]) {
			break
		}
		inDefinitions = inDefinitions || definition.MatchString(previous)
		isDefinition := r.atDefinition(inDefinitions || strings.HasSuffix(previous, ":"))
		line := strings.TrimSpace(r.next())
		if isDefinition || keepsLineBreak(previous, line) {
			text.WriteString("\n")
		}
		text.WriteString(" " + line)
		previous = line
	}
	return block{paragraph, strings.Split(endSentence(text.String()), "\n")}
}

// keepsLineBreak reports whether the break between two lines of a paragraph looks deliberate,
// rather than the result of wrapping.
func keepsLineBreak(previous, line string) bool {
	const shortLine = 40
	first, _ := utf8.DecodeRuneInString(line)
	endsSentence := strings.ContainsAny(previous[len(previous)-1:], ".:!?")
	if unicode.IsLower(first) {
		return false
	}
	return endsSentence || len(previous) < shortLine
}

// atDefinition reports whether the next line continues or starts a series of definitions. A single
// match could be wrapped prose.
func (r *reader) atDefinition(inSeries bool) bool {
	return definition.MatchString(r.peek(0)) && (inSeries || definition.MatchString(r.peek(1)))
}

// definition matches a line that explains a value, as in "paused: waits for a signal",
// "ON HOLD - waits" or "0=off".
var definition = regexp.MustCompile(`^(\S+( \(\w+\))?|[^\p{Ll}*+-]\S*( \S+){1,3})(:\**| +[-–—=:][->]?) ` +
	`|^\w+ \w+ [-–—] |^\w+=\S|^[A-Z][A-Z\d_]+(- |[–—:\t]|  )`)

// unfinished matches text that ends in a word or a code span, rather than in punctuation, a URL, a
// regular expression or an unquoted identifier.
var unfinished = regexp.MustCompile(`(?:\s[^\s:/=_@\\[^]*[\p{Lu}\p{Ll}\p{Lt}\d][)'"]*|[^\x60]\x60)$`)

// endSentence adds the period that many descriptions lack. Without it, gofmt would turn a one-line
// paragraph into a heading. A period after an example would look like part of the value.
func endSentence(text string) string {
	if unfinished.MatchString(text) && !Example.MatchString(strings.TrimSpace(text)) {
		return text + "."
	}
	return text
}

// Example matches a paragraph that holds a schema's examples. Its groups are the label and the
// values.
var Example = regexp.MustCompile(`(?m)^(Examples?:) (.*)$`)
