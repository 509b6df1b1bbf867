package render

import (
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

var (
	// GitHub Actions treats a line starting with "::" as a command, and any word can start a line
	// after wrapping.
	lineCommand = regexp.MustCompile(`(^| )::`)
	// GitHub Actions and Azure Pipelines execute "##[name]" and "##vso[name]" anywhere in a line.
	inlineCommand = regexp.MustCompile(`##(\w*)\[`)
)

// Plain returns text as a single line that neither a terminal nor a CI system will interpret as a
// command. Unprintable characters are written as Go escapes, such as \x1b.
func Plain(text string) string {
	var out strings.Builder
	for _, r := range text {
		switch {
		case unicode.IsSpace(r):
			out.WriteByte(' ')
		case unicode.IsPrint(r):
			out.WriteRune(r)
		default:
			out.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	line := out.String()
	if strings.Contains(line, "::") { // much faster than the regexp
		line = lineCommand.ReplaceAllString(line, `$1\::`)
	}
	if strings.Contains(line, "##") {
		line = inlineCommand.ReplaceAllString(line, `##$1\[`)
	}
	return line
}

// PlainLines applies Plain to each line of text.
func PlainLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = Plain(line)
	}
	return strings.Join(lines, "\n")
}

// codeSpan formats text as a Markdown code span. Backslash escapes wouldn't be enough, because
// GitHub also autolinks URLs, email addresses and @mentions.
func codeSpan(text string) string {
	return "` " + strings.ReplaceAll(Plain(text), "`", "'") + " `"
}

// WriteJSON writes value as indented JSON, with extra escapes that make the output safe for
// terminals and CI logs without changing the decoded strings.
func WriteJSON(w io.Writer, value any) error {
	var text, out strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(value); err != nil {
		return err
	}
	for _, r := range inlineCommand.ReplaceAllString(text.String(), `##$1\u005b`) {
		if r == '\n' || unicode.IsPrint(r) {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}
