package main

import (
	"slices"
	"strings"
)

// commentedLine is a line of a new baseline, with the user's comments from the old one.
type commentedLine struct {
	above  string // whole lines
	text   string
	beside string
}

// keepComments adds the comments of the old baseline file to the new one. A comment above or beside
// an entry follows its case, or goes to the end if that case is gone. One that a blank line sets
// apart from the first entry stays at the top.
func keepComments(old, text string) string {
	var header strings.Builder
	var lines []commentedLine
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			header.WriteString(line)
		} else {
			lines = append(lines, commentedLine{text: strings.TrimSpace(line)})
		}
	}

	var introduction, pending, orphans string
	isAtTop := true
	for line := range strings.Lines(old) {
		line = strings.TrimSpace(line)
		entry, _, _ := strings.Cut(line, "#")
		comment := line[len(entry):]
		switch {
		case line == "" && isAtTop && pending != "":
			introduction += pending + "\n"
			pending = ""
		case line == "" || slices.Contains(strings.Split(header.String(), "\n"), line):
		case entry == "":
			pending += comment + "\n"
		default:
			isAtTop = false
			if i := findEntry(lines, strings.Fields(entry)); i >= 0 {
				lines[i].above += pending
				lines[i].beside = strings.TrimSpace(lines[i].beside + " " + comment)
			} else if comment != "" {
				orphans += pending + comment + "\n"
			} else {
				orphans += pending
			}
			pending = ""
		}
	}

	var out strings.Builder
	out.WriteString(header.String() + introduction)
	for _, line := range lines {
		out.WriteString(line.above + strings.TrimSpace(line.text+" "+line.beside) + "\n")
	}
	return out.String() + orphans + pending
}

// findEntry returns the index of the line with an entry's words or, failing that, of the first line
// for its case. It returns -1 if there is none.
func findEntry(lines []commentedLine, words []string) int {
	isSame := func(line commentedLine) bool { return line.text == strings.Join(words, " ") }
	if i := slices.IndexFunc(lines, isSame); i >= 0 || len(words) < 2 {
		return i
	}
	return slices.IndexFunc(lines, func(line commentedLine) bool { return strings.Fields(line.text)[1] == words[1] })
}
