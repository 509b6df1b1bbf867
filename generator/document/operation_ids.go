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

// nameOperations gives each operation an operationId with a Go name of its own. It returns a warning for each operationId that
// it replaces. Operations that x-go-name renames come last, so that they cannot take the ID of another operation.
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
	d.assignIDs(renamed, owners) // the application has chosen their Go names, so it needs no warning
	return warnings
}

// hasCustomGoName reports whether an x-go-name applies to an operation, and differs from its usual Go name.
func (d *Document) hasCustomGoName(p Pointer, op *Node) bool {
	stated := op.Get("x-go-name").Str()
	if stated == "" || !d.Root.Get(extension.MoreGoNames).True() {
		return false
	}
	name := oapi.TypeName(stated)
	id := cmp.Or(op.Get("operationId").Str(), deriveID(p.Last(), p.Tokens()[1]))
	return token.IsExported(name) && name != oapi.TypeName(id)
}

// assignIDs is nameOperations for some operations. It adds them to owners, which has the operation of each Go name.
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
		reason := fmt.Sprintf("the operationId %q has no Go name", old.Text)
		if owner != "" {
			reason = describeCollision("the operationId", old.Text, owner)
		}
		old.Text = id
		warnings = append(warnings, d.Errorf(p.To("operationId"), renamedOperation, reason, id))
	}
	return warnings
}

const renamedOperation = "%s; the code and the configuration call this operation %s; " +
	"to choose the names, give the newer operation another name with x-go-name, and " + extension.MoreGoNamesAdvice

// describeCollision says that the operation at owner has the Go name of an operationId.
func describeCollision(subject, id string, owner Pointer) string {
	route := strings.ToUpper(owner.Last()) + " " + owner.Tokens()[1]
	return fmt.Sprintf("%s %q has the same Go name as that of %s, which has got the name", subject, id, route)
}

func isReadableString(n *Node) bool { return n.Kind == String && n.loadErr == nil }

var pathWord = regexp.MustCompile(`[A-Za-z0-9]+`)

// deriveID returns an operationId such as getPetsByPetId for GET /pets/{petId}.
func deriveID(method, path string) string {
	id := method
	for _, word := range pathWord.FindAllString(strings.ReplaceAll(path, "{", " by "), -1) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}
