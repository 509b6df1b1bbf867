package document

import (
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
			continue
		}
		reason := fmt.Sprintf("the operationId %q has no Go name", old.Text)
		if owner != "" {
			route := strings.ToUpper(owner.Last()) + " " + owner.Tokens()[1]
			reason = fmt.Sprintf("the operationId %q has the same Go name as that of %s", old.Text, route)
		}
		old.Text = id
		warnings = append(warnings, d.Errorf(p.To("operationId"), "%s; the code and the configuration call this operation %s", reason, id))
	}
	return warnings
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
