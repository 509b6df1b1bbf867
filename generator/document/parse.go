package document

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/onceberg/onceberg/internal/yamlhint"
)

// Document is an OpenAPI spec.
type Document struct {
	File   string // name of the file, for messages
	SHA256 string // digest of the file, in hexadecimal
	Root   *Node
	// Files lists File and the files that Load read for its references.
	Files []string
	// UnmatchedTargets joins an error for each overlay target that matched nothing, or is nil.
	UnmatchedTargets error

	overlays overlayState    // used only while overlays are applied
	copies   []componentCopy // never changed after bundling, so clones can share it
}

// Parse parses a single YAML or JSON file. It rejects duplicate keys and values that JSON can't
// represent. Every error is an *Error.
func Parse(file string, data []byte) (*Document, error) {
	d, err := parseDocument(file, data, anyFile)
	if err != nil {
		return nil, err
	}
	if loadErrs := findLoadErrors(d.Root, ""); len(loadErrs) > 0 {
		return nil, loadErrs[0]
	}
	return d, nil
}

// Load parses a spec and the local files it references, and normalizes it for the generator: every
// $ref points to a component, and every operation has a unique operationId.
//
// It returns an error only if data is not an OpenAPI 3 spec at all. All other errors are left to
// Check, so that callers can first remove the parts they don't need.
func Load(file string, data []byte) (d *Document, warnings []*Error, err error) {
	return LoadWithOverlays(file, data, nil)
}

// LoadWithOverlays is like Load, but first applies OpenAPI Overlay files to the main file, in
// order. An invalid overlay is an error, whereas a target that matches nothing is only recorded in
// Document.UnmatchedTargets.
func LoadWithOverlays(file string, data []byte, overlays []string) (d *Document, warnings []*Error, err error) {
	if d, err = parseDocument(file, data, specFile); err != nil {
		return nil, nil, err
	}
	for _, overlay := range overlays {
		if err := d.applyOverlay(overlay); err != nil {
			return nil, nil, err
		}
	}
	d.UnmatchedTargets = joinDistinct(d.overlays.unmatched)
	d.overlays = overlayState{}
	if err := d.checkVersion(); err != nil {
		return nil, nil, err
	}
	d.bundle()
	d.normalize()
	d.completeMappings()
	return d, slices.Concat(d.nameOperations(), d.findIgnoredFields(), d.findMisspelledFields()), nil
}

// parseDocument parses a spec's main file. Its nodes may carry load errors.
func parseDocument(file string, data []byte, kind fileKind) (*Document, error) {
	root, err := parseFile(file, data, kind)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(data)
	d := &Document{File: file, SHA256: hex.EncodeToString(sum[:]), Root: root}
	if root.Kind != Object {
		return nil, d.Errorf("", "not an OpenAPI spec: expected an object, got %s", root.Kind.WithArticle())
	}
	return d, nil
}

// parseFile parses one of a spec's files. Its nodes may carry load errors.
func parseFile(file string, data []byte, kind fileKind) (*Node, *Error) {
	text, err := decodeText(file, data)
	if err != nil {
		return nil, err
	}
	root, err := parseText(file, text, kind)
	// A small page can be valid YAML, usually one long string.
	if !kind.matches(root) && htmlStart.MatchString(text) {
		return nil, &Error{File: file, Problem: "the file is HTML, not YAML or JSON; download the raw file instead of its web page"}
	}
	return root, err
}

// htmlStart matches a web page's first tag, which may follow comments or an XML declaration.
var htmlStart = regexp.MustCompile(`(?is)^\s*(<!--.*?-->\s*|<\?xml[^>]*>\s*)*<(!doctype\s+html|html|head|body)\b`)

func parseText(file, text string, kind fileKind) (*Node, *Error) {
	if kind.rejects(text) {
		return nil, &Error{File: file, Problem: kind.problem}
	}
	source, err := parseYAML(text)
	if err != nil {
		err.File = file
		return nil, err
	}
	c := converter{file: file, open: map[*yaml.Node]bool{}}
	return c.convert(source, 0), nil
}

// Clone returns a deep copy of the spec.
func (d *Document) Clone() *Document {
	c := *d
	c.Root = d.Root.Clone()
	return &c
}

var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// parseYAML parses YAML or JSON.
func parseYAML(decoded string) (root *yaml.Node, loadErr *Error) {
	defer func() { // the library panics on some malformed inputs
		if p := recover(); p != nil {
			root = nil
			loadErr = &Error{Problem: fmt.Sprintf("invalid YAML: %v", p)}
		}
	}()

	data := []byte(strings.ToValidUTF8(decoded, string(unreadable)))
	if json.Valid(data) {
		// YAML doesn't support JSON's \/ escape or surrogate pairs, so requote the strings.
		data = jsonString.ReplaceAllFunc(data, func(quoted []byte) []byte {
			var text string
			if json.Unmarshal(quoted, &text) != nil {
				return quoted
			}
			return []byte(strconv.Quote(text))
		})
	}

	data = bytes.Map(replaceControl, data)
	root, err := decodeYAML(data)
	if err == nil {
		return root, nil
	}
	spaced := tightKey.ReplaceAll(data, []byte("${1}"+spacedColon+"${2}"))
	if !bytes.Equal(spaced, data) {
		if root, err = decodeYAML(spaced); err == nil {
			return root, nil
		}
	}

	known, _ := errors.AsType[*Error](err)
	if loadErr = cmp.Or(jsonError(data), known); loadErr != nil {
		loadErr.Problem += yamlhint.For(decoded)
		return nil, loadErr
	}
	line, problem := yamlhint.Locate(string(spaced), err)
	return nil, &Error{Line: line, Problem: "invalid YAML: " + problem}
}

// jsonError returns the syntax error in input that looks like JSON, or nil.
func jsonError(data []byte) *Error {
	if !bytes.HasPrefix(data, []byte("{")) {
		return nil
	}
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(json.RawMessage)))
	if !ok {
		return nil
	}
	return &Error{Line: 1 + bytes.Count(data[:syntax.Offset-1], []byte("\n")), Problem: "invalid JSON: " + syntax.Error()}
}

// tightKey matches a key like the one in {a:[1]}. YAML 1.2 allows it, but the library requires a
// space after the colon.
var tightKey = regexp.MustCompile(`(?m)((?:^|[{,]) *[\w$-]+):([\[{])`)

// spacedColon replaces the colon of a tightKey. Its whitespace is distinctive enough to be removed
// again if the match turns out to be inside a string.
const spacedColon = ": \t \t "

// decodeYAML returns the only document in a YAML text. A syntax error is the parser's own; any
// other error is an *Error.
func decodeYAML(data []byte) (*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var first, second yaml.Node
	if err := decoder.Decode(&first); errors.Is(err, io.EOF) {
		return nil, &Error{Line: 1, Problem: "the spec is empty"}
	} else if err != nil {
		return nil, err
	}
	for {
		switch err := decoder.Decode(&second); {
		case errors.Is(err, io.EOF):
			return first.Content[0], nil
		case err != nil:
			return nil, err
		case second.Content[0].ShortTag() != "!!null": // a file may end with "---"
			return nil, &Error{Line: second.Line, Column: second.Column, Problem: "the file contains more than one YAML document"}
		}
	}
}

// unreadable stands in for characters that the YAML library would reject, so that they are
// tolerated in comments, descriptions and examples. It is a Unicode noncharacter, reserved for
// internal use.
const unreadable = '\ufdd0'

// replaceControl maps the control characters that YAML forbids to unreadable.
func replaceControl(r rune) rune {
	if r == '\n' || r == '\t' || r == '\u0085' { // YAML allows these control characters
		return r
	}
	if unicode.IsControl(r) || r == 0xfffe || r == 0xffff {
		return unreadable
	}
	return r
}
