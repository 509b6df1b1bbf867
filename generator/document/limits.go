package document

import (
	"regexp"
	"slices"

	"github.com/onceberg/onceberg/internal/textfile"
)

const (
	// maxEntries limits the entries of one file. A spec averages more than 25 bytes per entry, so
	// it reaches the size limit first.
	maxEntries = 3_000_000
	// largeFile is the size from which it pays to recognize a wrong file without parsing it.
	largeFile = 4 << 20
)

// decodeText returns the text of a file, unless parsing it would need too much memory.
func decodeText(file string, data []byte) (string, *Error) {
	if len(data) > textfile.MaxSize {
		return "", &Error{File: file, Problem: textfile.ErrTooLarge.Error()}
	}
	text, err := textfile.Decode(data)
	if err == nil {
		err = textfile.CheckEntries(text, maxEntries)
	}
	if err != nil {
		return "", &Error{File: file, Problem: err.Error()}
	}
	return text, nil
}

// fileKind recognizes a file that was passed by mistake. Its zero value accepts any file.
type fileKind struct {
	keys    []string // a file of this kind has at least one of them
	problem string
}

var (
	anyFile     = fileKind{}
	specFile    = fileKind{[]string{"openapi", "swagger"}, "not an OpenAPI spec: it has no openapi field"}
	overlayFile = fileKind{[]string{"overlay"}, "not an OpenAPI Overlay: it has no overlay field"}
)

// rejects reports whether text is large and can't be of this kind. Small files are left to the
// parser, which gives better errors.
func (k fileKind) rejects(text string) bool {
	if len(text) < largeFile || len(k.keys) == 0 {
		return false
	}
	for _, key := range k.keys {
		if regexp.MustCompile(key + `["']?\s*:`).MatchString(text) {
			return false
		}
	}
	return true
}

// matches reports whether root, which may be nil, is an object of this kind.
func (k fileKind) matches(root *Node) bool {
	isObject := root != nil && root.Kind == Object
	return isObject && (len(k.keys) == 0 || slices.ContainsFunc(k.keys, root.Has))
}
