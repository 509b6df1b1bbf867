package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/generator/plan"
)

func planOperation(t *testing.T, operation string) plan.Operation {
	t.Helper()
	const components = "components: {schemas: {Page: {type: object, properties: {sort: {type: array, items: {type: string}}}}}}\n"
	return mustBuild(t, post(operation+", responses: {'200': {description: d}}")+components, plan.Options{}).Operations[0]
}

func TestParameters(t *testing.T) {
	t.Parallel()
	const page, list = "{$ref: '#/components/schemas/Page'}", "{type: array, items: {type: string}}"
	for _, test := range []struct {
		in, text string
		want     plan.Parameter
	}{
		{"query", "schema: {type: [string, integer, 'null']}", plan.Parameter{}},
		{"query", "content: {application/json: {schema: {type: object}}}", plan.Parameter{}},
		{"query", "content: {text/plain: {schema: {type: string}}}", plan.Parameter{Type: plan.AsString}},
		{"query", "style: pipeDelimited, schema: " + list, plan.Parameter{Separator: "|"}},
		{"query", "allowReserved: true, schema: {type: string}", plan.Parameter{AllowReserved: true}},
		{"query", "schema: " + page, plan.Parameter{Type: plan.AsValues, Exploded: true, Others: []string{"other"}}},
		{"query", "explode: false, schema: " + page, plan.Parameter{Type: plan.AsValues, Separator: ","}},
		{"query", "style: deepObject, schema: " + page, plan.Parameter{Type: plan.AsValues}},
		{"query", "schema: {type: array, items: " + page + "}", plan.Parameter{Type: plan.AsValues}},
		{"query", "schema: {oneOf: [{type: string}, " + list + "]}", plan.Parameter{Type: plan.AsStrings}},
		{"header", "schema: " + page, plan.Parameter{Type: plan.AsString}},
		{"cookie", "explode: false, schema: " + list, plan.Parameter{}},
		{"cookie", "schema: " + list, plan.Parameter{Exploded: true}},
	} {
		op := planOperation(t, "parameters: [{name: other, in: query, schema: {}}, {name: p, in: "+test.in+", "+test.text+"}]")
		got, ok := op.Parameters[test.in+" p"]
		if diff := cmp.Diff(test.want, got); diff != "" || !ok {
			t.Errorf("%s parameter with %s: plan is missing or differs (-want +got):\n%s", test.in, test.text, diff)
		}
	}
}

func TestFormAsValues(t *testing.T) {
	t.Parallel()
	const page = "schema: {$ref: '#/components/schemas/Page'}"
	for media, want := range map[string]bool{
		page: false,
		page + ", encoding: {sort: {style: form, explode: true}}":                              false,
		page + ", encoding: {sort: {explode: false}}":                                          false,
		page + ", encoding: {sort: {style: pipeDelimited}, other: {explode: false}}":           false,
		page + ", encoding: {sort: {style: deepObject}}":                                       true,
		page + ", encoding: {other: {explode: false}}":                                         true,
		"schema: {anyOf: [{properties: {a: {type: string}}}, {properties: {b: {enum: [x]}}}]}": false,
		"schema: {properties: {f: {type: array, items: {type: object}}}}":                      true,
		"schema: {allOf: [{type: object, properties: {f: {type: object}}}]}":                   true,
		"schema: {oneOf: [{type: object, properties: {f: {type: integer}}}]}":                  true,
		"schema: {type: object, additionalProperties: {type: string}}":                         true,
		"schema: {type: array, items: {type: string}}":                                         true,
	} {
		if op := planOperation(t, "requestBody: {content: {application/x-www-form-urlencoded: {"+media+"}}}"); op.FormAsValues != want {
			t.Errorf("form with %s: FormAsValues = %t, want %t", media, op.FormAsValues, want)
		}
	}
}

func TestUnsplitFormListsWarn(t *testing.T) {
	t.Parallel()
	for other, want := range map[string]bool{"{type: string}": false, "{type: object}": true} {
		p := mustBuild(t, post("requestBody: {content: {application/x-www-form-urlencoded: {encoding: {list: {explode: false}}, "+
			"schema: {properties: {list: {type: array, items: {type: string}}, other: "+other+"}}}}}, responses: {'200': {description: d}}"), plan.Options{})
		if got := strings.Contains(fmt.Sprint(p.Warnings), "neither split nor checked"); got != want {
			t.Errorf("form with %s: got the warnings %v", other, p.Warnings)
		}
	}
}

func TestFormListInAVariantWarns(t *testing.T) {
	t.Parallel()
	p := mustBuild(t, post("requestBody: {content: {application/x-www-form-urlencoded: {encoding: {list: {explode: false}}, "+
		"schema: {oneOf: [{properties: {list: {type: array, items: {type: string}}}}, {properties: {a: {type: string}}}]}}}}, "+
		"responses: {'200': {description: d}}"), plan.Options{})
	if !strings.Contains(fmt.Sprint(p.Warnings), "neither split nor checked") {
		t.Errorf("got the warnings %v", p.Warnings)
	}
}
