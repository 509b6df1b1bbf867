package middleware

import (
	"net/http"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store/memory"
)

// BenchmarkGuardOnEcho measures a commit with an almost empty handler behind Protect, with the in-memory store.
//
//	go test ./tests/middleware -run '^$' -bench Guard -benchtime 50000x -count 5
//
// On two cores of a virtual AMD EPYC, the median commit takes 5 µs without the guard, 20 µs with no
// key, and 46 µs with a new key. A replay takes 54 µs, including the guard's call to loadTable.
func BenchmarkGuardOnEcho(b *testing.B) {
	const path = "/v1/namespaces/n/tables/t"
	table := []byte(`{"metadata-location":"m.json","metadata":{"table-uuid":"a"}}`)
	for _, kind := range []string{"no-guard", "no-key", "new-key", "replay"} {
		b.Run(kind, func(b *testing.B) {
			records, err := memory.New(memory.Options{MaxEntries: 1 << 30, MaxBytes: 1 << 40})
			if err != nil {
				b.Fatal(err)
			}
			guard, err := runtime.NewGuard(records, runtime.Config{})
			if err != nil {
				b.Fatal(err)
			}
			defer guard.Close(b.Context())
			e, key := echo.New(), ""
			e.Any(path, func(c echo.Context) error { return c.JSONBlob(http.StatusOK, table) })
			if kind != "no-guard" {
				echov4.Protect(e, guard)
			}
			for b.Loop() {
				if kind == "new-key" || kind == "replay" && key == "" {
					key = newKey()
				}
				if got := send(e, "POST "+path, key, "Authorization", "Bearer a"); got.Code != http.StatusOK {
					b.Fatalf("POST %s returned %d %s, want 200", path, got.Code, got.Body)
				}
			}
		})
	}
}
