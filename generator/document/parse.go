package document

import (
	"bytes"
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

	"github.com/onceberg/onceberg/internal/textfile"
	"github.com/onceberg/onceberg/internal/yamlhint"
)

// Document is an OpenAPI spec.
type Document struct {
	File   string // name of the file, for messages
	SHA256 string // digest of the file, in hexadecimal
	Root   *Node
	// UnmatchedTargets joins an error for each target of an overlay that matches nothing. It is nil if all match.
	UnmatchedTargets error

	copies *[]pathItemCopy // only while overlays are applied; a pointer keeps Document comparable
}

// Parse reads a single file in YAML or JSON. It refuses duplicate keys, and values that JSON cannot express.
// Every error is an *Error.
func Parse(file string, data []byte) (*Document, error) {
	d, err := parseDocument(file, data)
	if err != nil {
		return nil, err
	}
	if faults := findFaults(d.Root, ""); len(faults) > 0 {
		return nil, faults[0]
	}
	return d, nil
}

// Load reads a spec, with the local files that it refers to, and gives it the form that the generator expects:
// each $ref leads to a component, and each operation has a unique operationId.
//
// It returns an error only if data is no OpenAPI 3 spec at all. Check reports all other errors, so that a caller can first
// remove the parts that it does not need.
func Load(file string, data []byte) (d *Document, warnings []*Error, err error) {
	return LoadWithOverlays(file, data, nil)
}

// LoadWithOverlays is like Load, but first applies OpenAPI Overlay files to the main file, in their order. It returns an
// error for an invalid overlay. A target that matches nothing is only listed in Document.UnmatchedTargets.
func LoadWithOverlays(file string, data []byte, overlays []string) (d *Document, warnings []*Error, err error) {
	if d, err = parseDocument(file, data); err != nil {
		return nil, nil, err
	}
	d.copies = new([]pathItemCopy)
	for _, overlay := range overlays {
		if err := d.applyOverlay(overlay); err != nil {
			return nil, nil, err
		}
	}
	d.copies = nil
	if err := d.checkVersion(); err != nil {
		return nil, nil, err
	}
	d.bundle()
	d.normalize()
	d.completeMappings()
	return d, slices.Concat(d.nameOperations(), d.findIgnoredFields(), d.findMisspelledFields()), nil
}

// parseDocument parses the main file of a spec. Its nodes may have faults.
func parseDocument(file string, data []byte) (*Document, error) {
	root, err := parseFile(file, data)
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

// parseFile parses a file of a spec. Its nodes may have faults.
func parseFile(file string, data []byte) (*Node, *Error) {
	source, err := parseYAML(data)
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

// parseYAML parses YAML or JSON. It replaces the escapes of JSON that YAML does not have.
func parseYAML(data []byte) (root *yaml.Node, fault *Error) {
	defer func() { // the library panics on some malformed inputs
		if p := recover(); p != nil {
			root = nil
			fault = &Error{Problem: fmt.Sprintf("invalid YAML: %v", p)}
		}
	}()

	decoded, err := textfile.Decode(data)
	if err != nil {
		return nil, &Error{Problem: err.Error()}
	}
	data = []byte(strings.ToValidUTF8(decoded, string(unreadable)))
	if json.Valid(data) {
		// YAML lacks two escapes of JSON: \/ and pairs of \u. Writing the strings again replaces them.
		data = jsonString.ReplaceAllFunc(data, func(quoted []byte) []byte {
			var text string
			if json.Unmarshal(quoted, &text) != nil {
				return quoted
			}
			return []byte(strconv.Quote(text))
		})
	}

	data = bytes.Map(replaceControl, data)
	if root, fault = decodeYAML(data); fault != nil {
		if spaced, err := decodeYAML(tightKey.ReplaceAll(data, []byte("${1}"+spacedColon+"${2}"))); err == nil {
			return spaced, nil
		}
		jsonErr := json.Unmarshal(data, new(json.RawMessage))
		looksLikeJSON := bytes.HasPrefix(data, []byte("{"))
		if syntax, ok := errors.AsType[*json.SyntaxError](jsonErr); ok && looksLikeJSON {
			fault = &Error{Line: 1 + bytes.Count(data[:syntax.Offset-1], []byte("\n")), Problem: "invalid JSON: " + syntax.Error()}
		}
		fault.Problem += yamlhint.For(decoded)
	}
	return root, fault
}

// tightKey matches a key as in {a:[1]}. YAML 1.2 allows it, but the library requires a space after the colon.
var tightKey = regexp.MustCompile(`(?m)((?:^|[{,]) *[\w$-]+):([\[{])`)

// spacedColon replaces the colon of a tightKey. Its white space is unusual, so that it can be removed from strings again.
const spacedColon = ": \t \t "

// decodeYAML returns the only document in a YAML text.
func decodeYAML(data []byte) (*yaml.Node, *Error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var first, second yaml.Node
	if err := decoder.Decode(&first); errors.Is(err, io.EOF) {
		return nil, &Error{Line: 1, Problem: "the spec is empty"}
	} else if err != nil {
		return nil, yamlError(err)
	}
	for {
		switch err := decoder.Decode(&second); {
		case errors.Is(err, io.EOF):
			return first.Content[0], nil
		case err != nil:
			return nil, yamlError(err)
		case second.Content[0].ShortTag() != "!!null": // a file may end with "---"
			return nil, &Error{Line: second.Line, Column: second.Column, Problem: "the file holds more than one YAML document"}
		}
	}
}

var yamlErrorLine = regexp.MustCompile(`^line (\d+): `)

// yamlError converts an error of the YAML library, and takes the line from its text.
func yamlError(err error) *Error {
	problem := strings.TrimPrefix(err.Error(), "yaml: ")
	fault := &Error{}
	if match := yamlErrorLine.FindStringSubmatch(problem); match != nil {
		fault.Line, _ = strconv.Atoi(match[1])
		problem = strings.TrimPrefix(problem, match[0])
	}
	fault.Problem = "invalid YAML: " + problem
	return fault
}

// unreadable replaces the characters at which the YAML library would stop. They are errors only outside of comments,
// descriptions and examples. Unicode reserves this code point for the internal use of programs.
const unreadable = '\ufdd0'

// replaceControl replaces a control character that YAML does not allow.
func replaceControl(r rune) rune {
	if r == '\n' || r == '\t' || r == '\u0085' { // YAML allows these control characters
		return r
	}
	if unicode.IsControl(r) || r == 0xfffe || r == 0xffff {
		return unreadable
	}
	return r
}
