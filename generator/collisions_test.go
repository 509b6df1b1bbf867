package generator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestCollisions generates each spec twice: the word CURE is first removed, and then replaced by an x-go-name.
func TestCollisions(t *testing.T) {
	t.Parallel()
	withPing := func(item string) string {
		return strings.Replace(specWith("A: {type: string}"), "{get: {operationId: ping}}", item, 1)
	}
	for name, c := range map[string]struct {
		spec, warning, before, cure, after string
		needsInitialisms                   bool
	}{
		"properties": {
			spec:    specWith("A: {properties: {dueAt: {type: boolean CURE}, due_at: {type: string}}}"),
			warning: `the property "dueAt" and the property "due_at" want the Go name DueAt, and the property "dueAt" has got it`,
			before:  "DueAt *bool", cure: "Late", after: "Late *bool|DueAt *string",
		},
		"inherited properties": {
			spec:    specWith("A: {allOf: [{@B}], properties: {due_at: {type: string}}}", "B: {properties: {dueAt: {@C CURE}}}", "C: {type: boolean}"),
			warning: `"dueAt" has got it`, before: "DueAt *C", cure: "Late", after: "Late *C|DueAt *string",
		},
		"parameters": {
			spec:    withPing("{parameters: [{name: sort_by, in: query}], get: {parameters: [{name: sortBy, in: query CURE}]}}"),
			warning: `the query parameter "sortBy" has got it`, before: "SortBy *string `query:\"sortBy",
			cure: "Order", after: "Order *string `query:\"sortBy|SortBy *string `query:\"sort_by",
		},
		"parameters in two places": {
			spec:    withPing("{parameters: [{name: tag, in: query CURE}], get: {parameters: [{name: Tag, in: header}]}}"),
			warning: `the query parameter "tag" has got it`, before: "Tag *string `query",
			cure: "Label", after: "Label *string `query|Tag *string `header",
		},
		"constants": {
			spec:    specWith("A: {type: string, enum: [inUse, in_use] CURE}"),
			warning: `the value "inUse" of A has got it`, before: `AInUse A = "inUse"`,
			cure: "{inUse: Busy}", after: `ABusy A = "inUse"|AInUse A = "in_use"`,
		},
		"constants of two enums": {
			spec:    specWith("A: {properties: {b: {enum: [big_cat] CURE}, b_big: {enum: [cat]}}}"),
			warning: `the value "big_cat" of AB has got it`, before: "ABBigCat AB =",
			cure: "{big_cat: Lion}", after: "ABLion AB =|ABBigCat ABBig =",
		},
		"a constant and a schema": {
			spec:    specWith("A: {properties: {p: {enum: [x] CURE}, q: {@APX}}}", "APX: {type: integer}"),
			warning: "the schema APX has got it", before: "APXValue AP", cure: "{x: Cross}", after: "APCross AP",
		},
		"operations": {
			spec:    withPing("{get: {operationId: addNote CURE}, put: {operationId: add_note}}"),
			warning: "GET /ping, which has got the name", before: "GET /ping AddNote func",
			cure: "Annotate", after: "GET /ping Annotate func|PUT /ping AddNote func",
		},
		"a derived operationId": {
			spec:    withPing("{get: {}, put: {operationId: getPing CURE}}"),
			warning: "PUT /ping, which has got the name", before: "PUT /ping GetPing func",
			cure: "Pong", after: "PUT /ping Pong func|GET /ping GetPing func",
		},
		"operations with initialisms": {
			spec: withPing("{get: {operationId: findId}, put: {operationId: findID CURE}}"), needsInitialisms: true,
			warning: `the operation "findID" has got it`, before: "PUT /ping FindID func",
			cure: "Search", after: "PUT /ping Search func|GET /ping FindID func",
		},
	} {
		for _, models := range []int{1, 2} {
			if c.needsInitialisms && models == 1 {
				continue
			}
			t.Run(fmt.Sprint(name, "/", models), func(t *testing.T) {
				t.Parallel()
				config := defaultConfig()
				config.Models = models
				config.DocComments = generator.NoComments
				for _, config.GoNames = range []bool{false, true} {
					for _, warning := range []string{c.warning, "x-go-name"} {
						expectCode(t, strings.Replace(c.spec, " CURE", "", 1), config, c.before, warning)
					}
					expectCode(t, strings.Replace(c.spec, " CURE", ", x-go-name: "+c.cure, 1), config, c.after)
				}
			})
		}
	}
}

func TestNamesWithoutFieldsDoNotCollide(t *testing.T) {
	t.Parallel()
	spec := specWith("A: {type: string}", "Unused: {properties: {a_b: {enum: [c_d, cD]}, aB: {type: string}}}")
	spec = strings.Replace(spec, "operationId: ping", "parameters: [{name: Idempotency-Key, in: header}, {name: idempotencyKey, in: query}]", 1)
	config := defaultConfig()
	for _, config.Models = range []int{1, 2} {
		expectCode(t, spec, config, "IdempotencyKey *string `query")
	}
}

func TestSharedParameterKeepsItsNameWithoutCollision(t *testing.T) {
	t.Parallel()
	const item = "{parameters: [{name: tag, in: query, x-go-name: Label}], put: {}, get: {parameters: [{name: Tag, in: header}]}}"
	spec := strings.Replace(specWith("A: {type: string}"), "{get: {operationId: ping}}", item, 1)
	expectCode(t, spec, defaultConfig(), "GetPingInput struct { Label *string|PutPingInput struct { Tag *string")
}
