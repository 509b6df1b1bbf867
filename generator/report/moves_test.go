package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/internal/requestdiff"
	"github.com/onceberg/onceberg/generator/report"
)

func compare(t *testing.T, old, new string) report.Diff {
	t.Helper()
	config := generator.DefaultConfig()
	config.Spec = "shop.yaml"
	d, err := report.CompareWithCode(analyze(t, old, config), analyze(t, new, config))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// compareWithoutCode is a faster compare that leaves Diff.Go empty.
func compareWithoutCode(t *testing.T, old, new string) report.Diff {
	t.Helper()
	config := generator.Config{Spec: "shop.yaml", ValidateRequests: true}
	before, after := analyze(t, old, config), analyze(t, new, config)
	d := report.Compare(before, after)
	d.Requests = requestdiff.Compare(before, after)
	return d
}

// alarms returns the affected requests and the breaking spec changes, one per line.
func alarms(d report.Diff) (text string) {
	for _, c := range d.Requests {
		text += c.Place + " " + c.Effect + "\n"
	}
	for _, c := range d.Changes {
		if len(c.Breaks) > 0 {
			text += fmt.Sprintf("%s: %s -> %s\n", c.Place, c.Old, c.New)
		}
	}
	return text
}

// withSchema returns a spec whose operation has the given fields, with schema in place of SCHEMA.
// "@A" stands for a reference to the component A.
func withSchema(operation, schema, components string) string {
	if !strings.Contains(operation, "responses") {
		operation += ", responses: {'204': {description: ok}}"
	}
	spec := "openapi: 3.1.0\ninfo: {title: Shop, version: '1'}\npaths: {/x: {post: {operationId: call, " + operation + "}}}\n" +
		"components: {schemas: {" + components + "}}\n"
	const ref = "$ref: '#/components/schemas/"
	return strings.NewReplacer("@A", ref+"A'", "@B", ref+"B'").Replace(strings.ReplaceAll(spec, "SCHEMA", schema))
}

const (
	inBody      = "requestBody: {content: {application/json: {schema: SCHEMA}}}"
	inProperty  = "requestBody: {content: {application/json: {schema: {type: object, properties: {p: SCHEMA}}}}}"
	inItems     = "requestBody: {content: {application/json: {schema: {type: array, items: SCHEMA}}}}"
	inParameter = "parameters: [{name: p, in: query, schema: SCHEMA}]"
	inResponse  = "responses: {'200': {description: ok, content: {application/json: {schema: SCHEMA}}}}"

	url  = "{type: object, required: [url], properties: {url: {type: string, maxLength: 9}}}"
	file = "{type: object, required: [file], properties: {file: {type: string}}}"
)

// TestEquivalentSchemas edits a schema without changing its meaning. Each new schema has
// "maxLength: 9" somewhere, and lowering that in the same edit must be the only alarm.
func TestEquivalentSchemas(t *testing.T) {
	t.Parallel()
	const text = "{type: string, maxLength: 9}"
	const cat = "{type: object, required: [kind], properties: {kind: {const: cat}, name: " + text + "}}"
	const dog = "{type: object, required: [kind], properties: {kind: {const: dog}, name: {type: string}}}"
	const number = "{type: object, required: [v], properties: {v: {type: integer}}}"
	const word = "{type: object, required: [v], properties: {v: " + text + "}}"
	const node = "{type: object, properties: {name: " + text + ", next: NEXT}}"
	closed := func(schema string) string { return "{additionalProperties: false, " + schema[1:] }
	list := func(keyword string, schemas ...string) string {
		return "{" + keyword + ": [" + strings.Join(schemas, ", ") + "]}"
	}
	nodeOf := func(next string) string { return strings.Replace(node, "NEXT", next, 1) }
	choice := func(variants string) string {
		return "{type: object, properties: {a: " + text + ", b: {type: string}}, oneOf: [" + variants + "]}"
	}
	conditional := "{type: object, properties: {a: " + text + "}, if: {required: [a]}, then: {required: [b]}}"

	for name, c := range map[string]struct {
		old, oldComponents, new, newComponents string
		isScalar                               bool
	}{
		"a list of one type":    {old: text, new: "{type: [string], maxLength: 9}", isScalar: true},
		"reordered types":       {old: "{type: [string, integer], maxLength: 9}", new: "{type: [integer, string], maxLength: 9}"},
		"reordered oneOf":       {old: list("oneOf", url, file), new: list("oneOf", file, url)},
		"reordered allOf":       {old: list("allOf", url, file), new: list("allOf", file, url)},
		"reordered scalars":     {old: list("anyOf", text, "{type: integer}"), new: list("anyOf", "{type: integer}", text)},
		"reordered tags":        {old: list("anyOf", cat, dog), new: list("anyOf", dog, cat)},
		"reordered closed":      {old: list("anyOf", closed(url), closed(file)), new: list("anyOf", closed(file), closed(url))},
		"reordered field types": {old: list("oneOf", number, word), new: list("oneOf", word, number)},
		"reordered choice":      {old: choice("{required: [a]}, {required: [b]}"), new: choice("{required: [b]}, {required: [a]}")},
		"a scalar":              {old: text, new: "{@A}", newComponents: "A: " + text, isScalar: true},
		"a sibling":             {old: text, new: "{@A, maxLength: 9}", newComponents: "A: {type: string}"},
		"an alias":              {old: text, new: "{@A}", newComponents: "A: {@B}, B: " + text, isScalar: true},
		"an object":             {old: url, new: "{@A}", newComponents: "A: " + url},
		"a wrapper":             {old: url, new: "{description: text, allOf: [{@A}]}", newComponents: "A: " + url},
		"a conditional":         {old: conditional, new: "{@A}", newComponents: "A: " + conditional},
		"a list in a condition": {
			old: "{type: object, properties: {a: " + text + "}, not: {required: [b], properties: {b: {type: integer, minimum: 1}}}}",
			new: "{type: object, properties: {a: " + text + "}, not: {required: [b], properties: {b: {type: [integer], minimum: 1}}}}",
		},
		"a nullable": {
			old: "{type: [string, 'null'], maxLength: 9}", new: "{anyOf: [{@A}, {type: 'null'}]}", newComponents: "A: " + text,
		},
		"a union":   {old: list("oneOf", url, file), new: "{@A}", newComponents: "A: " + list("oneOf", file, url)},
		"a variant": {old: list("oneOf", url, file), new: list("oneOf", file, "{@A}"), newComponents: "A: " + url},
		"a member":  {old: list("allOf", url, file), new: list("allOf", file, "{@A}"), newComponents: "A: " + url},
		"nested members": {
			old: list("allOf", list("allOf", url, number), file), new: "{@B}",
			newComponents: "A: " + list("allOf", url, number) + ", B: " + list("allOf", "{@A}", file),
		},
		"overlapping variants": {
			old: list("anyOf", url, file), new: list("anyOf", "{@A}", "{@B}"), newComponents: "A: " + url + ", B: " + file,
		},
		"tagged variants": {
			old: list("oneOf", cat, dog), new: list("oneOf", "{@A}", "{@B}"), newComponents: "A: " + dog + ", B: " + cat,
		},
		"recursion": {old: nodeOf("{@A}"), oldComponents: "A: " + nodeOf("{@A}"), new: "{@A}", newComponents: "A: " + nodeOf("{@A}")},
		"recursion out of step": {
			old: "{@A}", oldComponents: "A: " + nodeOf(nodeOf("{@A}")),
			new: nodeOf("{@B}"), newComponents: "B: " + nodeOf(nodeOf("{@B}")),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			operations := []string{inBody, inProperty, inItems, inResponse}
			if c.isScalar {
				operations = append(operations, inParameter)
			}
			for _, operation := range operations {
				old, new := withSchema(operation, c.old, c.oldComponents), withSchema(operation, c.new, c.newComponents)
				if got := alarms(compareWithoutCode(t, old, new)) + alarms(compareWithoutCode(t, new, old)); got != "" {
					t.Errorf("%s: false alarms:\n%s", operation, got)
				}

				d := compareWithoutCode(t, old, strings.ReplaceAll(new, "maxLength: 9", "maxLength: 5"))
				got := alarms(d)
				if !strings.Contains(got, "maxLength: 9 -> 5") || (len(d.Requests) == 0) != (operation == inResponse) {
					t.Errorf("%s: want the lower maxLength in:\n%s", operation, got)
				}
				if slices.ContainsFunc(d.Changes, func(c report.Change) bool { return len(c.Breaks) > 0 && c.New != "5" }) {
					t.Errorf("%s: want only the lower maxLength in:\n%s", operation, got)
				}
			}
		})
	}
}

// A value with both properties matches both variants of an anyOf, and Visit chooses the first.
func TestReorderedOverlappingVariants(t *testing.T) {
	t.Parallel()
	const link, upload = "{type: object, required: [a], properties: {a: {type: [string, 'null']}}}", "{type: object, required: [b], properties: {b: {type: [string, 'null']}}}"
	for _, c := range []struct{ list, a, b string }{
		{"{anyOf: [%s, %s]}", url, file},
		{"{oneOf: [%s, %s]}", link, upload}, // both may be null
		{"{oneOf: [" + url + ", " + file + ", %s, %s]}", "{type: string, pattern: '^[a-z]+$'}", "{type: string, maxLength: 9}"},
	} {
		components := "A: " + c.a + ", B: " + c.b
		d := compare(t, withSchema(inBody, fmt.Sprintf(c.list, "{@A}", "{@B}"), components), withSchema(inBody, fmt.Sprintf(c.list, "{@B}", "{@A}"), components))
		if got := alarms(d); !strings.Contains(got, "may now pass values of") || len(d.Changes) > 0 {
			t.Errorf("%s: want only requests that reach another function, got:\n%s", components, got)
		}
	}
	d := compare(t, withSchema(inBody, "{anyOf: ["+url+", "+file+"]}", ""), withSchema(inBody, "{anyOf: ["+file+", "+url+"]}", ""))
	if got := alarms(d); !strings.Contains(got, "may now pass values of") || len(d.Changes) > 0 {
		t.Errorf("want only requests that reach another function, got:\n%s", got)
	}
}

func TestInlinedVariantLosesItsDiscriminatorValue(t *testing.T) {
	t.Parallel()
	const pet = "{type: object, required: [kind], properties: {kind: {type: string}}}"
	union := func(second string) string {
		return withSchema(inBody, "{discriminator: {propertyName: kind}, oneOf: [{@A}, "+second+"]}", "A: "+pet+", B: "+pet)
	}
	if got := alarms(compareWithoutCode(t, union("{@B}"), union(pet))); !strings.Contains(got, "mapping.B") {
		t.Errorf("want the value B in:\n%s", got)
	}
}

func TestMovedVariantRenamesGoTypes(t *testing.T) {
	t.Parallel()
	d := compare(t, withSchema(inBody, "{oneOf: ["+url+", "+file+"]}", ""), withSchema(inBody, "{oneOf: [{@A}, "+file+"]}", "A: "+url))
	isRemoved := func(c report.GoChange) bool {
		return c.Symbol == "CallRequestWithURL" && c.New == "" && len(c.Breaks) > 0
	}
	if !slices.ContainsFunc(d.Go, isRemoved) || alarms(d) != "" {
		t.Errorf("want only Go changes, got %+v and:\n%s", d.Go, alarms(d))
	}
}

func TestMovedSwaggerComponents(t *testing.T) {
	t.Parallel()
	const spec = `swagger: '2.0'
info: {title: Shop, version: '1'}
paths:
  /x:
    parameters: [{name: page, in: query, type: string}]
    post: {operationId: call, parameters: [%s, {name: body, in: body, schema: %s}], responses: {'200': %s}}
parameters: {Page: %s}
definitions: {Link: ` + url + `}
responses: {Done: {description: ok, schema: ` + file + `}}
`
	const page = "{name: page, in: query, type: integer}"
	inline := fmt.Sprintf(spec, page, url, "{description: ok, schema: "+file+"}", page)
	moved := func(parameter string) string {
		return fmt.Sprintf(spec, "{$ref: '#/parameters/Page'}", "{$ref: '#/definitions/Link'}", "{$ref: '#/responses/Done'}", parameter)
	}
	if got := alarms(compare(t, inline, moved(page))) + alarms(compare(t, moved(page), inline)); got != "" {
		t.Errorf("false alarms:\n%s", got)
	}
	got := alarms(compare(t, inline, moved(strings.Replace(page, "{", "{required: true, ", 1))))
	if !strings.Contains(got, "page is now required") || !strings.Contains(got, "required:  -> true") {
		t.Errorf("want the required parameter in:\n%s", got)
	}
}

// Trying each pair of variants at each level would take 4^40 steps.
func TestChainOfReorderedUnions(t *testing.T) {
	t.Parallel()
	chain := func(first, second string, limit int) string {
		components := "A: {$ref: '#/components/schemas/U0'}"
		for i := range 40 {
			const variant = "{type: object, required: [%s], properties: {%[1]s: {$ref: '#/components/schemas/U%d'}}}"
			components += fmt.Sprintf(", U%d: {oneOf: [%s, %s]}", i, fmt.Sprintf(variant, first, i+1), fmt.Sprintf(variant, second, i+1))
		}
		return withSchema(inBody, "{@A}", fmt.Sprintf("%s, U40: {type: string, maxLength: %d}", components, limit))
	}
	if got := alarms(compare(t, chain("a", "b", 9), chain("b", "a", 5))); !strings.Contains(got, "now has the constraint maxLength 5") {
		t.Errorf("want the lower maxLength in:\n%s", got)
	}
}

// A field's name must not be taken for a harmless keyword.
func TestChangedEncodingOfAField(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ids", "tags", "deprecated"} {
		form := func(encoding string) string {
			body := "requestBody: {content: {application/x-www-form-urlencoded: {schema: SCHEMA, encoding: {" + encoding + "}}}}"
			return withSchema(body, "{type: object, properties: {"+name+": {type: array, items: {type: string}}}}", "")
		}
		if got := alarms(compareWithoutCode(t, form(name+": {explode: false}"), form(""))); !strings.Contains(got, "encoding."+name) {
			t.Errorf("want the encoding of %s in:\n%s", name, got)
		}
	}
}
