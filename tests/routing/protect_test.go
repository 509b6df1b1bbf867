package routing

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
)

func TestProtectRejectsHandwrittenMistakes(t *testing.T) {
	t.Parallel()
	keyed := func(path string) *runtime.Operation {
		return &runtime.Operation{ID: "a", Method: "POST", Path: path, Idempotent: true, KeyHeader: keyHeader}
	}
	keyless := &runtime.Operation{ID: "a", Method: "POST", Path: "/a"}
	for _, test := range []struct {
		operations []*runtime.Operation
		want       string
	}{
		{[]*runtime.Operation{keyed("/tables/:table")}, "Path must have the form"},
		{[]*runtime.Operation{keyed("/tables?purge")}, "Path must have the form"},
		{[]*runtime.Operation{keyed("/tables/{rest...}")}, "Path must have the form"},
		{[]*runtime.Operation{keyless}, "no operation accepts"},
		{append(mustGenerate(t, "GET /b").operations, keyless), "no operation accepts"},
		{mustGenerate(t, "GET /b", "POST /c").operations[:1], "no operation accepts"},
		{mustGenerate(t, "POST /b/:x").operations, "Protect runs before your authentication"},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, test.want) {
					t.Errorf("%s: got the panic %q, want %q", test.operations[0].Endpoint(), got, test.want)
				}
			}()
			runtime.Protect(http.NotFoundHandler(), newGuard(t, runtime.Config{}), test.operations...)
		}()
	}
}

// Clients that see a key lifetime retry their mutations, which nothing would deduplicate here.
func TestSpecWithoutKeysAdvertisesNoLifetime(t *testing.T) {
	t.Parallel()
	const config = `{"defaults":{},"overrides":{}}`
	operations := mustGenerate(t, "GET /v1/config", "DELETE /v1/{prefix}/namespaces/{namespace}").operations
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, config) })
	for name, h := range map[string]http.Handler{
		"Protect":    runtime.Protect(handler, newGuard(t, runtime.Config{}), operations...),
		"Middleware": runtime.Middleware(newGuard(t, runtime.Config{}), operations)(handler),
	} {
		if w, _ := (&server{Handler: h}).send("GET", "/v1/config", ""); w.Body.String() != config {
			t.Errorf("%s: GET /v1/config returned %s, want %s", name, w.Body, config)
		}
	}
}

// Generated code declares its functions even without getConfig. The guard must still load the
// namespace separator from the application's own configuration route.
func TestAuthorizeLoadsHandwrittenConfig(t *testing.T) {
	t.Parallel()
	var levels []string
	guard := newGuard(t, runtime.Config{Authorize: func(_ context.Context, r *runtime.Request) (err error) {
		levels, err = r.NamespaceLevels()
		return err
	}})
	a := api{operations: []*runtime.Operation{generated.OperationDropNamespace}}
	s := &server{}
	mux := http.NewServeMux()
	mux.Handle("/", codec.NewRouter(s.routes(a, guard)))
	mux.HandleFunc("/v1/config", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"defaults":{},"overrides":{"namespace-separator":"."}}`)
	})
	s.Handler = runtime.Middleware(guard, a.operations)(mux)
	if w, _ := s.send("DELETE", "/v1/namespaces/a.b", ""); !slices.Equal(levels, []string{"a", "b"}) {
		t.Errorf("Authorize saw levels %q, want [a b]; response: %d %s", levels, w.Code, w.Body)
	}
}
