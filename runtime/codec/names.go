package codec

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// One object has one name. A check of rights reads the body with code of its own, so this file refuses
// each body in which that check and the function could find different objects.

// checkNames returns the problem with a name in a valid body, or nil.
func (r *Request) checkNames(contract iceberg.Contract, body []byte, shape *linkedShape) *shapeError {
	if contract.HasNameInBody {
		reader := jsonread.NewLenient(body)
		if problem := findRepeatedName(&reader); problem != nil {
			return problem
		}
	}

	// JSON can have the byte 0x1F only as \u001f or \u001F, so an ordinary body needs no second pass.
	if !bytes.Contains(body, []byte(`\u001`)) {
		return nil
	}
	op, ok := r.http.Context().Value(entry.OperationKey{}).(*runtime.Operation)
	if !ok || !iceberg.HasPrefix(op.Path) {
		return nil
	}
	reader := jsonread.New(body)
	return findJoinedLevels(&reader, shape.appendAlternatives(nil))
}

// nameMembers are the members that have the name of a request's object, or a part of that name.
var nameMembers = [...]string{"name", "namespace", "identifier", "source", "destination", "table-changes"}

// findRepeatedName reads a value, and looks for an object that has one of nameMembers twice. Decoders differ in
// the copy that they choose. encoding/json also takes "Source" for "source", and the handlers do not.
// A copy of another JSON type is harmless, because no decoder can take it for the name. Only null can erase the name.
func findRepeatedName(r *jsonread.Reader) *shapeError {
	if r.Peek() == '[' {
		return findInElements(r, findRepeatedName)
	}
	var seenTypes [len(nameMembers)]JSONType
	return findInMembers(r, func(name []byte) *shapeError {
		i := slices.IndexFunc(nameMembers[:], func(member string) bool { return jsonread.IsField(name, member) })
		if i < 0 {
			r.Value()
			return nil
		}
		found := nextType(r)
		erasesName := found == JSONNull && seenTypes[i] != 0
		if seenTypes[i]&found != 0 || erasesName {
			return &shapeError{problem: "repeats the field " + nameMembers[i]}
		}
		seenTypes[i] |= found
		return findRepeatedName(r)
	})
}

// levelMembers are the members of Iceberg's schemas that can be an array of levels. Raw JSON has no
// shape, so only these names show its levels.
var levelMembers = []string{"namespace", "namespaces", "default-namespace", "identifier", "identifiers", "function"}

// isLevelMember reports whether a name is one of levelMembers. It ignores the case, because a function may decode
// raw JSON with encoding/json.
func isLevelMember(name []byte) bool {
	return slices.ContainsFunc(levelMembers, func(member string) bool { return jsonread.IsField(name, member) })
}

// isSchemaOfLevels reports whether the name of a shape is that of a schema with which Iceberg's spec describes an array of
// levels. An extension of the spec may use these schemas for members with any name.
func isSchemaOfLevels(shapeName string) bool {
	schema, _, _ := strings.Cut(shapeName, " ") // the rest distinguishes the uses of the schema
	return schema == "Namespace" || schema == "CatalogObjectIdentifier"
}

// findJoinedLevels reads a value, and looks for a level with the default separator. A catalog that joins the levels
// would take ["a\u001fb"] for ["a", "b"]. Other separators are allowed, because stored names may contain them.
// shapes are the alternatives of the value's shape, which include those of its elements.
func findJoinedLevels(r *jsonread.Reader, shapes []*linkedShape) *shapeError {
	if r.Peek() == '[' {
		if slices.ContainsFunc(shapes, func(s *linkedShape) bool { return s.hasLevels }) {
			return checkJoinedLevels(r, shapes)
		}
		return findInElements(r, func(r *jsonread.Reader) *shapeError { return findJoinedLevels(r, shapes) })
	}
	return findInMembers(r, func(name []byte) *shapeError {
		inner := alternativesAt(shapes, string(name))
		if r.Peek() == '[' && isLevelMember(name) {
			return checkJoinedLevels(r, inner)
		}
		return findJoinedLevels(r, inner)
	})
}

// checkJoinedLevels reads an array of levels, of namespaces or of identifiers.
func checkJoinedLevels(r *jsonread.Reader, shapes []*linkedShape) *shapeError {
	hasSeparator := false
	problem := findInElements(r, func(r *jsonread.Reader) *shapeError {
		switch r.Peek() {
		case '"':
			if bytes.Contains(r.Text(), []byte(iceberg.DefaultSeparator)) {
				hasSeparator = true
			}
			return nil
		case '[':
			return checkJoinedLevels(r, shapes)
		}
		return findJoinedLevels(r, shapes)
	})
	if hasSeparator {
		return &shapeError{problem: "must have no level with the byte 0x1F"}
	}
	return problem
}

// findInElements returns the first problem in an array. find must read one element.
func findInElements(r *jsonread.Reader, find func(*jsonread.Reader) *shapeError) *shapeError {
	i := 0
	for more := r.Open(']'); more; more = r.More(']') {
		if problem := find(r); problem != nil {
			return problem.within(strconv.Itoa(i))
		}
		i++
	}
	return nil
}

// findInMembers returns the first problem in an object. find must read the value of a member. A value that is no object is skipped.
func findInMembers(r *jsonread.Reader, find func(name []byte) *shapeError) *shapeError {
	if r.Peek() != '{' {
		r.Skip()
		return nil
	}
	for more := r.Open('}'); more; more = r.More('}') {
		name := r.Name()
		if problem := find(name); problem != nil {
			return problem.within(string(name))
		}
	}
	return nil
}
