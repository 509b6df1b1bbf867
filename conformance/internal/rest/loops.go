package rest

import (
	"fmt"
	"regexp"
	"strings"
)

// minLoopLength is the number of similar commands that are worth a loop.
const minLoopLength = 20

var identifier = regexp.MustCompile(`\w+`)

// loopOverNames replaces each long run of commands that differ only in one name, such as those
// that fill a list, with a loop over the names.
func loopOverNames(commands []string) (shorter []string) {
	for len(commands) >= minLoopLength {
		before, after := splitAtDifference(commands[0], commands[1])
		names := namesBetween(commands, before, after)
		request, status, hasStatus := strings.Cut(after, " # ")
		isQuoted := strings.Count(before, "'")%2 == 1 && !strings.Contains(before, `\'`)
		if len(names) < minLoopLength || !hasStatus || !isQuoted || strings.HasSuffix(request, "&") {
			shorter, commands = append(shorter, commands[0]), commands[1:]
			continue
		}
		loop := fmt.Sprintf(`for name in %s; do %s'"$name"'%s >/dev/null; done # %s`, strings.Join(names, " "), before, request, status)
		shorter, commands = append(shorter, loop), commands[len(names):]
	}
	return append(shorter, commands...)
}

// splitAtDifference returns the parts of a around its first identifier that b doesn't share.
func splitAtDifference(a, b string) (before, after string) {
	for _, at := range identifier.FindAllStringIndex(a, -1) {
		if !strings.HasPrefix(b, a[:min(at[1]+1, len(a))]) {
			return a[:at[0]], a[at[1]:]
		}
	}
	return a, ""
}

// namesBetween returns the names in the leading commands that consist of before, a name and after.
func namesBetween(commands []string, before, after string) (names []string) {
	for _, command := range commands {
		rest, hasPrefix := strings.CutPrefix(command, before)
		name, hasSuffix := strings.CutSuffix(rest, after)
		if !hasPrefix || !hasSuffix || name == "" || identifier.FindString(name) != name {
			break
		}
		names = append(names, name)
	}
	return names
}
