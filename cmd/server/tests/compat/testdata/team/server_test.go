package team

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/sqlstore"
)

func TestRetry(t *testing.T) {
	for _, mode := range []runtime.Mode{runtime.ModeTransactional, runtime.ModeTwoPhase} {
		db, err := sqlstore.OpenDB(t.Context(), ":memory:", sqlstore.Options{})
		if err != nil {
			t.Fatal(err)
		}
		_, tableErr := db.Exec("CREATE TABLE namespaces (name TEXT PRIMARY KEY)")
		migrateErr := sqlstore.Migrate(t.Context(), db)
		records, storeErr := sqlstore.New(db, sqlstore.Options{})
		guard, guardErr := runtime.NewGuard(records, runtime.Config{Mode: mode})
		if err := errors.Join(tableErr, migrateErr, storeErr, guardErr); err != nil {
			t.Fatal(err)
		}
		handler := newHandler(newAPI(db), guard)
		createKey, dropKey := uuid.Must(uuid.NewV7()).String(), uuid.Must(uuid.NewV7()).String()
		const body = `{"namespace":["a","b"]}`
		for i, step := range []struct {
			method, path, body, key string
			status                  int
		}{
			{"GET", "/v1/config", "", "", 200},
			{"GET", "/v1/namespaces", "", "", 501},
			{"POST", "/v1/namespaces", `{}`, "", 400},
			{"POST", "/v1/namespaces", body, createKey, 200},
			{"POST", "/v1/namespaces", body, createKey, 200},
			{"POST", "/v1/namespaces", `{"namespace":["c"]}`, createKey, 422},
			{"DELETE", "/v1/namespaces/a%1Fb", "", dropKey, 204},
			{"POST", "/v1/namespaces", body, "", 200},
			{"DELETE", "/v1/namespaces/a%1Fb", "", dropKey, 204},
			{"POST", "/v1/namespaces", body, "", 409},
			{"DELETE", "/v1/namespaces/a%1Fb", "", "", 204},
			{"POST", "/v1/namespaces", body, "", 200},
		} {
			r, w := httptest.NewRequest(step.method, step.path, strings.NewReader(step.body)), httptest.NewRecorder()
			r.Header.Set("Content-Type", "application/json")
			if step.key != "" {
				r.Header.Set("Idempotency-Key", step.key)
			}
			if handler.ServeHTTP(w, r); w.Code != step.status {
				t.Errorf("%v, step %d: %d %s", mode, i, w.Code, w.Body)
			}
		}
		if err := errors.Join(guard.Close(t.Context()), records.Close(), db.Close()); err != nil {
			t.Error(err)
		}
	}
}
