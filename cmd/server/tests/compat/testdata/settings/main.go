// Command settings sends a keyed createTable and a keyed commit to a catalog whose mutations and loads
// differ. It prints each status, where the response came from, and the number of handler runs. Its
// arguments are a DSN, a digit for the keys and a user.
package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/sqlguard"
)

var (
	file   = `{"table-uuid":"u","properties":{"from":"written","a":"` + strings.Repeat("x", 40<<10) + `"}}`
	config runtime.Config
	wrote  = func(context.Context, string, []byte) {}
)

func main() {
	guard, closeGuard, err := sqlguard.Open(context.Background(), os.Args[1], config)
	if err != nil {
		panic(err)
	}
	defer closeGuard()

	runs := 0
	catalog := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method == http.MethodGet:
			fmt.Fprint(w, `{"metadata-location":"s3://w/3","metadata":{"table-uuid":"u","properties":{"from":"loaded"}},"config":{"sk":"loaded"}}`)
			return
		case strings.HasSuffix(r.URL.Path, "/tables"):
			fmt.Fprint(w, `{"metadata-location":"s3://w/1","metadata":{"table-uuid":"u"},"config":{"sk":"written"}}`)
		default:
			wrote(r.Context(), "s3://w/2", []byte(file))
			fmt.Fprint(w, `{"metadata-location":"s3://w/2","metadata":`+file+`}`)
		}
		runs++
	})
	server := runtime.Protect(runtime.Middleware(guard, runtime.IcebergOperations())(catalog), guard)
	for i, path := range []string{"/v1/namespaces/n/tables", "/v1/namespaces/n/tables/t"} {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", path, strings.NewReader(`{"name":"t","requirements":[],"updates":[]}`))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+os.Args[3])
		r.Header.Set("Idempotency-Key", fmt.Sprint("00000000-0000-7000-8000-0000000000", os.Args[2], i))
		server.ServeHTTP(w, r)
		fmt.Print(w.Code, " ", regexp.MustCompile("written|loaded").FindString(w.Body.String()), " ")
	}
	fmt.Print("runs=", runs)
}
