// Package warmup prepares the state that all guards of a process share, for tests that run in synctest.Test.
package warmup

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// Compression stores and replays a large response. Call it in TestMain. The shared zstd encoder creates a
// channel at its first use, and a channel that was created in synctest.Test cannot be used by another test.
func Compression() {
	records, err := memory.New(memory.Options{})
	if err != nil {
		panic(err)
	}
	defer records.Close()
	guard, err := runtime.NewGuard(records, runtime.Config{})
	if err != nil {
		panic(err)
	}
	defer guard.Close(context.Background())
	op := &runtime.Operation{ID: "warmUp", Method: http.MethodPost, Path: "/", Idempotent: true, KeyHeader: "Idempotency-Key"}
	handler := guard.Handler(op, op.Path, func(w http.ResponseWriter, _ *http.Request) error {
		_, err := io.WriteString(w, `{"text":"`+strings.Repeat("x", 8<<10)+`"}`)
		return err
	})
	key := uuid.Must(uuid.NewV7()).String()
	for range 2 {
		r := httptest.NewRequestWithContext(context.Background(), op.Method, op.Path, http.NoBody)
		r.Header.Set(op.KeyHeader, key)
		handler.ServeHTTP(httptest.NewRecorder(), r)
	}
}
