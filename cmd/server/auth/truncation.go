package auth

import (
	"errors"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/internal/textfile"
)

// The beginning of a file can give more access than the whole file: the principal "admin-reports" becomes "admin", and a rule
// without its last line "name" applies to all tables. Only the last entry can be affected. The other entries take effect, so
// a revocation does not wait.
//
// So if a file was changed in place, or has come back after it was missing, the server checks whether the file's last entry is
// complete. An entry is one token, client, key or rule. If the last entry is new, the server treats it as incomplete in two
// cases:
//
//   - The entry has no line break at its end.
//   - The entry is a rule, and equals the first lines of a rule in an earlier version of the file. If that earlier rule is no
//     longer in the file, the writer may have edited its actions. So the server then compares the two rules without that field.
//
// This check cannot recognise a new rule that is cut exactly at the end of a line. It also does not cover a half-written file
// that is renamed into place, or that exists when the server starts.

// splitLines returns the lines of a file. The last one is empty if the file ends with a line break.
func splitLines(content []byte) []string {
	text, err := textfile.Decode(content)
	if err != nil { // a signing key may consist of random bytes
		text = string(content)
	}
	return strings.Split(text, "\n")
}

// dropTruncatedLine removes a last line that is new and has no line break.
func dropTruncatedLine(previous, content []byte) (rest []byte, truncated bool) {
	lines := splitLines(content)
	last := strings.TrimSpace(lines[len(lines)-1])
	isLast := func(line string) bool { return strings.TrimSpace(line) == last }
	if last == "" || strings.HasPrefix(last, "#") || slices.ContainsFunc(splitLines(previous), isLast) {
		return content, false
	}
	return []byte(strings.Join(lines[:len(lines)-1], "\n")), true
}

// ruleHistory has the rules in earlier versions of a file, by their text. The previous version is not enough: it may be the
// first half of the file that a slow program still writes.
type ruleHistory map[string]ruleScalars

// ruleScalars has the keys and values of a rule, in the order of the file.
type ruleScalars struct{ all, withoutActions []string }

func scalarsOfRule(rule *yaml.Node) ruleScalars {
	scalars := ruleScalars{all: scalarsOf(rule)}
	for field := range slices.Chunk(rule.Content, 2) {
		if field[0].Value != "actions" {
			scalars.withoutActions = append(scalars.withoutActions, scalarsOf(&yaml.Node{Content: field})...)
		}
	}
	return scalars
}

func (r ruleScalars) text() string { return strings.Join(r.all, "\n") }

// dropTruncatedRule removes a last rule that is new, if it has no line break or is the beginning of an earlier rule. A closing
// brace or the line "# end" shows that the rule is complete. Both files are valid.
func (history ruleHistory) dropTruncatedRule(previous, content []byte) (rest []byte, truncated bool) {
	var before, after struct{ Rules []yaml.Node }
	if errors.Join(yaml.Unmarshal(previous, &before), yaml.Unmarshal(content, &after)) != nil || len(after.Rules) == 0 {
		return content, false
	}
	lines, last := splitLines(content), &after.Rules[len(after.Rules)-1]
	scalars := scalarsOfRule(last)
	isComplete := last.Style&yaml.FlowStyle != 0 || strings.HasSuffix(strings.TrimSpace(strings.Join(lines, "\n")), "# end")
	for i := range before.Rules {
		known := scalarsOfRule(&before.Rules[i])
		isComplete = isComplete || slices.Equal(known.all, scalars.all)
		history[known.text()] = known
	}
	if isComplete || lines[len(lines)-1] == "" && !history.extends(scalars, after.Rules) {
		return content, false
	}
	after.Rules = after.Rules[:len(after.Rules)-1]
	rest, _ = yaml.Marshal(after) // after an error, the text is empty, and ParseRules refuses it
	return rest, true
}

// extends reports whether a rule is the beginning of an earlier rule. If the current rules lack the earlier rule, the
// writer may have changed its actions, so they may differ.
func (history ruleHistory) extends(rule ruleScalars, current []yaml.Node) bool {
	remains := map[string]bool{}
	for i := range current {
		remains[scalarsOfRule(&current[i]).text()] = true
	}
	for text, known := range history {
		if isProperPrefix(rule.all, known.all) || !remains[text] && isProperPrefix(rule.withoutActions, known.withoutActions) {
			return true
		}
	}
	return false
}

func isProperPrefix(prefix, whole []string) bool {
	return len(prefix) < len(whole) && slices.Equal(prefix, whole[:len(prefix)])
}

// scalarsOf returns all keys and values in a node, in the order of the file.
func scalarsOf(n *yaml.Node) (texts []string) {
	if len(n.Content) == 0 {
		return []string{n.Value}
	}
	for _, child := range n.Content {
		texts = append(texts, scalarsOf(child)...)
	}
	return texts
}
