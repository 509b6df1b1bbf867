package generator

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"sort"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/internal/errorlist"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// readYAML decodes a file with [DecodeSettings].
func readYAML(path string, into any) error {
	text, err := textfile.Read(path)
	if err != nil {
		return err
	}
	if err := DecodeSettings(text, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// maxEntries leaves room for a summary of every operation and schema in the largest specs.
const maxEntries = 200_000

// DecodeSettings decodes YAML into the struct or map that into points to. The error has one line
// per unknown key or mistyped value.
func DecodeSettings(text string, into any) error {
	if err := textfile.CheckEntries(text, maxEntries); err != nil {
		return err
	}
	root, syntax := document.DecodeYAML([]byte(strings.ToValidUTF8(text, document.Unreadable)))
	if syntax != nil {
		return fmt.Errorf("line %d: %s", syntax.Line, syntax.Problem)
	}
	if root == nil {
		return nil
	}
	if err := checkNode(root); err != nil {
		return err
	}
	// Templating tools tend to quote booleans. Unquoted, they still decode into strings.
	for _, n := range root.Content {
		if strings.EqualFold(n.Value, "true") || strings.EqualFold(n.Value, "false") {
			n.Tag, n.Style = "", 0
		}
	}
	err := root.Load(into, yaml.WithV3Defaults(), yaml.WithKnownFields(), yaml.WithUniqueKeys(false))
	if list, ok := errors.AsType[*yaml.LoadErrors](err); ok {
		var problems []error
		for _, e := range list.Errors {
			problems = append(problems, fmt.Errorf("line %d: %s%s", e.Mark.Line, enclosingKey(root, e.Mark), withoutGoTypes(e.Message)))
		}
		problems[0] = fmt.Errorf("%w%s", problems[0], textfile.YAMLHint([]byte(text), list.Errors[0].Mark.Line, ""))
		return errorlist.Join(problems...)
	}
	return err
}

var (
	unknownKey = regexp.MustCompile(`^field (.*) not found in type .*`)
	wrongType  = regexp.MustCompile(`(?s)^cannot construct .* into (\[\]|)(\S+)$`)
	expected   = map[string]string{
		"[]": "a list such as [a, b]", "bool": "true or false", "string": "text", "generator.DocComments": "text",
	}
)

// withoutGoTypes rewords the library's message about a key or value.
func withoutGoTypes(message string) string {
	if match := wrongType.FindStringSubmatch(message); match != nil {
		return "expected " + cmp.Or(expected[match[1]], expected[match[2]], "a mapping of keys to values")
	}
	return unknownKey.ReplaceAllString(message, "unknown key $1")
}

// enclosingKey returns "key: " for the top-level key whose value contains a position, or "".
func enclosingKey(root *yaml.Node, at yaml.Mark) string {
	nodes := root.Content
	next := sort.Search(len(nodes), func(i int) bool { return cmp.Or(nodes[i].Line-at.Line, nodes[i].Column-at.Column) > 0 })
	if root.Kind != yaml.MappingNode || next == 0 || next%2 == 1 {
		return ""
	}
	return nodes[next-2].Value + ": "
}

// checkNode rejects invalid UTF-8 and duplicate keys in n. The library's check for those keys takes
// quadratic time.
func checkNode(n *yaml.Node) error {
	if strings.Contains(n.Value, document.Unreadable) {
		return fmt.Errorf("line %d: the text is not valid UTF-8", n.Line)
	}
	lines := map[string]int{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			if first, isDuplicate := lines[child.Value]; isDuplicate {
				return fmt.Errorf("line %d: mapping key %q already defined at line %d", child.Line, child.Value, first)
			}
			lines[child.Value] = child.Line
		}
		if err := checkNode(child); err != nil {
			return err
		}
	}
	return nil
}
