// Command accounts sends one keyed request to each operation of spec.yaml, and prints the statuses and
// the number of handler runs. Its arguments are a DSN and a prefix for the keys.
package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"

	"example.com/accounts/api"
)

func main() {
	ctx := runtime.WithPrincipal(context.Background(), "ann")
	guard, closeGuard, err := sqlguard.Open(ctx, os.Args[1], runtime.Config{SealKey: make([]byte, 32)})
	if err != nil {
		panic(err)
	}
	defer closeGuard()

	runs := 0
	handler := runtime.Middleware(guard, api.Operations)(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		runs++
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"token":"new"}`)
	}))
	for _, path := range []string{"/users", "/keys", "/invitations/welcome"} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", path, strings.NewReader(`{"password":"tea"}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer a")
		r.Header.Set("Idempotency-Key", os.Args[2]+path)
		handler.ServeHTTP(w, r)
		fmt.Print(w.Code, " ")
	}
	fmt.Print("runs=", runs)
}
