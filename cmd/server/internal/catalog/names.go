package catalog

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/entry"
	"github.com/onceberg/onceberg/runtime"
)

// pathIdentifier qualifies name with the namespace from the request path, and validates it.
func (c *Catalog) pathIdentifier(ctx context.Context, name string) (entry.Identifier, error) {
	namespace, err := c.pathNamespace(ctx)
	if err != nil {
		return entry.Identifier{}, err
	}
	id := entry.Identifier{Namespace: namespace, Name: name}
	if err := id.Check(); err != nil {
		return entry.Identifier{}, err
	}
	return id, nil
}

func (c *Catalog) pathNamespace(ctx context.Context) (entry.Levels, error) {
	return c.separator.namespaceFromPath(runtime.RawPathValue(ctx, "namespace"))
}

// The unit separator is the default separator. Clients may always use it.
const (
	unitSeparator        = "\x1f"
	encodedUnitSeparator = "%1F"
)

// separator separates the levels of a namespace. Paths contain it URL-encoded.
type separator struct{ encoded, decoded string }

func newSeparator(encoded string) (separator, error) {
	if encoded == "" {
		encoded = encodedUnitSeparator
	}
	decoded, err := url.QueryUnescape(encoded)
	if err != nil || strings.ContainsAny(encoded, "/?# ") {
		return separator{}, fmt.Errorf("catalog: the separator %q is not URL-encoded text", encoded)
	}
	isNameCharacter := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '/' }
	if strings.ContainsFunc(decoded, isNameCharacter) {
		return separator{}, fmt.Errorf("catalog: the separator %q contains a letter, digit or slash, which can also appear in names", encoded)
	}
	return separator{encoded: upperEscapes(encoded), decoded: decoded}, nil
}

// CheckSeparator returns an error if Config.Separator must not have this value.
func CheckSeparator(encoded string) error {
	_, err := newSeparator(encoded)
	return err
}

// namespaceFromPath parses the namespace in a path segment. It splits before decoding, because a
// decoded level can contain the separator.
func (s separator) namespaceFromPath(segment string) (entry.Levels, error) {
	segment = upperEscapes(segment)
	by := s.encoded
	if strings.Contains(segment, encodedUnitSeparator) {
		by = encodedUnitSeparator
	}
	var name entry.Levels
	for part := range strings.SplitSeq(segment, by) {
		level, err := url.QueryUnescape(part)
		if err != nil {
			return nil, badRequest("Path parameter namespace has invalid URL encoding: %q", segment)
		}
		name = append(name, level)
	}
	if err := name.Check(); err != nil {
		return nil, err
	}
	return name, nil
}

// namespaceToPath encodes a namespace as a path segment. It falls back to the unit separator if the
// configured one can't represent the name safely.
func (s separator) namespaceToPath(name entry.Levels) string {
	join := func(by string, replacer *strings.Replacer) string {
		parts := make([]string, len(name))
		for i, level := range name {
			parts[i] = replacer.Replace(escapeSegment(level))
		}
		return strings.Join(parts, by)
	}
	// Inside a level, the separator must use its other spelling (escaped or literal).
	otherSpelling := strings.NewReplacer(s.encoded, s.decoded)
	if s.encoded == s.decoded {
		otherSpelling = strings.NewReplacer(s.decoded, fmt.Sprintf("%%%X", s.decoded))
	}
	segment := join(s.encoded, otherSpelling)
	if parsed, err := s.namespaceFromPath(segment); err == nil && slices.Equal(parsed, name) && !strings.ContainsAny(segment, "?# +") {
		return segment
	}
	return join(encodedUnitSeparator, strings.NewReplacer())
}

// escapeSegment escapes a name for use in a path. It never emits "+", which clients interpret
// differently.
func escapeSegment(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// namespaceFromQuery returns the namespace in a decoded query parameter. An empty value means the
// root.
func (s separator) namespaceFromQuery(value string) (entry.Levels, error) {
	if value == "" {
		return nil, nil
	}
	by := s.decoded
	if strings.Contains(value, unitSeparator) {
		by = unitSeparator
	}
	name := entry.Levels(strings.Split(value, by))
	if err := name.Check(); err != nil {
		return nil, err
	}
	return name, nil
}

// upperEscapes converts percent escapes to upper case, such as %1f to %1F.
func upperEscapes(s string) string {
	upper := []byte(s)
	for i := 0; i+2 < len(upper); i++ {
		if upper[i] == '%' {
			copy(upper[i+1:], strings.ToUpper(s[i+1:i+3]))
			i += 2
		}
	}
	return string(upper)
}
