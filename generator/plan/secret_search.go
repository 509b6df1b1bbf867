package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

const (
	// maxDepth is how deep a recursive schema gets exact pointers. Deeper secrets are matched by
	// name.
	maxDepth = 8
	// maxVisits bounds the search per operation, because mutually recursive schemas can have a huge
	// number of paths.
	maxVisits = 20_000
	// maxCoarseVisits bounds a search that treats whole objects as secret, which keeps the
	// generated list short.
	maxCoarseVisits = 200
)

// UpdateSecrets recomputes each operation's secret fields with opts.SecretFields and opts.StoredFields,
// and changes nothing else. Unlike [Build], it ignores names that the original spec lacks.
func (p *Plan) UpdateSecrets(original, repaired *document.Document, opts Options) {
	b := &builder{read: original, doc: repaired, opts: opts, index: newSecretIndex(original, opts)}
	for i, op := range p.Operations {
		op.Secrets = b.findSecrets(operationPointer(op))
		if op.MayBeSealed {
			op.ErrorSecrets = b.findErrorSecrets(&op)
		}
		p.Operations[i] = op
	}
}

// findSecrets returns the secret fields of an operation's successes and redirects.
func (b *builder) findSecrets(op document.Pointer) []Secret {
	return b.secretsIn(b.responseSchemas(op, func(status string) bool {
		isDefaultSuccess := status == "default" && !b.doc.Lookup(op.To("responses", status)).IsErrorResponse()
		return strings.HasPrefix(status, "2") || strings.HasPrefix(status, "3") || isDefaultSuccess
	}))
}

// findErrorSecrets returns the secret fields that only op's stored errors declare.
func (b *builder) findErrorSecrets(op *Operation) []Secret {
	found := b.secretsIn(b.responseSchemas(operationPointer(*op), func(status string) bool {
		return (status == "default" || strings.HasPrefix(status, "4")) && !slices.Contains(op.ReleasedStatuses, status)
	}))
	return slices.DeleteFunc(found, func(s Secret) bool { return slices.Contains(op.Secrets, s) })
}

// secretsIn caches searchSecrets, because many operations share their response schemas.
func (b *builder) secretsIn(schemas []*document.Node) []Secret {
	var key strings.Builder
	for _, schema := range schemas {
		fmt.Fprintf(&key, "%p", schema)
	}
	if _, known := b.index.results[key.String()]; !known {
		b.index.results[key.String()] = b.searchSecrets(schemas)
	}
	return slices.Clone(b.index.results[key.String()])
}

// searchSecrets returns the secret fields of schemas. If there are too many, it returns their
// enclosing objects instead, at the deepest level that stays within the limit.
func (b *builder) searchSecrets(schemas []*document.Node) []Secret {
	found, ok := b.index.search(schemas, 0, maxVisits)
	if ok {
		return found
	}
	level := 1
	found, _ = b.index.search(schemas, level, math.MaxInt)
	for ; level < maxDepth; level++ {
		finer, ok := b.index.search(schemas, level+1, maxCoarseVisits)
		if !ok {
			break
		}
		found = finer
	}
	return found
}

// unnamedSecrets handles a response that is itself a secret string, or a list or map of them.
func (x *secretIndex) unnamedSecrets(schema *document.Node) []Secret {
	leaf := schema
	var pointer strings.Builder
	for range maxDepth {
		if !leaf.Has("items") && !isMap(leaf) {
			break
		}
		leaf = x.spec.Resolve(cmp.Or(leaf.Get("items"), leaf.Get("additionalProperties")))
		pointer.WriteString("/*")
	}
	if leaf.Get("type").Str() != "string" || !x.describesCredentials(schema, maxDepth) {
		return nil
	}
	return []Secret{{Pointer: pointer.String()}}
}

// responseSchemas returns the schemas of an operation's responses whose status is wanted.
func (b *builder) responseSchemas(op document.Pointer, isWanted func(status string) bool) (schemas []*document.Node) {
	for status, response := range b.read.Lookup(op.To("responses")).Members() {
		if !isWanted(status) {
			continue
		}
		for _, content := range b.read.Resolve(response).Get("content").Members() {
			schemas = append(schemas, b.read.Resolve(content.Get("schema")))
		}
	}
	return schemas
}

// secretSearch searches the responses of an operation for secret fields.
type secretSearch struct {
	*secretIndex
	level  int                // if positive, values at this depth that may contain a secret are secret
	budget int                // remaining visits
	depths map[secretPart]int // the shallowest visit to each schema and pointer
	found  []Secret
}

// secretPart is a schema that contains a secret, and the pointer to its values.
type secretPart struct {
	at     document.Pointer
	schema *document.Node
}

// search returns the secret fields of schemas. level and budget are as in secretSearch, and ok is
// false if the budget runs out.
func (x *secretIndex) search(schemas []*document.Node, level, budget int) (found []Secret, ok bool) {
	s := secretSearch{secretIndex: x, level: level, budget: budget, depths: map[secretPart]int{}}
	for _, schema := range schemas {
		s.found = append(s.found, x.unnamedSecrets(schema)...)
		x.addSchema(schema)
		if x.hasSecret[schema] {
			s.visit("", schema, nil)
		}
	}
	if s.budget < 0 {
		return nil, false
	}
	slices.SortFunc(s.found, func(a, b Secret) int { return strings.Compare(a.Pointer, b.Pointer) })
	return slices.Compact(s.found), true
}

// visit adds a schema's secret fields to s.found. at points to the schema's values in the response
// body, and outer lists the schemas that enclose it.
func (s *secretSearch) visit(at document.Pointer, schema *document.Node, outer []*document.Node) {
	depth, visited := s.depths[secretPart{at, schema}]
	if visited && depth <= len(outer) {
		return
	}
	if s.level == 0 && len(outer) > maxDepth && slices.Contains(outer, schema) {
		// Cover everything from this depth down with one wildcard, because there may be a huge
		// number of paths.
		s.addAtAnyDepth(document.Pointer(strings.Repeat("/*", strings.Count(string(at), "/"))+"/**"), schema)
		return
	}
	if s.budget--; s.budget < 0 {
		return
	}
	s.depths[secretPart{at, schema}] = len(outer)
	if s.level > 0 && strings.Count(string(at), "/") == s.level {
		s.found = append(s.found, Secret{Pointer: string(at)})
		return
	}
	s.addProperties(at, schema)
	outer = append(outer, schema)
	for _, part := range s.partsWithSecrets(schema) {
		s.visit(at+part.at, part.schema, outer)
	}
}

// addProperties adds the secret properties that a schema declares itself.
func (s *secretSearch) addProperties(at document.Pointer, schema *document.Node) {
	for _, name := range s.ownSecrets[schema] {
		if s.credentials[schema] { // every setting in a credential is secret, whatever its name
			s.found = append(s.found, Secret{Pointer: string(at.To(name))})
		} else {
			s.found = append(s.found, s.secretsOf(at.To(name), schema.At("properties", name))...)
		}
	}
}

// addAtAnyDepth adds the secret properties of a schema and all its subschemas. at must end in "**".
func (s *secretSearch) addAtAnyDepth(at document.Pointer, schema *document.Node) {
	if _, visited := s.depths[secretPart{at, schema}]; visited {
		return
	}
	s.depths[secretPart{at, schema}] = 0
	s.addProperties(at, schema)
	for _, part := range s.partsWithSecrets(schema) {
		s.addAtAnyDepth(at, part.schema)
	}
}

// partsWithSecrets returns the results of containedSchemas that contain a secret.
func (x *secretIndex) partsWithSecrets(schema *document.Node) []secretPart {
	parts, known := x.parts[schema]
	if !known {
		for step, part := range x.containedSchemas(schema) {
			if part = x.spec.Resolve(part); x.hasSecret[part] {
				parts = append(parts, secretPart{step, part})
			}
		}
		x.parts[schema] = parts
	}
	return parts
}

// secretsOf returns the secret parts of a field with a secret name, which is usually the whole
// field. In Iceberg's maps of settings, such as config, however, only some entries are secret and
// clients need the rest. If all of the field's properties are such maps, it returns each of them.
func (s *secretSearch) secretsOf(at document.Pointer, schema *document.Node) []Secret {
	schema = s.spec.Resolve(schema)
	if !s.isIceberg || !strings.Contains(strings.ToLower(at.Last()), "config") {
		return []Secret{{Pointer: string(at)}}
	}
	if isMap(schema) {
		return []Secret{{Pointer: string(at), Entries: true}}
	}
	var settings []Secret
	for name, property := range schema.Get("properties").Members() {
		property = s.spec.Resolve(property)
		// Unwrap a $ref that has sibling keywords.
		if members := property.Get("allOf").Elements(); len(members) == 1 {
			property = s.spec.Resolve(members[0])
		}
		if !isMap(property) {
			return []Secret{{Pointer: string(at)}}
		}
		settings = append(settings, Secret{Pointer: string(at.To(name)), Entries: true})
	}
	if len(settings) == 0 {
		return []Secret{{Pointer: string(at)}}
	}
	return settings
}

// isMap reports whether a schema is an object with arbitrary keys and one schema for all values.
func isMap(schema *document.Node) bool {
	values := schema.Get("additionalProperties")
	return values != nil && values.Kind == document.Object && !schema.Has("properties")
}
