package catalog

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/onceberg/onceberg/cmd/server/catalog/database"
	"github.com/onceberg/onceberg/runtime"
)

// levels is the name of a namespace, outermost level first.
type levels []string

// String joins the levels by dots, for messages. Different names can have the same text.
func (l levels) String() string { return strings.Join(l, ".") }

// check refuses names that a path or a database cannot contain.
func (l levels) check() *runtime.Error {
	if len(l) == 0 {
		return badRequest("Namespace is empty")
	}
	for _, level := range l {
		switch {
		case level == "":
			return badRequest("Namespace has an empty level: %q", []string(l))
		case hasForbiddenCharacter(level):
			return badRequest("Namespace has a level with a character that is not allowed: %q", level)
		}
	}
	if size := len(database.EncodeNamespace(l)); size > database.MaxNamespace {
		return badRequest("Namespace is %d bytes long, more than %d", size, database.MaxNamespace)
	}
	return nil
}

func hasForbiddenCharacter(name string) bool {
	return strings.ContainsAny(name, unitSeparator+"\x00") || !utf8.ValidString(name)
}

// identifier is the name of a table or view.
type identifier struct {
	namespace levels
	name      string
}

// String joins all parts by dots, for messages.
func (i identifier) String() string { return i.namespace.String() + "." + i.name }

func (i identifier) check() *runtime.Error {
	if err := i.namespace.check(); err != nil {
		return err
	}
	switch {
	case i.name == "":
		return badRequest("Name is empty")
	case hasForbiddenCharacter(i.name):
		return badRequest("Name has a character that is not allowed: %q", i.name)
	case len(i.name) > database.MaxName:
		return badRequest("Name is %d bytes long, more than %d", len(i.name), database.MaxName)
	}
	return nil
}

// pathIdentifier returns the identifier of a name in the namespace of the request's path.
func (c *Catalog) pathIdentifier(ctx context.Context, name string) (identifier, error) {
	namespace, err := c.pathNamespace(ctx)
	if err != nil {
		return identifier{}, err
	}
	id := identifier{namespace, name}
	if err := id.check(); err != nil {
		return identifier{}, err
	}
	return id, nil
}

// pathNamespace returns the namespace in the request's path.
func (c *Catalog) pathNamespace(ctx context.Context) (levels, error) {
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
		return separator{}, fmt.Errorf("catalog: the separator %q contains a letter, a digit or a slash, which names contain too", encoded)
	}
	return separator{encoded: upperEscapes(encoded), decoded: decoded}, nil
}

// CheckSeparator returns an error if Config.Separator must not have this value.
func CheckSeparator(encoded string) error {
	_, err := newSeparator(encoded)
	return err
}

// namespaceFromPath returns the namespace in a path segment. It splits the segment before it
// decodes the levels, because a decoded level can contain the separator.
func (s separator) namespaceFromPath(segment string) (levels, error) {
	segment = upperEscapes(segment)
	by := s.encoded
	if strings.Contains(segment, encodedUnitSeparator) {
		by = encodedUnitSeparator
	}
	var name levels
	for part := range strings.SplitSeq(segment, by) {
		level, err := url.QueryUnescape(part)
		if err != nil {
			return nil, badRequest("Path parameter namespace is not validly encoded: %q", segment)
		}
		name = append(name, level)
	}
	if err := name.check(); err != nil {
		return nil, err
	}
	return name, nil
}

// namespaceToPath returns the path segment for a namespace. It uses the unit separator only if no other text has the same meaning.
func (s separator) namespaceToPath(name levels) string {
	join := func(by string, replacer *strings.Replacer) string {
		parts := make([]string, len(name))
		for i, level := range name {
			parts[i] = replacer.Replace(escapeSegment(level))
		}
		return strings.Join(parts, by)
	}
	// A level with the separator needs the other spelling of that character.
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

// escapeSegment returns a name for a path. The meaning of "+" depends on the client, so the result has none.
func escapeSegment(name string) string { return strings.ReplaceAll(url.QueryEscape(name), "+", "%20") }

// namespaceFromQuery returns the namespace in a decoded query parameter. An empty value means the
// root.
func (s separator) namespaceFromQuery(value string) (levels, error) {
	if value == "" {
		return nil, nil
	}
	by := s.decoded
	if strings.Contains(value, unitSeparator) {
		by = unitSeparator
	}
	name := levels(strings.Split(value, by))
	if err := name.check(); err != nil {
		return nil, err
	}
	return name, nil
}

// upperEscapes changes percent escapes to upper case, such as %1f to %1F.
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
