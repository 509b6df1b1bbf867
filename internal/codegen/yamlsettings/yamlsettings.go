// Package yamlsettings decodes the generator's settings, with errors that name the setting and the
// expected YAML rather than Go types.
package yamlsettings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/internal/codegen/errorlist"
	"github.com/onceberg/onceberg/internal/textfile"
	"github.com/onceberg/onceberg/internal/yamlhint"
)

// maxEntries leaves room for a summary of every operation and schema in the largest specs.
const maxEntries = 200_000

// Decode decodes YAML into the struct or map that into points to. It accepts quoted numbers and
// booleans, which templating tools tend to produce. The error has one line per unknown key or
// mistyped value.
func Decode(text string, into any) error {
	if err := textfile.CheckEntries(text, maxEntries); err != nil {
		return err
	}
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for isFirst := true; ; {
		var root yaml.Node
		switch err := decoder.Decode(&root); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			line, problem := yamlhint.Locate(text, err)
			return fmt.Errorf("line %d: invalid YAML: %s", line, problem)
		case root.Content[0].ShortTag() == "!!null": // a file may end with "---"
			continue
		case !isFirst:
			return fmt.Errorf(`line %d: the file contains more than one YAML document; remove the "---"`, root.Line)
		}
		if err := decodeNode(&root, into); err != nil {
			return fmt.Errorf("%w%s", err, yamlhint.For(text))
		}
		isFirst = false
	}
}

func decodeNode(root *yaml.Node, into any) (err error) {
	// Decoding rejects the alias cycles that check would follow. Otherwise check goes first,
	// because the decoder needs quadratic time for the large mappings of a data file.
	if hasAlias(root) {
		err = root.Decode(new(any))
	}
	if err == nil {
		err = check(root.Content[0], reflect.TypeOf(into).Elem(), "")
	}
	if err == nil {
		err = root.Decode(into)
	}
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		return errors.New(strings.Join(wrong.Errors, "\n"))
	}
	return err
}

func hasAlias(n *yaml.Node) bool {
	return n.Kind == yaml.AliasNode || slices.ContainsFunc(n.Content, hasAlias)
}

// forms describes the YAML for each kind of Go value.
var forms = map[reflect.Kind]string{
	reflect.Bool:   "true or false",
	reflect.Int:    "an integer",
	reflect.String: "a string",
	reflect.Slice:  "a list such as [a, b]",
	reflect.Map:    `a mapping with entries such as "key: value"`,
	reflect.Struct: `a mapping with entries such as "key: value"`,
}

// check validates a setting's value against its Go type, and unquotes scalars that need it.
func check(n *yaml.Node, t reflect.Type, setting string) error {
	if n.Kind == yaml.AliasNode {
		*n = *n.Alias
	}
	hasKeys := t.Kind() == reflect.Struct || t.Kind() == reflect.Map
	switch {
	case n.Kind == yaml.MappingNode && hasKeys:
		return checkMapping(n, t, setting)
	case n.Kind == yaml.SequenceNode && t.Kind() == reflect.Slice:
		return checkEach(n.Content, t.Elem(), "each entry of "+setting)
	case n.Kind == yaml.ScalarNode && fits(n, t):
		return nil
	case n.Kind == yaml.ScalarNode:
		plain := yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(n.Value)}
		if plain.ShortTag() != "!!null" && fits(&plain, t) {
			*n = plain
			return nil
		}
	}
	found := map[yaml.Kind]string{yaml.MappingNode: "a mapping", yaml.SequenceNode: "a list", yaml.ScalarNode: fmt.Sprintf("%.40q", n.Value)}
	return fmt.Errorf("line %d: %s must be %s, not %s", n.Line, cmp.Or(setting, "the document"), forms[t.Kind()], found[n.Kind])
}

// fits reports whether t can hold the scalar n. The decoder alone would silently truncate a
// fraction.
func fits(n *yaml.Node, t reflect.Type) bool {
	value := reflect.New(t)
	if n.Decode(value.Interface()) != nil {
		return false
	}
	var number float64
	if t.Kind() == reflect.Int && n.Decode(&number) == nil {
		return number == float64(value.Elem().Int())
	}
	return true
}

func checkEach(nodes []*yaml.Node, t reflect.Type, setting string) error {
	var problems []error
	for _, n := range nodes {
		problems = append(problems, check(n, t, setting))
	}
	return errorlist.Join(problems...)
}

func checkMapping(n *yaml.Node, t reflect.Type, setting string) error {
	var problems []error
	for pair := range slices.Chunk(n.Content, 2) {
		problems = append(problems, checkEntry(pair[0], pair[1], t, setting))
	}
	return errorlist.Join(problems...)
}

// checkEntry validates one entry of a mapping that decodes into a struct or map.
func checkEntry(key, value *yaml.Node, t reflect.Type, parent string) error {
	key = cmp.Or(key.Alias, key)
	setting := strings.TrimPrefix(parent+"."+key.Value, ".")
	isMerge := key.ShortTag() == "!!merge"
	switch {
	case isMerge && value.Kind == yaml.SequenceNode:
		return checkEach(value.Content, t, parent)
	case isMerge:
		return check(value, t, parent)
	case t.Kind() == reflect.Map:
		return check(value, t.Elem(), setting)
	}

	var valid []string
	for field := range t.Fields() {
		name := cmp.Or(field.Tag.Get("yaml"), strings.ToLower(field.Name))
		if name == key.Value {
			return check(value, field.Type, setting)
		}
		valid = append(valid, name)
	}
	return fmt.Errorf("line %d: field %s not found; the valid keys are %s", key.Line, key.Value, strings.Join(valid, ", "))
}
