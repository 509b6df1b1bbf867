package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/conformance/internal/variant"
)

// sampleCase is the ID prefix of the cases that report failures of an unmodified sample.
const sampleCase = "sample"

// sample is a valid request from which package variant derives others.
type sample struct {
	// id distinguishes several samples of the same operation. It is optional.
	id string
	// covers is the update or requirement type whose fields are varied. If it is empty, the
	// remaining fields and the parameters are varied instead.
	covers string
	kind   rest.Kind
	// format is the format version that the table needs, if any.
	format int
	// feature names an optional feature; see tryFeature. A server that accepts the sample supports
	// the feature, and must then accept the variants too.
	feature string
	// omissionsOnly is true if another sample already varies the values of the same fields.
	omissionsOnly bool

	// setUp, if set, runs before the request. o has an unused name in an existing namespace.
	setUp func(r *caseRun, o *object)
	// before holds the updates of any additional setup commits.
	before []string
	// request must return the same structure for every object, including one without metadata.
	request func(o *object) rest.Request
	// check, if set, verifies the effect of a successful request, which may be a variant.
	check func(r *caseRun, o *object, q rest.Request, got rest.Response)
}

// variantCases derives cases from the samples and the given OpenAPI document. Each field that can
// be omitted gets its own case, a sample's remaining variants share one, and one more case sends
// the unmodified sample.
func variantCases(document []byte) (cases []definition) {
	declared, err := variant.Load(document)
	if err != nil {
		panic(err) // the spec is embedded
	}
	seen := map[string]bool{}
	for _, s := range samples() {
		q := s.request(s.placeholder())
		operation, subject := q.Operation().ID, cmp.Or(s.id, s.covers)
		if seen[operation+"/"+subject] {
			continue
		}
		seen[operation+"/"+subject] = true
		name := func(parts ...string) string {
			return operation + "/" + strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "-")
		}
		var values []variant.Variant
		control, earlier := name(sampleCase, subject), len(cases)
		for _, v := range declared.Derive(variant.Sample{Operation: operation, Format: cmp.Or(s.format, defaultFormat), Request: partsOf(q)}) {
			switch {
			case v.Subtype != s.covers:
			case v.Omits():
				d := newCase(name("omit", subject, v.Member), must, "", fmt.Sprintf("optional field %s can be omitted", v.Place),
					func(r *caseRun) { s.test(r, control, []variant.Variant{v}) }).covering(s.covers)
				d.omits = []string{v.Place}
				cases = append(cases, d)
			case !s.omissionsOnly:
				values = append(values, v)
			}
		}
		if len(values) > 0 {
			cases = append(cases, newCase(name("values", subject), should, "", "other valid values are accepted for "+fieldNames(values),
				func(r *caseRun) { s.test(r, control, values) }).covering(s.covers))
		}
		if len(cases) > earlier {
			cases = append(cases, newCase(control, should, "", "a request with its optional fields set succeeds", func(r *caseRun) {
				// If a variant or its control has already succeeded, there is no need to send the
				// sample again.
				if log, hasRun := r.log.read(control); log.controls != nil {
					r.reportControls(log.controls)
				} else if !hasRun {
					r.useFormat(s.format)
					s.send(r, r.nameGenerator(s.kind)(false), nil)
				}
			}).covering(s.covers))
		}
	}
	return cases
}

func fieldNames(variants []variant.Variant) string {
	names := rest.Map(variants, func(v variant.Variant) string { return v.Member })
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}

// placeholder returns a dummy object with enough metadata to give the sample's request its real
// structure.
func (s sample) placeholder() *object {
	staged := `{"format-version":%d,"last-column-id":3,"schemas":[{"type":"struct","schema-id":0,"fields":[` + columns + `]}]}`
	return &object{kind: s.kind, namespace: "n", name: "n", metadata: rest.AsObject(parse(fmt.Sprintf(staged, cmp.Or(s.format, defaultFormat))))}
}

// test sends variants of the sample, each to a new table or view.
func (s sample) test(r *caseRun, controlCase string, variants []variant.Variant) {
	var groups [][]trial[variant.Variant]
	for _, group := range variant.Combine(variants) {
		var trials []trial[variant.Variant]
		for _, v := range group {
			trials = append(trials, trial[variant.Variant]{v, v.ID(), v.String(), v.Refusable})
		}
		groups = append(groups, trials)
	}
	r.useFormat(s.format)
	next := r.nameGenerator(s.kind)
	testGroups(r, controlCase, groups, func(changes []variant.Variant) {
		if s.send(r, next(len(changes) > 0), changes); r.Err == nil {
			r.log.update(controlCase, func(*caseLog) {})
		}
	})
}

// nameGenerator returns a function that generates unused names in one new namespace. The name shows
// readers of the report whether an object was for a variant or for the unmodified sample.
func (r *caseRun) nameGenerator(k rest.Kind) func(isVariant bool) *object {
	first, n := r.newName(k), 0
	return func(isVariant bool) *object {
		if n++; isVariant {
			return first.sibling(k, fmt.Sprint("variant", n))
		}
		return first.sibling(k, fmt.Sprint("sample", n))
	}
}

// send prepares an object, sends the sample with the changes, and checks the effect.
func (s sample) send(r *caseRun, o *object, changes []variant.Variant) {
	feature := s.feature
	if len(changes) > 0 {
		feature = "" // testGroups runs the control before it counts a rejection
	}
	if s.setUp != nil {
		s.setUp(r, o)
	}
	for _, updates := range s.before {
		q := o.commitRequest("", updates)
		for _, v := range changes {
			v.Relink(q.Body)
		}
		refs := commitEffect(nil, rest.AsObject(q.Body))["refs"]
		if d := findMismatch("/refs", refs, o.update(r.sendValid(feature, q))["refs"]); d != nil && len(changes) == 0 {
			r.end(runner.Repeatsf("needs a ref that the server accepted but did not store: %s", d))
		}
	}
	q := s.request(o)
	parts := partsOf(q)
	for _, v := range changes {
		v.Apply(parts)
	}
	q = withParts(q, parts)
	if got := r.sendValid(feature, q); s.check != nil && r.Err == nil {
		s.check(r, o, q, got)
	}
}

// partsOf returns a copy of a request in the form of variant.Sample.Request.
func partsOf(q rest.Request) jsonObject {
	query := jsonObject{}
	parameters, _ := url.ParseQuery(q.Query) // the samples have valid queries
	for name := range parameters {
		query[name] = parameters.Get(name)
	}
	return jsonObject{variant.Body: rest.DecodeJSON(q.EncodedBody()), variant.Query: query, variant.Header: jsonObject{}}
}

// withParts is the inverse of partsOf.
func withParts(q rest.Request, parts jsonObject) rest.Request {
	text := func(value any) string {
		if list, ok := value.([]any); ok {
			return strings.Join(asStrings(list), ",")
		}
		return fmt.Sprint(value)
	}
	q.Body, q.Query, q.Header = parts[variant.Body], "", http.Header{}
	query := rest.AsObject(parts[variant.Query])
	for _, name := range slices.Sorted(maps.Keys(query)) {
		q = addQuery(q, name+"="+strings.ReplaceAll(rest.EscapeName(text(query[name])), "%2C", ","))
	}
	for name, value := range rest.AsObject(parts[variant.Header]) {
		q.Header.Set(name, text(value))
	}
	return q
}
