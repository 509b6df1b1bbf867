package handlers

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/wire/pattern"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/codec"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

func openGuard(t *testing.T, file string, config runtime.Config) *runtime.Guard {
	t.Helper()
	guard, closeGuard, err := sqlguard.Open(t.Context(), "sqlite:"+file, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeGuard() })
	return guard
}

func TestWrongContentTypeDoesNotConsumeKey(t *testing.T) {
	t.Parallel()
	var api generated.API
	api.CreateNamespace = empty
	api.CommitTransaction = func(context.Context, generated.CommitTransactionInput) error { return nil }
	api.RenameTable = func(context.Context, generated.RenameTableInput) error {
		return runtime.Errorf(415, "", "from the function")
	}
	const name = `{"namespace":["n"],"name":"t"}`

	for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		for place, setUp := range setups {
			server := setUp(api, openGuard(t, filepath.Join(t.TempDir(), "keys.db"), runtime.Config{Mode: mode, Logger: slog.New(slog.DiscardHandler)}))
			for _, c := range []struct{ path, body, want string }{
				{"/v1/namespaces", name, "[415 415 200 200true]"},
				{"/v1/transactions/commit", `{"table-changes":[]}`, "[415 415 204 204true]"},
				{"/v1/tables/rename", `{"source":` + name + `,"destination":` + name + `}`, "[415 415 415 415true]"},
			} {
				key := uuid.Must(uuid.NewV7()).String()
				var got []string
				for _, contentType := range []string{"application/x-www-form-urlencoded", "", "application/json", "application/json"} {
					r := httptest.NewRequest(http.MethodPost, c.path, strings.NewReader(c.body))
					r.Header = http.Header{"Content-Type": {contentType}, "Idempotency-Key": {key}}
					w := httptest.NewRecorder()
					server.ServeHTTP(w, r)
					got = append(got, fmt.Sprint(w.Code, w.Header().Get("Idempotency-Replayed")))
				}
				if fmt.Sprint(got) != c.want {
					t.Errorf("%v, %s, %s: got %v, want %s", mode, place, c.path, got, c.want)
				}
			}
		}
	}
}

// A slow node can exceed a limit of validation with a valid request.
func TestCostlyValidationDoesNotConsumeKey(t *testing.T) {
	t.Parallel()
	op := generated.FindOperation("createNamespace")
	for _, mode := range []runtime.Mode{runtime.ModeTwoPhase, runtime.ModeTransactional} {
		limit := "the limit is 2s"
		compile := func(string, map[string]func(string) bool, func([]string) (bool, bool)) func([]byte, int, int, *pattern.Spent) (bool, string, int) {
			return func([]byte, int, int, *pattern.Spent) (bool, string, int) { return true, limit, 0 }
		}
		checker := codec.CheckerFor(codec.Shapes{"S": {Constraints: &codec.Constraints{Conditions: []codec.Condition{{}}, Compile: compile}}})
		guard := openGuard(t, filepath.Join(t.TempDir(), "keys.db"), runtime.Config{Mode: mode, Logger: slog.New(slog.DiscardHandler)})
		table := codec.NewRouteTable([]*runtime.Operation{op})
		table.Add(op, guard, func(w http.ResponseWriter, r *http.Request) error {
			request := codec.NewRequest(r, checker)
			if request.Body[generated.CreateNamespaceRequest]("S"); request.Err() != nil {
				return request.Err()
			}
			return codec.Respond(w, r, op, generated.CreateNamespaceResponse{})
		})
		server, key := codec.NewRouter(table.Routes()), uuid.Must(uuid.NewV7()).String()
		for _, want := range []int{http.StatusRequestEntityTooLarge, http.StatusOK} {
			r := httptest.NewRequest(http.MethodPost, "/v1/namespaces", strings.NewReader(`{"namespace":["n"]}`))
			r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {key}}
			w := httptest.NewRecorder()
			if server.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%v: got %d %s, want %d", mode, w.Code, w.Body, want)
			}
			limit = ""
		}
	}
}
