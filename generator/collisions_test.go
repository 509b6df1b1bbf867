package generator_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

const moreGoNames = "x-onceberg-go-names: true"

func analysisOf(t *testing.T, spec string, c generator.Config) *generator.Analysis {
	t.Helper()
	a, err := generator.Settings{Config: c}.Analyze([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// TestHeavyCollisions generates each spec twice: first with the CURE placeholder removed, then with
// an x-go-name in its place and the setting that the warning recommends.
func TestHeavyCollisions(t *testing.T) {
	t.Parallel()
	withPing := func(item string) string {
		return strings.Replace(specWith("A: {type: string}"), "{get: {operationId: ping}}", item, 1)
	}
	for name, c := range map[string]struct {
		spec, warning, before, cure, after string
	}{
		"properties": {
			spec:    specWith("A: {properties: {dueAt: {type: boolean CURE}, due_at: {type: string}}}"),
			warning: `the property "dueAt" and the property "due_at" map to the same Go name DueAt, which goes to the property "dueAt"`,
			before:  "DueAt *bool", cure: "Late", after: "Late *bool|DueAt *string",
		},
		"inherited properties": {
			spec:    specWith("A: {allOf: [{@B}], properties: {due_at: {type: string}}}", "B: {properties: {dueAt: {@C CURE}}}", "C: {type: boolean}"),
			warning: `goes to the property "dueAt"`, before: "DueAt *C", cure: "Late", after: "Late *C|DueAt *string",
		},
		"parameters": {
			spec:    withPing("{parameters: [{name: sort_by, in: query}], get: {parameters: [{name: sortBy, in: query CURE}]}}"),
			warning: `goes to the query parameter "sortBy"`, before: "SortBy *string `query:\"sortBy",
			cure: "Order", after: "Order *string `query:\"sortBy|SortBy *string `query:\"sort_by",
		},
		"parameters in two places": {
			spec:    withPing("{parameters: [{name: tag, in: query CURE}], get: {parameters: [{name: Tag, in: header}]}}"),
			warning: `goes to the query parameter "tag"`, before: "Tag *string `query",
			cure: "Label", after: "Label *string `query|Tag *string `header",
		},
		"constants": {
			spec:    specWith("A: {type: string, enum: [inUse, in_use] CURE}"),
			warning: `goes to the value "inUse" of A`, before: `AInUse A = "inUse"`,
			cure: "{inUse: Busy}", after: `ABusy A = "inUse"|AInUse A = "in_use"`,
		},
		"constants of two enums": {
			spec:    specWith("A: {properties: {b: {enum: [big_cat] CURE}, b_big: {enum: [cat]}}}"),
			warning: `goes to the value "big_cat" of AB`, before: "ABBigCat AB =",
			cure: "{big_cat: Lion}", after: "ABLion AB =|ABBigCat ABBig =",
		},
		"a constant and a schema": {
			spec:    specWith("A: {properties: {p: {enum: [x] CURE}, q: {@APX}}}", "APX: {type: integer}"),
			warning: "goes to the schema APX", before: "APXValue AP", cure: "{x: Cross}", after: "APCross AP",
		},
		"operations": {
			spec:    withPing("{get: {operationId: addNote CURE}, put: {operationId: add_note}}"),
			warning: "already taken by GET /ping;", before: "handleAddNote serves GET /ping",
			cure: "Annotate", after: "handleAnnotate serves GET /ping|handleAddNote serves PUT /ping",
		},
		"a derived operationId": {
			spec:    withPing("{get: {}, put: {operationId: getPing CURE}}"),
			warning: "already taken by PUT /ping;", before: "handleGetPing serves PUT /ping",
			cure: "Pong", after: "handlePong serves PUT /ping|handleGetPing serves GET /ping",
		},
		"operations with initialisms": {
			spec: withPing("{get: {operationId: findId}, put: {operationId: findID CURE}}"), warning: `goes to the operation "findID"`, before: "handleFindID serves PUT /ping",
			cure: "Search", after: "handleSearch serves PUT /ping|handleFindID serves GET /ping",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := defaultConfig()
			config.DocComments = generator.NoComments
			for _, config.GoNames = range []bool{false, true} {
				for _, warning := range []string{c.warning, "x-go-name"} {
					expectCode(t, strings.Replace(c.spec, " CURE", "", 1), config, c.before, warning)
				}
				cured := strings.Replace(c.spec, " CURE", ", x-go-name: "+c.cure, 1)
				warning := analysisOf(t, strings.Replace(c.spec, " CURE", "", 1), config).Warnings[0]
				chosen := config
				chosen.GoNames = config.GoNames || strings.Contains(warning, `"go-names: true"`)
				switch {
				case strings.HasSuffix(name, "properties"), strings.HasPrefix(name, "parameters") && config.GoNames:
				case config.GoNames:
					expectCode(t, cured, config, c.before, c.warning)
				default:
					expectCode(t, cured, config, c.before, "x-go-name", "x-go-name") // one warning says that it is ignored
				}
				if strings.Contains(warning, moreGoNames) {
					cured += "\n" + moreGoNames
				}
				expectCode(t, cured, chosen, c.after)
			}
		})
	}
}

func TestNamesWithoutFieldsDoNotCollide(t *testing.T) {
	t.Parallel()
	spec := specWith("A: {type: string}", "Unused: {properties: {a_b: {enum: [c_d, cD]}, aB: {type: string}}}")
	spec = strings.Replace(spec, "operationId: ping", "parameters: [{name: Idempotency-Key, in: header}, {name: idempotencyKey, in: query}]", 1)
	config := defaultConfig()
	expectCode(t, spec, config, "IdempotencyKey *string `query")
}

// Settings and stored request hashes contain the operation ID, so an x-go-name is never used as
// one.
func TestGoNameIsNotUsedAsOperationID(t *testing.T) {
	t.Parallel()
	const first = "{get: {operationId: addNote, x-go-name: Annotate}, put: {operationId: add_note}}"
	const second = "{get: {operationId: addNote}, put: {operationId: add_note, x-go-name: Annotate}}"
	config := defaultConfig()
	config.GoNames = true
	for _, c := range []struct{ item, setting, want string }{
		{first, "", "addNote putPing"},
		{second, "", "addNote putPing"},
		{first, moreGoNames, "getPing add_note"},
		{second, moreGoNames, "addNote putPing"},
		{"{get: {operationId: a, x-go-name: B}, put: {x-go-name: C}}", moreGoNames, "a putPing"},
	} {
		spec := strings.Replace(specWith("A: {type: string}"), "{get: {operationId: ping}}", c.item, 1) + "\n" + c.setting
		ids := map[string]string{}
		for _, op := range analysisOf(t, spec, config).Plan.Operations {
			if op.Path == "/ping" {
				ids[op.Method] = op.ID
			}
		}
		if got := ids["GET"] + " " + ids["PUT"]; got != c.want {
			t.Errorf("%s with %q: operation IDs = %s, want %s", c.item, c.setting, got, c.want)
		}
	}
}

func TestOperationGoNameCollision(t *testing.T) {
	t.Parallel()
	const item = "{get: {operationId: read, x-go-name: Write}, put: {operationId: write}}"
	spec := strings.Replace(specWith("A: {type: string}"), "{get: {operationId: ping}}", item, 1) + "\n" + moreGoNames
	expectCode(t, spec, defaultConfig(), "handleRead serves GET /ping|handleWrite serves PUT /ping", "another operation already has the Go name Write")
}
