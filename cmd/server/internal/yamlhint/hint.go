// Package yamlhint explains YAML errors whose cause an editor does not show.
package yamlhint

import (
	"bytes"
	"fmt"
)

// For returns a text to append to the error for a YAML file, or "". It quotes nothing, because the file may contain secrets.
func For(content []byte) string {
	for i, line := range bytes.Split(content, []byte("\n")) {
		line, _, _ = bytes.Cut(line, []byte("#"))
		switch {
		case bytes.HasPrefix(bytes.TrimLeft(line, " "), []byte("\t")):
			return fmt.Sprintf("; line %d is indented with a tab, but YAML needs spaces", i+1)
		case bytes.ContainsRune(line, '\u00a0'):
			return fmt.Sprintf("; line %d has a no-break space (U+00A0), which YAML does not read as a space", i+1)
		}
	}
	return ""
}
