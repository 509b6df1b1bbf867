// Package entry provides the names ([Identifier]) and metadata files ([File]) of catalog entries,
// that is, tables and views.
package entry

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/runtime"
)

// Levels is the name of a namespace, outermost level first.
type Levels []string

// String joins the levels with dots, for messages. The result may be ambiguous.
func (l Levels) String() string { return strings.Join(l, ".") }

// Check rejects names that can't be represented in a path or in the database.
func (l Levels) Check() *runtime.Error {
	if len(l) == 0 {
		return badRequest("Namespace is empty")
	}
	for _, level := range l {
		switch {
		case level == "":
			return badRequest("Namespace has an empty level: %q", []string(l))
		case hasForbiddenCharacter(level):
			return badRequest("Namespace level contains an invalid character: %q", level)
		}
	}
	if size := len(database.EncodeNamespace(l)); size > database.MaxNamespace {
		return badRequest("Namespace is %d bytes long; the limit is %d", size, database.MaxNamespace)
	}
	return nil
}

func hasForbiddenCharacter(name string) bool {
	return strings.ContainsAny(name, "\x1f\x00") || !utf8.ValidString(name)
}

// Identifier is the name of a table or view.
type Identifier struct {
	Namespace Levels
	Name      string
}

// String joins all parts with dots, for messages.
func (i Identifier) String() string { return i.Namespace.String() + "." + i.Name }

// Check rejects names that can't be represented in a path or in the database.
func (i Identifier) Check() *runtime.Error {
	if err := i.Namespace.Check(); err != nil {
		return err
	}
	switch {
	case i.Name == "":
		return badRequest("Name is empty")
	case hasForbiddenCharacter(i.Name):
		return badRequest("Name contains an invalid character: %q", i.Name)
	case len(i.Name) > database.MaxName:
		return badRequest("Name is %d bytes long; the limit is %d", len(i.Name), database.MaxName)
	}
	return nil
}

// CompareIdentifiers orders identifiers by their namespace, and then by their name.
func CompareIdentifiers(a, b Identifier) int {
	return cmp.Or(cmp.Compare(database.EncodeNamespace(a.Namespace), database.EncodeNamespace(b.Namespace)), cmp.Compare(a.Name, b.Name))
}

// maxObjectName is the length at which an invalid name is truncated. Every valid name fits, even
// with all its parts quoted.
const maxObjectName = 3 * (database.MaxNamespace + database.MaxName)

// ObjectName joins the parts of a name with dots, quoting them so that distinct valid names give
// distinct results.
func ObjectName(namespace Levels, name ...string) string {
	isSpecial := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '-' }
	parts := slices.Concat(namespace, name)
	for i, part := range parts {
		if strings.ContainsFunc(part, isSpecial) {
			parts[i] = "`" + strings.ReplaceAll(part, "`", "``") + "`"
		}
	}
	text := strings.Join(parts, ".")
	if len(text) > maxObjectName {
		return strings.ToValidUTF8(text[:maxObjectName], "") + "..."
	}
	return text
}

func badRequest(format string, args ...any) *runtime.Error {
	return runtime.Errorf(http.StatusBadRequest, "", format, args...)
}

// Find returns the named table or view, or nil if there is none.
func Find(ctx context.Context, r *database.Reader, id Identifier) (*database.Entry, error) {
	return r.Entry(ctx, id.Namespace, id.Name, database.Unlocked)
}

// IsSameVersion reports whether a and b are both nil, or are the same version of the same entry.
func IsSameVersion(a, b *database.Entry) bool {
	return a == b || a != nil && b != nil && a.ID == b.ID && a.Version == b.Version
}
