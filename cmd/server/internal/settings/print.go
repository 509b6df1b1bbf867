package settings

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Print writes the settings as YAML with secrets masked. A comment gives the origin of each value
// that didn't come from the defaults.
func (s *Settings) Print(w io.Writer) error {
	var out strings.Builder
	var open []string
	for _, key := range s.bindKeys() {
		path := strings.Split(key.Name, ".")
		sections := path[:len(path)-1]
		for i, section := range sections {
			if i < len(open) && open[i] == section {
				continue
			}
			open = open[:min(i, len(open))]
			fmt.Fprintf(&out, "%s%s:\n", strings.Repeat("  ", i), section)
		}
		open = sections
		fmt.Fprintf(&out, "%s%s: %s", strings.Repeat("  ", len(sections)), path[len(sections)], formatYAML(key.value))
		if origin := s.origin(key.Name); origin != defaultOrigin {
			fmt.Fprintf(&out, " # %s", origin)
		}
		out.WriteByte('\n')
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// formatYAML returns a value as YAML on one line.
func formatYAML(v value) string {
	text := v.String()
	switch v.(type) {
	case boolValue, intValue, sizeValue:
		return text // unquoted, unlike a string such as "10"
	}
	quoted, err := yaml.Marshal(text)
	if line := strings.TrimSuffix(string(quoted), "\n"); err == nil && !strings.Contains(line, "\n") {
		return line
	}
	return strconv.Quote(text)
}
