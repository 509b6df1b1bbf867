package generator_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/emit"
)

func TestRegeneratingKeepsTheMeaningOfNames(t *testing.T) {
	t.Parallel()
	const spec = `openapi: 3.1.0
x-onceberg-go-names: true
paths:
  /bills:
    post:
      operationId: add_bill
      parameters: [{name: Idempotency-Key, in: header}, {name: shop_id, in: query, schema: {type: string}}]
      responses: {200: {content: {application/json: {schema: {$ref: "#/components/schemas/Bill"}}}}}
components:
  schemas:
    Bill:
      properties: {due_at: {type: string}, state: {enum: [in_use]}, paidAt: {type: string}, paid_at: {type: string}}
`
	const text = "{type: string}"
	for name, c := range map[string]struct{ old, new, want string }{
		"new property":      {"due_at:", "dueAt: " + text + ", due_at:", `Bill.DueAt stands for the property "due_at", but would now stand for the property "dueAt"`},
		"removed property":  {"paidAt: " + text + ", ", "", `Bill.PaidAt stands for the property "paidAt", but would now stand for the property "paid_at"`},
		"new value":         {"[in_use]", "[in_use, inUse]", `BillStateInUse stands for the value "in_use" of BillState, but would now stand for the value "inUse"`},
		"new parameter":     {"{name: shop_id", "{name: shopId, in: query, schema: " + text + "}, {name: shop_id", `AddBillInput.ShopID stands for the query parameter "shop_id"`},
		"new operation":     {"paths:", "paths:\n  /a: {put: {operationId: addBill}}", "API.AddBill stands for POST /bills, but would now stand for PUT /a"},
		"another header":    {"Idempotency-Key", "X-Idempotency-Key", `header: the key's header would change from "Idempotency-Key" to the spec's "X-Idempotency-Key"`},
		"renamed property":  {"due_at:", "dueAt: {type: string, x-go-name: NewDueAt}, due_at:", ""},
		"renamed value":     {"[in_use]", "[in_use, inUse], x-go-name: {inUse: Busy}", ""},
		"later in order":    {"due_at:", "due_at_: " + text + ", due_at:", ""},
		"respelled":         {"due_at:", "dueAt:", ""},
		"moved parameter":   {"in: query", "in: header", ""},
		"operation's route": {"  /bills:", "  /bills: {post: {operationId: addOldBill}}\n  /v2/bills:", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := generator.DefaultConfig()
			config.Spec, config.Out, config.Also = "api.yaml", t.TempDir(), []string{"*"}
			if _, err := generate([]byte(spec), config); err != nil {
				t.Fatal(err)
			}
			updated := []byte(strings.Replace(spec, c.old, c.new, 1))
			_, err := generate(updated, config)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("generate error = %v, want %q", err, c.want)
			}
			if err == nil {
				return
			}
			if stale, err := findStale([]byte(spec), config); stale != nil || err != nil {
				t.Errorf("the refused run changed %v (error: %v)", stale, err)
			}
			files, _ := filepath.Glob(filepath.Join(config.Out, "*.gen.go"))
			for _, file := range files {
				if err := os.Remove(file); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := generate(updated, config); err != nil {
				t.Errorf("a first run fails: %v", err)
			}
		})
	}
}

// generate renders spec and writes the files to c.Out.
func generate(spec []byte, c generator.Config) (*generator.Analysis, error) {
	a, files, err := generator.Settings{Config: c}.Render(spec)
	if err != nil {
		return nil, err
	}
	return a, a.Write(files)
}

// findStale returns the files in c.Out that generate would change.
func findStale(spec []byte, c generator.Config) ([]emit.StaleFile, error) {
	a, files, err := generator.Settings{Config: c}.Render(spec)
	if err != nil {
		return nil, err
	}
	return a.FindStale(files)
}

func TestRegeneratingReplacesDamagedFiles(t *testing.T) {
	t.Parallel()
	const spec = "openapi: 3.1.0\npaths: {/a: {post: {parameters: [{name: Idempotency-Key, in: header}]}}}\n"
	config := generator.DefaultConfig()
	config.Spec, config.Out = "api.yaml", t.TempDir()
	_, files, err := generator.Settings{Config: config}.Render([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	for tenths := 1; tenths < 10; tenths++ {
		for _, f := range files {
			cut := max(len(f.Text)*tenths/10, 100)
			damaged := string(f.Text[:min(cut, len(f.Text))]) + "\n<<<<<<< HEAD\n"
			if err := os.WriteFile(filepath.Join(config.Out, f.Name), []byte(damaged), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := generate([]byte(spec), config); err != nil {
			t.Errorf("after %d tenths: %v", tenths, err)
		}
	}
}
