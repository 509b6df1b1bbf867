// Command server serves the generated code of the router in its argument. It prints its URL.
package main

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
)

// handlers is keyed by router. The test adds a file for each router that registers it here.
var handlers = map[string]http.Handler{}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	fmt.Println("http://" + listener.Addr().String())
	panic(http.Serve(listener, addBasePath("/base", handlers[os.Args[1]])))
}

// addBasePath returns a handler that serves the same paths at the root and below a base path.
func addBasePath(base string, handler http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(base+"/", http.StripPrefix(base, handler))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, base+"/") {
			mux.ServeHTTP(w, r)
			return
		}
		handler.ServeHTTP(w, r)
	})
}
