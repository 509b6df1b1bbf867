package main

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// users maps bearer tokens to the names of their users. While it is empty, the server accepts
// all requests, and all clients are the same user.
var users = map[string]string{}

// authenticate stores the user of each request as its principal. An idempotency key belongs to the
// principal that used it first.
func authenticate(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		user, known := users[token]
		if !known && len(users) > 0 {
			runtime.WriteError(w, r, runtime.Errorf(http.StatusUnauthorized, "", "Unknown token"))
			return
		}
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), user)))
	})
}
