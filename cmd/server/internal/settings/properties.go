package settings

import (
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	iceio "github.com/apache/iceberg-go/io"
	"go.yaml.in/yaml/v4"
)

// mapValue accepts comma-separated name=value pairs or a JSON object of strings. The values may be
// secrets.
type mapValue struct{ to *map[string]string }

func (v mapValue) describeFormat() string { return "name=value" }

func (v mapValue) String() string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(*v.to)) {
		pairs = append(pairs, name+"="+mask)
	}
	return strings.Join(pairs, ",")
}

func (v mapValue) set(s string) error {
	*v.to = map[string]string{}
	if strings.TrimSpace(s) == "" {
		return nil
	}
	if strings.HasPrefix(strings.TrimSpace(s), "{") {
		if json.Unmarshal([]byte(s), v.to) != nil { // its error may quote a secret
			return errors.New("a valid JSON object with only string values")
		}
		return nil
	}
	for _, pair := range splitPairs(s) {
		name, content, found := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		if _, duplicate := (*v.to)[name]; !found || name == "" || duplicate {
			return errors.New("a list such as name=value,other=value, without duplicate names")
		}
		(*v.to)[name] = content
	}
	return nil
}

// pairStart matches the text after a comma that separates two pairs. It also matches the end of the
// input and a property without "=", so that those mistakes aren't absorbed into a value.
var pairStart = regexp.MustCompile(`^\s*([\w.-]+\s*=|(s3|gcs|adls|client)\.|$)`)

// splitPairs splits a list of name=value pairs. A comma that isn't followed by a name is part of
// the value.
func splitPairs(s string) (pairs []string) {
	start := 0
	for i, c := range s {
		if c == ',' && pairStart.MatchString(s[i+1:]) {
			pairs, start = append(pairs, s[start:i]), i+1
		}
	}
	return append(pairs, s[start:])
}

// propertiesText converts a YAML mapping, list or scalar to input for mapValue.
func propertiesText(content *yaml.Node) (text string, ok bool) {
	switch content.Kind {
	case yaml.MappingNode:
		return mappingText(content)
	case yaml.SequenceNode:
		// An item without a name would be absorbed into the preceding value.
		for _, item := range content.Content {
			if pair, _ := scalarText(item); !pairStart.MatchString(pair) {
				return "", false
			}
		}
		return joinItems(content.Content)
	}
	return scalarText(content)
}

// mappingText converts a YAML mapping to input for mapValue. ok is false unless all values are
// scalars.
func mappingText(mapping *yaml.Node) (text string, ok bool) {
	var fields map[string]yaml.Node
	if mapping.Decode(&fields) != nil {
		return "", false
	}
	values := map[string]string{}
	for name, content := range fields {
		if values[name], ok = scalarText(&content); !ok {
			return "", false
		}
		if name == iceio.ADLSManagedIdentityEnabled { // iceberg-go would read YAML's True as false
			values[name] = strings.ToLower(values[name])
		}
	}
	encoded, err := json.Marshal(values)
	return string(encoded), err == nil
}
