package godoc

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	width    = 100
	tabWidth = 4
)

var (
	// proseLine matches a comment line outside code blocks. Its groups are the text up to the "//",
	// the indentation with any list marker, and the prose.
	proseLine = regexp.MustCompile(`^(\t*//)( {2,}(?:- |\d+\. )?| )(.*)`)
	// word matches the text up to the next possible line break. Chinese and Japanese have no spaces,
	// so they break after punctuation.
	word = regexp.MustCompile(`.+?(?: +|[。，、；] *|$)`)
	// blockMarker matches a word that would start a list item or a heading.
	blockMarker = regexp.MustCompile(`^(?:[-*+•–#]|\d+[.)]) `)
	// method matches a word that belongs with the path after it.
	method = regexp.MustCompile(`^(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS|TRACE|QUERY) $`)
)

// Wrap breaks the comment lines in formatted Go source that are longer than 100 columns. It leaves
// code blocks, headings, routes and words, including URLs, in one piece.
func Wrap(source string) string {
	var out strings.Builder
	for line := range strings.Lines(source) {
		if columns(line) <= width {
			out.WriteString(line)
		} else {
			out.WriteString(wrapLine(line))
		}
	}
	return out.String()
}

func wrapLine(line string) string {
	match := proseLine.FindStringSubmatch(line)
	if match == nil || strings.HasPrefix(match[2]+match[3], " # ") {
		return line
	}
	continuation := match[1] + " "
	if match[2] != " " { // in a list
		continuation += "    "
	}
	var out strings.Builder
	current := match[1] + match[2]
	for i, phrase := range phrases(match[3]) {
		if i > 0 && columns(current+phrase) > width {
			out.WriteString(strings.TrimRight(current, " ") + "\n")
			current = continuation
		}
		current += phrase
	}
	return out.String() + current + "\n"
}

// phrases splits text wherever a line may start, which is not at a word that would mean something
// else there. Each phrase includes its trailing spaces.
func phrases(text string) []string {
	var list []string
	start := 0
	previous := ""
	for _, at := range word.FindAllStringIndex(text, -1) {
		next := text[at[0]:at[1]]
		isRoute := strings.HasPrefix(next, "/") && method.MatchString(previous)
		isLinkTarget := strings.HasSuffix(previous, "]: ")
		changesMeaning := blockMarker.MatchString(next) || directive.MatchString(text[at[0]:])
		if at[0] > 0 && !isRoute && !isLinkTarget && !changesMeaning {
			list = append(list, text[start:at[0]])
			start = at[0]
		}
		previous = next
	}
	return append(list, text[start:])
}

// columns returns the width of a line, without its trailing space.
func columns(line string) int {
	line = strings.TrimRight(line, " \n")
	return utf8.RuneCountInString(line) + strings.Count(line, "\t")*(tabWidth-1)
}
