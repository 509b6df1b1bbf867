package document

import (
	"cmp"
	"fmt"
	"go/token"
	"regexp"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/internal/extension"
	"github.com/onceberg/onceberg/generator/oapi"
)

// nameOperations ensures that every operation has an operationId with a unique Go name, and returns
// a warning for each ID that it replaces. Operations renamed by x-go-name go last, so that they
// can't take another operation's ID.
func (d *Document) nameOperations() []*Error {
	var plain, renamed []Pointer
	for p, op := range d.Operations() {
		if d.hasCustomGoName(p, op) {
			renamed = append(renamed, p)
		} else {
			plain = append(plain, p)
		}
	}

	owners := map[string]Pointer{}
	warnings := d.assignIDs(plain, owners)
	d.assignIDs(renamed, owners) // no warnings, since the user chose their Go names
	return warnings
}

// hasCustomGoName reports whether an operation has an effective x-go-name that differs from its
// default Go name.
func (d *Document) hasCustomGoName(p Pointer, op *Node) bool {
	stated := op.Get("x-go-name").Str()
	if stated == "" || !d.Root.Get(extension.MoreGoNames).True() {
		return false
	}
	name := oapi.TypeName(stated)
	id := cmp.Or(op.Get("operationId").Str(), deriveID(p.Last(), p.Tokens()[1]))
	return token.IsExported(name) && name != oapi.TypeName(id)
}

// assignIDs implements nameOperations for a group of operations, and adds them to owners, which
// maps Go names to operations.
func (d *Document) assignIDs(operations []Pointer, owners map[string]Pointer) []*Error {
	for _, p := range operations {
		id := d.Lookup(p).Get("operationId").Str()
		name := oapi.TypeName(id)
		hasGoName := id != "" && token.IsExported(name) && !strings.ContainsFunc(id, unicode.IsControl)
		if hasGoName && owners[name] == "" {
			owners[name] = p
		}
	}

	var warnings []*Error
	for _, p := range operations {
		op := d.Lookup(p)
		old := op.Get("operationId")
		owner := owners[oapi.TypeName(old.Str())]
		if owner == p {
			continue
		}
		isValid := old == nil || isReadableString(old)
		if !isValid {
			continue // Check reports it
		}

		derived := deriveID(p.Last(), p.Tokens()[1])
		id := derived
		for n := 2; owners[oapi.TypeName(id)] != ""; n++ {
			id = fmt.Sprint(derived, n)
		}
		owners[oapi.TypeName(id)] = p
		if old.Str() == "" {
			op.Set("operationId", NewString(id))
			if id != derived {
				reason := describeCollision("the derived operationId", derived, owners[oapi.TypeName(derived)])
				warnings = append(warnings, d.Errorf(p, renamedOperation, reason, id))
			}
			continue
		}
		reason := fmt.Sprintf("the operationId %q cannot be converted to a Go name", old.Text)
		if owner != "" {
			reason = describeCollision("the operationId", old.Text, owner)
		}
		old.Text = id
		warnings = append(warnings, d.Errorf(p.To("operationId"), renamedOperation, reason, id))
	}
	return warnings
}

const renamedOperation = "%s; the code and the configuration call this operation %s; " +
	"to choose the names, rename the newer operation with x-go-name, and " + extension.MoreGoNamesAdvice

// describeCollision explains that the operation at owner already has the Go name for id.
func describeCollision(subject, id string, owner Pointer) string {
	route := strings.ToUpper(owner.Last()) + " " + owner.Tokens()[1]
	return fmt.Sprintf("%s %q maps to a Go name that is already taken by %s", subject, id, route)
}

func isReadableString(n *Node) bool { return n.Kind == String && n.loadErr == nil }

var pathWord = regexp.MustCompile(`[A-Za-z0-9]+`)

// deriveID returns an operationId such as getPetsByPetId for GET /pets/{petId}.
func deriveID(method, path string) string {
	var id strings.Builder
	id.WriteString(method)
	for _, word := range pathWord.FindAllString(strings.ReplaceAll(path, "{", " by "), -1) {
		id.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return id.String()
}
