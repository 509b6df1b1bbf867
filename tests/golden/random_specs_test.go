package golden

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
)

var (
	randomSpecs = flag.Int("specs", 200, "number of specs in TestHeavyRandomSpecs")
	firstSpec   = flag.Int("first-spec", 0, "number of the first spec in TestHeavyRandomSpecs")
)

// TestHeavyRandomSpecs generates code from small random specs and sends it random requests. Unless
// the generator rejects the spec, the operation's function must receive exactly the values sent,
// and the client exactly the function's random result and headers, in both the response and its
// replay.
func TestHeavyRandomSpecs(t *testing.T) {
	t.Parallel()
	const batch = 100 // specs that are compiled together
	generated, refused, lossy := 0, 0, 0
	for first := *firstSpec; first < *firstSpec+*randomSpecs; first += batch {
		version := []string{"3.0.3", "3.1.0"}[first/batch%2]
		paths, schemas := members{}, members{}
		for id := first; id < first+inputs(min(batch, *firstSpec+*randomSpecs-first)); id++ {
			w := specWriter{rand.New(rand.NewPCG(uint64(id), 0)), id, version == "3.1.0"}
			path, item, own := w.spec()
			if isRefused(t, specText(version, members{path: item}, own)) {
				refused++
				continue
			}
			paths[path] = item
			maps.Copy(schemas, own)
		}
		generated += len(paths)
		if len(paths) > 0 {
			lossy += checkRequests(t, specText(version, paths, schemas))
		}
	}
	t.Logf("%d specs: %d generated, %d refused, %d lossy", generated+refused, generated, refused, lossy)
	if generated < inputs(*randomSpecs)*9/10 {
		t.Error("the generator rejected more than a tenth of the specs")
	}
}

func specText(version string, paths, schemas members) []byte {
	return encodeJSON(members{"openapi": version, "info": members{"title": "random", "version": "1"}, "paths": paths, "components": members{"schemas": schemas}})
}

// isRefused reports whether the generator rejects spec. It fails the test if the error has no
// position.
func isRefused(t *testing.T, spec []byte) bool {
	t.Helper()
	_, _, err := generator.Settings{Config: specConfig("api.json")}.Render(spec)
	if _, ok := errors.AsType[*document.Error](err); err != nil && !ok {
		t.Fatalf("an error without a position: %v\n%s", err, spec)
	}
	return err != nil
}

// startServer generates the handlers for spec, and serves them with testdata/requests.
func startServer(t *testing.T, spec []byte, validate bool) (*generator.Analysis, *harness) {
	t.Helper()
	m := newModule(t)
	c := specConfig("api.json")
	c.Router, c.ValidateRequests = "http", validate
	a := m.generate(t, "specs", spec, c)
	visitors := "package specs\n\nvar Visitors = map[string]any{\n"
	for _, name := range sortedKeys(declaredTypes(t, m.path("specs"))) {
		if union, ok := strings.CutSuffix(name, "Funcs"); ok {
			visitors += fmt.Sprintf("%q: *new(%s),\n", union, name)
		}
	}
	m.write(t, "specs/visitors.go", []byte(visitors+"}\n"))
	m.write(t, "main.go", read(t, "testdata/requests/main.go"))
	return a, startHarness(t, m.build(t, "."), "")
}

// checkRequests sends requests to every operation in spec, and returns how many operations lose
// data.
func checkRequests(t *testing.T, spec []byte) int {
	t.Helper()
	a, h := startServer(t, spec, false)
	lossy := 0
	for path, item := range a.Read.Root.Get("paths").Members() {
		operation := item.Get("post")
		passed := t.Run(operation.Get("operationId").Str(), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				w := &requestWriter{t: t, values: instances{doc: a.Read}}
				if !w.write("POST", path, item) {
					return
				}
				if problem := h.send(w, drawResponse(t, w.values, operation)); problem != "" {
					t.Fatalf("%s\nrequest: POST %s %v %q\npath item: %s", problem, w.Target, w.Header, w.Body, item.JSON())
				}
			})
		})
		if !passed {
			lossy++
		}
	}
	return lossy
}

// send sends w's request. It compares the response and its replay with want, and the values that
// the operation's function received with those sent. It describes the first difference, or returns
// "" if there is none.
func (h *harness) send(w *requestWriter, want drawnResponse) string {
	var result served
	w.Header.Set(keyHeader, uuid.Must(uuid.NewV7()).String())
	if err := h.exchange(members{"Target": w.Target, "Header": w.Header, "Body": w.Body, "Result": want}, &result); err != nil {
		return err.Error()
	}
	if problem := want.compare(result.Response); problem != "" {
		return "response: " + problem
	}
	if problem := want.compare(result.Replay); problem != "" || result.Calls != 1 {
		return fmt.Sprintf("replay after %d calls: %s", result.Calls, problem)
	}
	for name, check := range w.checks {
		received, ok := result.Received[name]
		if !ok {
			return name + " is missing"
		}
		if problem := check(received); problem != "" {
			return name + ": " + problem
		}
	}
	for name, value := range result.Received {
		if w.checks[name] == nil && name != "header Content-Type" && newTextCheck(w.Header.Get("Cookie"))(value) != "" {
			return fmt.Sprintf("%s was not sent: %s", name, value)
		}
	}
	return ""
}
