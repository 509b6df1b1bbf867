package document

import (
	"cmp"
	"fmt"
	"go/token"
	"regexp"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator/oapi"
)

// nameOperations gives each operation an operationId with a Go name of its own. It returns a warning for each operationId that
// it replaces.
func (d *Document) nameOperations() []*Error {
	d.applyOperationGoNames()
	owners := map[string]Pointer{} // by Go name
	for p, op := range d.Operations() {
		id := op.Get("operationId").Str()
		name := oapi.TypeName(id)
		hasGoName := id != "" && token.IsExported(name) && !strings.ContainsFunc(id, unicode.IsControl)
		if hasGoName && owners[name] == "" {
			owners[name] = p
		}
	}

	var warnings []*Error
	for p, op := range d.Operations() {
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
	"to choose the names, give the newer operation another name with x-go-name"

// describeCollision says that the operation at owner has the Go name of an operationId.
func describeCollision(subject, id string, owner Pointer) string {
	route := strings.ToUpper(owner.Last()) + " " + owner.Tokens()[1]
	return fmt.Sprintf("%s %q has the same Go name as that of %s, which has got the name", subject, id, route)
}

// applyOperationGoNames replaces each operationId that collides, or has no Go name, by the operation's x-go-name.
// The names of the operation's types come from its operationId, so the other operation keeps these too.
func (d *Document) applyOperationGoNames() {
	goName := func(p Pointer, op *Node) string {
		return oapi.TypeName(cmp.Or(op.Get("operationId").Str(), deriveID(p.Last(), p.Tokens()[1])))
	}
	count := map[string]int{}
	for p, op := range d.Operations() {
		count[goName(p, op)]++
	}
	for p, op := range d.Operations() {
		own := goName(p, op)
		stated := op.Get("x-go-name")
		needsName := count[own] > 1 || !token.IsExported(own)
		if needsName && stated.Str() != "" && oapi.TypeName(stated.Text) != own {
			op.Set("operationId", stated.Clone())
		}
	}
}

func isReadableString(n *Node) bool { return n.Kind == String && n.fault == nil }

var pathWord = regexp.MustCompile(`[A-Za-z0-9]+`)

// deriveID returns an operationId such as getPetsByPetId for GET /pets/{petId}.
func deriveID(method, path string) string {
	id := method
	for _, word := range pathWord.FindAllString(strings.ReplaceAll(path, "{", " by "), -1) {
		id += strings.ToUpper(word[:1]) + word[1:]
	}
	return id
}
