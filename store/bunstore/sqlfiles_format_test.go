package bunstore_test

import (
	"regexp"
	"slices"
	"strings"
)

// sqlWidth is the length above which formatSQL breaks a line.
const sqlWidth = 120

// sqlToken matches a literal, keyword or other SQL token, along with any leading whitespace.
var sqlToken = regexp.MustCompile(`\s*('[^']*'|DELETE FROM|DO UPDATE SET|KEY UPDATE|UNION ALL|BETWEEN \d+ AND|\w+|\S)`)

// sqlTokens is part of a statement. A token starts with a space if whitespace preceded it.
type sqlTokens []string

// formatSQL breaks long statements into indented lines. It changes only whitespace outside
// literals.
func formatSQL(text string) string {
	var tokens sqlTokens
	for _, match := range sqlToken.FindAllStringSubmatch(text, -1) {
		token := match[1]
		if match[0] != token {
			token = " " + token
		}
		tokens = append(tokens, token)
	}
	return layOutEach(tokens.splitAfter(";"), "")
}

func layOutEach(parts []sqlTokens, indent string) string {
	var lines []string
	for _, part := range parts {
		lines = append(lines, part.layOut(indent))
	}
	return strings.Join(lines, "\n")
}

// layOut breaks lines at the loosest-binding tokens until each line fits.
func (s sqlTokens) layOut(indent string) string {
	line := indent + s.String()
	if len(line) <= sqlWidth {
		return line
	}
	deeper := indent + "  "
	clauses := s.splitBefore("SELECT", "FROM", "WHERE", "VALUES", "SET", "ON", "DO UPDATE SET", "RETURNING", "ORDER", "LIMIT", "FOR",
		"UNION ALL", "WHEN", "THEN", "ELSE")
	if len(clauses) > 1 {
		return layOutEach(clauses, indent)
	}
	for i := range 3 {
		if s.is(i, "WITH", "DO UPDATE SET", "KEY UPDATE") || i == 0 && s.is(i, "SELECT", "SET", "WHERE", "RETURNING", "WHEN") {
			return layOutBlock(s[:i+1], s[i+1:], indent)
		}
	}
	if items := s.splitAfter(","); len(items) > 1 {
		return layOutList(items, indent)
	}
	if terms := s.splitBefore("AND", "OR"); len(terms) > 1 {
		return layOutEach(terms, indent)
	}
	start, end := s.longestGroup()
	if end <= start+1 {
		return line
	}
	return s[:start+1].layOut(indent) + "\n" + s[start+1:end].layOut(deeper) + "\n" + s[end:].layOut(indent)
}

func layOutBlock(head, body sqlTokens, indent string) string {
	return indent + head.String() + "\n" + body.layOut(indent+"  ")
}

// layOutList puts each expression on its own line, except that plain names and values share lines.
func layOutList(items []sqlTokens, indent string) string {
	var lines []string
	for len(items) > 0 {
		var plain []string
		for len(items) > 0 && len(items[0]) <= 2 {
			plain = append(plain, items[0].String())
			items = items[1:]
		}
		if len(plain) > 0 {
			lines = append(lines, fillLines(plain, indent))
			continue
		}
		lines = append(lines, items[0].layOut(indent))
		items = items[1:]
	}
	return strings.Join(lines, "\n")
}

// fillLines puts as many words as fit on each line, after prefix.
func fillLines(words []string, prefix string) string {
	lines := []string{prefix + words[0]}
	for _, word := range words[1:] {
		if last := &lines[len(lines)-1]; len(*last)+len(word) < sqlWidth {
			*last += " " + word
		} else {
			lines = append(lines, prefix+word)
		}
	}
	return strings.Join(lines, "\n")
}

func (s sqlTokens) String() string { return strings.TrimSpace(strings.Join(s, "")) }

func (s sqlTokens) is(i int, words ...string) bool {
	return i < len(s) && slices.Contains(words, strings.TrimSpace(s[i]))
}

// topLevel returns the indexes of the tokens that aren't inside parentheses or CASE ... END.
func (s sqlTokens) topLevel() (indexes []int) {
	depth := 0
	for i := range s {
		if s.is(i, ")", "END") {
			depth = max(depth-1, 0)
		}
		if depth == 0 {
			indexes = append(indexes, i)
		}
		if s.is(i, "(", "CASE") {
			depth++
		}
	}
	return indexes
}

// longestGroup returns the indexes of the two tokens that enclose the longest nested part.
func (s sqlTokens) longestGroup() (start, end int) {
	previous := 0
	for _, i := range s.topLevel() {
		if i-previous > end-start {
			start, end = previous, i
		}
		previous = i
	}
	return start, end
}

func (s sqlTokens) splitBefore(words ...string) []sqlTokens { return s.split(0, words) }
func (s sqlTokens) splitAfter(words ...string) []sqlTokens  { return s.split(1, words) }

func (s sqlTokens) split(offset int, words []string) (parts []sqlTokens) {
	start := 0
	for _, i := range s.topLevel() {
		if end := i + offset; s.is(i, words...) && start < end && end < len(s) {
			parts = append(parts, s[start:end])
			start = end
		}
	}
	return append(parts, s[start:])
}
