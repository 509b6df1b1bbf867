package codec

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/internal/entry"
)

// Authorization checks parse the body with their own code. This file rejects any body in which such
// a check and the function could see different objects.

// checkNames returns an error if a name in an otherwise valid body is ambiguous.
func (r *Request) checkNames(body []byte, shape *linkedShape) *shapeError {
	op, ok := r.http.Context().Value(entry.OperationKey{}).(*runtime.Operation)
	if !ok {
		return nil
	}
	contract, isStandard := iceberg.ContractOf(op.Method, op.Path)
	if !iceberg.HasPrefix(op.Path) {
		contract, isStandard = r.contractWithoutPrefix(op)
		if !isStandard && !r.inIcebergSpec {
			return nil
		}
	}

	var problem *shapeError
	reader := jsonread.NewLenient(body)
	switch {
	case !isStandard:
		problem = findOtherCase(&reader, []*linkedShape{shape}, ownNameDepth)
	case contract.NameFields != nil:
		problem = findRepeatedName(&reader, contract.NameFields)
	}
	if problem != nil {
		return problem
	}

	// JSON can encode 0x1F only as \u001f or \u001F, so an ordinary body needs no second pass.
	if !bytes.Contains(body, []byte(`\u001`)) {
		return nil
	}
	reader = jsonread.New(body)
	return findJoinedLevels(&reader, shape.appendAlternatives(nil))
}

// contractWithoutPrefix returns the contract of an Iceberg mutation in a spec that omits or renames
// {prefix}. A non-Iceberg API may have the same path, so DeclareIceberg or the operation's rule
// must also say that it belongs to a catalog. Without a rule, the operationId counts too, as in the
// guard.
func (r *Request) contractWithoutPrefix(op *runtime.Operation) (iceberg.Contract, bool) {
	var standard iceberg.Operation
	if op.Rule == nil {
		standard = iceberg.Identify(op.ID, op.Method, op.Path)
	}
	isCatalog := r.inIcebergSpec || (op.Rule != nil && op.Rule.Load != "")
	if standard.ID == "" && isCatalog {
		standard, _, _ = iceberg.Recognize(op.Method, op.Path)
	}
	if standard.ID == "" {
		return iceberg.Contract{}, false
	}
	return iceberg.ContractOf(op.Method, iceberg.BasePath+standard.Path)
}

// findRepeatedName reads a value and reports a name field that appears twice. Decoders differ in
// which copy they use, and encoding/json also matches "Source" to "source" while handlers don't.
// A copy of another JSON type is harmless because no decoder can read it as the name, except for
// null, which can erase the name.
func findRepeatedName(r *jsonread.Reader, fields []iceberg.NameField) *shapeError {
	if len(fields) == 0 {
		r.Value()
		return nil
	}
	if r.Peek() == '[' {
		return findInElements(r, func(r *jsonread.Reader) *shapeError { return findRepeatedName(r, fields) })
	}
	seenTypes := make([]JSONType, len(fields))
	return findInProperties(r, func(name []byte) *shapeError {
		i := slices.IndexFunc(fields, func(field iceberg.NameField) bool { return jsonread.IsField(name, field.Name) })
		if i < 0 {
			r.Value()
			return nil
		}
		found := nextType(r)
		erasesName := found == JSONNull && seenTypes[i] != 0
		if seenTypes[i]&found != 0 || erasesName {
			return &shapeError{problem: "repeats the field " + fields[i].Name}
		}
		seenTypes[i] |= found
		return findRepeatedName(r, fields[i].Parts)
	})
}

// levelFields are the fields in Iceberg's schemas that can hold an array of namespace levels. Raw
// JSON has no shape, so only these names identify its levels.
var levelFields = []string{"namespace", "namespaces", "default-namespace", "identifier", "identifiers", "function"}

// isLevelField reports whether name is in levelFields. It ignores case, because a function may
// decode raw JSON with encoding/json.
func isLevelField(name []byte) bool {
	return slices.ContainsFunc(levelFields, func(field string) bool { return jsonread.IsField(name, field) })
}

// isSchemaOfLevels reports whether a shape is one of the Iceberg schemas for an array of levels. An
// extension may use these schemas for fields with any name.
func isSchemaOfLevels(shapeName string) bool {
	schema, _, _ := strings.Cut(shapeName, " ") // the rest distinguishes the uses of the schema
	return schema == "Namespace" || schema == "CatalogObjectIdentifier"
}

// findJoinedLevels reads a value and reports a level that contains the default separator. A catalog
// that joins levels would confuse ["a\u001fb"] with ["a", "b"]. Other separators are allowed,
// because existing names may contain them. shapes are the value's alternative shapes, including
// those of its elements.
func findJoinedLevels(r *jsonread.Reader, shapes []*linkedShape) *shapeError {
	if r.Peek() == '[' {
		if slices.ContainsFunc(shapes, func(s *linkedShape) bool { return s.hasLevels }) {
			return checkJoinedLevels(r, shapes)
		}
		return findInElements(r, func(r *jsonread.Reader) *shapeError { return findJoinedLevels(r, shapes) })
	}
	return findInProperties(r, func(name []byte) *shapeError {
		inner := alternativesAt(shapes, string(name))
		if r.Peek() != '[' || !isLevelField(name) {
			return findJoinedLevels(r, inner)
		}
		if listsWholeNames(shapes, name) { // another variant of a union may still allow nested arrays
			return findInElements(r, func(r *jsonread.Reader) *shapeError { return checkListedName(r, inner) })
		}
		return checkJoinedLevels(r, inner)
	})
}

// listsWholeNames reports whether a field is "namespaces" or "identifiers" and is declared as a
// flat list of strings. Each string is then a whole name, in which 0x1F separates the levels.
// objects are the alternatives of the enclosing object's shape. The application may decode any of
// them, so none may leave room for reading the strings as levels.
func listsWholeNames(objects []*linkedShape, name []byte) bool {
	isPlural := jsonread.IsField(name, "namespaces") || jsonread.IsField(name, "identifiers")
	if !isPlural {
		return false
	}
	var declared []*linkedShape
	for _, shape := range propertyShapes(objects, name) {
		declared = appendWithVariants(declared, shape)
	}
	return slices.ContainsFunc(declared, isFlatStringList) && !slices.ContainsFunc(declared, mayListLevels)
}

// appendWithVariants appends a shape and, recursively, its variants. Unlike appendAlternatives, it
// leaves out the shapes of array elements.
func appendWithVariants(shapes []*linkedShape, s *linkedShape) []*linkedShape {
	s = s.notNull()
	if slices.Contains(shapes, s) {
		return shapes
	}
	shapes = append(shapes, s)
	for _, variant := range s.allVariants() {
		shapes = appendWithVariants(shapes, variant)
	}
	return shapes
}

func isFlatStringList(s *linkedShape) bool { return s.items.notNull().types&^JSONNull == JSONString }

// mayListLevels reports whether a shape allows an array whose strings could be namespace levels.
// It leaves a union's variants to the caller.
func mayListLevels(s *linkedShape) bool {
	if s.hasLevels {
		return true
	}
	if isFlatStringList(s) || len(s.allVariants()) > 0 {
		return false
	}
	return s.types.allows(JSONArray) && s.items.notNull().types.allows(JSONString)
}

// checkListedName reads one element of a list of namespaces or identifiers.
func checkListedName(r *jsonread.Reader, shapes []*linkedShape) *shapeError {
	if r.Peek() == '[' {
		return checkJoinedLevels(r, shapes)
	}
	return findJoinedLevels(r, shapes)
}

// checkJoinedLevels reads an array of levels, of namespaces or of identifiers.
func checkJoinedLevels(r *jsonread.Reader, shapes []*linkedShape) *shapeError {
	hasSeparator := false
	problem := findInElements(r, func(r *jsonread.Reader) *shapeError {
		if r.Peek() != '"' {
			return checkListedName(r, shapes)
		}
		if bytes.Contains(r.Text(), []byte(iceberg.DefaultSeparator)) {
			hasSeparator = true
		}
		return nil
	})
	if hasSeparator {
		return &shapeError{problem: "must not have a level that contains the byte 0x1F"}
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

// findInProperties returns the first problem in an object, and skips any other value. find must
// read one property's value.
func findInProperties(r *jsonread.Reader, find func(name []byte) *shapeError) *shapeError {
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
