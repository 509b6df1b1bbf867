package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// AllMutations is the entry of Options.Also that stands for every mutation that is neither in
// Options.Except nor safe to repeat.
const AllMutations = "*"

var (
	// keyName matches names such as X-Idempotency-Token, and the headers of OASIS Repeatable Requests
	// and PayPal. Other request IDs are usually for tracing.
	keyName = regexp.MustCompile(`(?i)^[\w.-]*idempoten[cety]+([\w.-]*[_.-])?(key|token|id)$|^(repeatability|paypal)-request-id$`)
	// likelyName matches other names for a key, such as Idempotency-Reference, unless settingName
	// matches too. Mistaking a constant header for the key would swallow requests.
	likelyName  = regexp.MustCompile(`(?i)^[\w.-]*idempotenc[\w.-]*$`)
	settingName = regexp.MustCompile(`(?i)ttl|expir|time|window|scope|mode|policy|replay|retr[iy]|attempt|status|version|enabl|valid|check|requir`)
)

// KeyHeaders returns the distinct names of the idempotency key headers that the given operations
// declare. It skips reads, which ignore keys.
func KeyHeaders(d *document.Document, operations ...document.Pointer) []string {
	var names []string
	for _, at := range operations {
		if !(Operation{Method: strings.ToUpper(at.Last())}).Mutates() {
			continue
		}
		for _, name := range keyHeadersOf(d, at) {
			if !containsFold(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// keyHeadersOf returns an operation's key headers. If no name is clearly that of a key, a likely one
// that takes free text counts.
func keyHeadersOf(d *document.Document, operation document.Pointer) []string {
	item := document.Pointer("/paths").To(operation.Tokens()[1])
	var keys, likely []string
	for _, list := range []document.Pointer{item.To("parameters"), operation.To("parameters")} {
		for i := range d.Lookup(list).Elements() {
			at, parameter := d.ResolveAt(list.Index(i))
			name := parameter.Get("name").Str()
			isLikely := likelyName.MatchString(name) && !settingName.MatchString(name)
			if parameter.Get("in").Str() != "header" || (!isLikely && !keyName.MatchString(name)) {
				continue
			}
			f := &flattener{doc: d, discriminated: declaredDiscriminator}
			schema := f.flatten(at.To("schema"))
			hasOtherFormat := func(s schemaAt) bool { return s.Has("format") && s.Get("format").Str() != "uuid" }
			switch types := f.types(schema); {
			case slices.Contains(types, "boolean") || schema.has("enum", "const"): // a flag
			case keyName.MatchString(name):
				keys = append(keys, name)
			case allows(types, "string") && !slices.ContainsFunc(schema.parts, hasOtherFormat):
				likely = append(likely, name)
			}
		}
	}
	if keys == nil {
		return likely
	}
	return keys
}

// setKey sets the fields of op that say whether it accepts a key.
func (b *builder) setKey(op *Operation, itemAt document.Pointer, method string) {
	parameter := findKeyParameter(b.doc, b.header, itemAt, method)
	op.DeclaredAt = string(parameter)
	op.OtherKeyHeaders = slices.DeleteFunc(KeyHeaders(b.read, itemAt.To(method)), func(name string) bool {
		return strings.EqualFold(name, b.header)
	})
	switch {
	case !op.Mutates() || slices.Contains(b.opts.Except, op.ID):
		return
	case op.DeclaresKey():
		op.KeyRequired = b.doc.Resolve(b.doc.Lookup(parameter)).Get("required").True()
	case slices.Contains(b.opts.Also, op.ID), slices.Contains(b.opts.Also, AllMutations) && !b.isSafeToRepeat(*op):
		op.DeclaredAt = DeclaredByConfig
	case b.opts.DeclaresKeys && iceberg.Identify(op.ID, op.Method, op.Path).ID == "createView":
		op.DeclaredAt = DeclaredByDefault
	default:
		return
	}
	op.Idempotent = true
}

// isSafeToRepeat is Plan.IsSafeToRepeat for a mutation that has no rule yet.
func (b *builder) isSafeToRepeat(op Operation) bool {
	if standard, _, ok := iceberg.Recognize(op.Method, op.Path); ok && b.isIceberg {
		op.Rule.Effect = standard.Effect.String()
	}
	if stated, ok := b.opts.Rules[op.ID]; ok {
		op.Rule.Effect = stated.Effect
	}
	return (&Plan{IsIceberg: b.isIceberg}).IsSafeToRepeat(op)
}

// findKeyParameter returns the pointer to the idempotency key parameter of an operation or its path
// item, or "" if there is none.
func findKeyParameter(d *document.Document, header string, at document.Pointer, method string) document.Pointer {
	for _, p := range []document.Pointer{at.To(method, "parameters"), at.To("parameters")} {
		for i, parameter := range d.Lookup(p).Elements() {
			if d.IsHeader(parameter, header) {
				return p.Index(i)
			}
		}
	}
	return ""
}
