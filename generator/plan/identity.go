package plan

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/generator/document"
)

// This file determines which parts of a request identify it and its caller.

// RequestField is a header, cookie or query parameter. It mirrors runtime.RequestField.
type RequestField struct{ In, Name string }

// setKeyShapes sets each keyed operation's KeyShape. Operations in Options.Also borrow the schema
// that the spec declares for other operations.
func (b *builder) setKeyShapes(p *Plan) {
	if b.isIceberg { // Iceberg's spec constrains keys only in prose
		return
	}
	common := ""
	for i, op := range p.Operations {
		if op.Idempotent && op.DeclaresKey() {
			parameter := findKeyParameter(b.read, b.header, document.Pointer("/paths").To(op.Path), strings.ToLower(op.Method))
			at, _ := b.read.ResolveAt(parameter)
			p.Operations[i].KeyShape = b.exact.addShape(b.exact.flatten(at.To("schema")))
			common = cmp.Or(common, p.Operations[i].KeyShape)
		}
	}
	for i := range p.Operations {
		if op := &p.Operations[i]; op.Idempotent {
			if !op.DeclaresKey() {
				op.KeyShape = common
			}
			if op.KeyShape == "" {
				op.KeyShape = "=string"
				b.exact.byName["=string"] = Shape{Name: "=string", Types: []string{"string"}}
			}
			b.exact.roots = append(b.exact.roots, op.KeyShape)
		}
	}
}

// setCredentials sets op.Credentials and op.RequiresAuth from the security requirements.
func (b *builder) setCredentials(op *Operation, at document.Pointer) {
	authorization := RequestField{"header", "Authorization"}
	alternatives := cmp.Or(b.read.Lookup(at.To("security")), b.read.Root.Get("security")).Elements()
	// Iceberg catalogs commonly run without authentication.
	op.RequiresAuth = len(alternatives) > 0 && !b.isIceberg
	for _, alternative := range alternatives {
		op.RequiresAuth = op.RequiresAuth && len(alternative.Fields) > 0
		for name := range alternative.Members() {
			scheme := b.read.Resolve(b.read.Root.At("components", "securitySchemes", name))
			field := authorization
			switch scheme.Get("type").Str() {
			case "mutualTLS":
				continue // the certificate is not a field of the request
			case "apiKey":
				field = newRequestField(scheme.Get("in").Str(), scheme.Get("name").Str())
			}

			isIcebergDefault := b.isIceberg && field == authorization
			if !isIcebergDefault && !slices.Contains(op.Credentials, field) {
				op.Credentials = append(op.Credentials, field)
			}
		}
	}
}

func newRequestField(in, name string) RequestField {
	if in == "header" {
		name = canonicalHeader(name)
	}
	return RequestField{in, name}
}

// perAttemptName matches the names of headers that may differ between attempts, lowercased and
// without separators. The patterns are deliberately narrow, because a false match would replay a
// response to a different request.
var perAttemptName = regexp.MustCompile(strings.Join([]string{
	// credentials
	`(authorization|authentication|auth|apikey|accesskey|subscriptionkey|secret|password|credentials?|jwt|signature|signatureinput|nonce)$`,
	`(^x?|access|auth|api|bearer|id|refresh|security|session|user|csrf|xsrf)token$`, `^x?(cookie|dpop|otp|sid|j?session(id)?|csrf|xsrf)$`,
	// tracing
	`^x?(b3|datadog|sentry|forwarded|stainless)`, `(trace(id|parent|state|context)?|spanid|correlationid|interactionid|baggage)$`,
	`^x?(ms|amzn?)?(client)?requestid$`, `^x?(amz|ms|request|signature)?(date|timestamp|timeout)$`,
	`^x?(retry|attempt)(count|number|attempt)?$`,
	// transport and content negotiation
	`^(accept(charset|encoding|language)?|content(type|length|encoding|md5|digest))$`,
	`^(digest|useragent|referer|via|xrealip|xicebergaccessdelegation)$`,
}, "|"))

// setSelectors sets op.Selectors to the declared headers and cookies that a retry must repeat.
func (b *builder) setSelectors(op *Operation) {
	for _, key := range slices.Sorted(maps.Keys(op.Parameters)) {
		in, name, _ := strings.Cut(key, " ")
		if in != "header" && in != "cookie" {
			continue
		}
		b.headerNames[strings.ToLower(name)] = true
		field := newRequestField(in, name)
		hasName := func(listed string) bool { return strings.EqualFold(listed, name) }
		isIgnored := slices.ContainsFunc(b.opts.IgnoredHeaders, hasName) || slices.Contains(op.Credentials, field) ||
			perAttemptName.MatchString(strings.NewReplacer("-", "", "_", "", ".", "").Replace(strings.ToLower(name)))
		isCompared := !isIgnored || slices.ContainsFunc(b.opts.ComparedHeaders, hasName)
		if op.Idempotent && isCompared {
			op.Selectors = append(op.Selectors, field)
		}
	}
}

// checkHeaderOptions returns an error if Options.ComparedHeaders or Options.IgnoredHeaders lists a
// name that no operation declares.
func (b *builder) checkHeaderOptions() error {
	for i, names := range [][]string{b.opts.ComparedHeaders, b.opts.IgnoredHeaders} {
		for _, name := range names {
			if !b.headerNames[strings.ToLower(name)] {
				setting := []string{"compared-headers", "ignored-headers"}[i]
				return fmt.Errorf("%s: no operation declares the header or cookie %q", b.opts.Source.Name(setting), name)
			}
		}
	}
	return nil
}
