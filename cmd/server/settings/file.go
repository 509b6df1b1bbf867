package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/internal/yamlhint"
)

// readFile returns the settings in a YAML file. It resolves relative paths from the folder of
// the file.
func readFile(path string) (sourceTexts, error) {
	if path == "" {
		return nil, nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("configuration file: %w", err)
	}
	var root map[string]any
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	if err := decoder.Decode(&root); err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("configuration file %s: %s%s", path, describeYAMLError(err), yamlhint.For(string(content)))
	}
	if err := decoder.Decode(new(any)); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("configuration file %s: more than one document", path)
	}
	f := fileReader{path: path, texts: sourceTexts{}}
	f.addMapping("", root)
	return f.texts, errors.Join(f.problems...)
}

// quotedValue matches a value that an error of the YAML library quotes. The value may be a
// secret: YAML reads a password that begins with * as the name of an anchor.
var quotedValue = regexp.MustCompile(`(?s)(unknown anchor|cannot decode \S+) (?:'.*'|` + "`.*`" + `)`)

// describeYAMLError returns the message of a YAML error without the values that it quotes.
func describeYAMLError(err error) string {
	var types *yaml.TypeError
	if errors.As(err, &types) && !strings.Contains(err.Error(), "already defined") {
		return "it must be a mapping of keys to values"
	}
	text := quotedValue.ReplaceAllString(strings.TrimPrefix(err.Error(), "yaml: "), "$1")
	return strings.Join(strings.Fields(text), " ")
}

// fileReader converts nested YAML mappings to keys such as "log.level".
type fileReader struct {
	path     string
	texts    sourceTexts
	problems []error
}

func (f *fileReader) addProblem(format string, args ...any) {
	f.problems = append(f.problems, fmt.Errorf("configuration file %s: %w", f.path, fmt.Errorf(format, args...)))
}

// addMapping adds the settings of a mapping. prefix is the start of their keys, such as "log.".
func (f *fileReader) addMapping(prefix string, m map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(m)) { // sorted, for a stable order of errors
		f.add(prefix+name, m[name])
	}
}

// add adds a key with its content, which is a value or the mapping of a section.
func (f *fileReader) add(name string, content any) {
	key, known := findKey(func(k Key) bool { return k.Name == name })
	_, isSection := findKey(func(k Key) bool { return strings.HasPrefix(k.Name, name+".") })
	section, isMapping := content.(map[string]any)
	switch {
	case isSection && (isMapping || content == nil):
		f.addMapping(name+".", section)
	case !known:
		f.addProblem("unknown key %s", name)
	case content != nil:
		f.set(key, content)
	}
}

// set stores the value of a known key.
func (f *fileReader) set(key Key, content any) {
	if _, duplicate := f.texts[key.Name]; duplicate {
		f.addProblem("duplicate key %s", key.Name)
		return
	}
	text, ok := scalarText(content)
	switch key.value.(type) {
	case listValue:
		if items, isList := content.([]any); isList {
			text, ok = joinItems(items)
		}
	case mapValue:
		if text, ok = propertiesText(content); !ok {
			f.addProblem("%s must be a list of name=value, or have a text for each name, such as s3.region: eu-central-1; put numbers in quotes", key.Name)
			return
		}
	}
	if !ok {
		f.addProblem("%s must be a single value (%s), not a list or a section", key.Name, key.ValueFormat())
		return
	}
	f.texts[key.Name] = sourceText{resolvePath(key.ValueFormat(), text, filepath.Dir(f.path)), f.path}
}

// joinItems joins the values of a list with commas. ok is false if an item is not a scalar.
func joinItems(items []any) (text string, ok bool) {
	names := make([]string, len(items))
	for i, item := range items {
		if names[i], ok = scalarText(item); !ok {
			return "", false
		}
	}
	return strings.Join(names, ","), true
}

// scalarText returns the text of a YAML value. ok is false for mappings and lists.
func scalarText(content any) (text string, ok bool) {
	switch content := content.(type) {
	case string:
		return content, true
	case bool, int, int64, uint64, float64:
		return fmt.Sprint(content), true
	}
	return "", false
}
