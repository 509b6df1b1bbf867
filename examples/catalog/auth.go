package main

import (
	"net/http"
	"strings"

	"github.com/onceberg/onceberg/runtime"
)

// users maps bearer tokens to user names. If it is empty, the server accepts every request and
// treats all clients as the same user.
var users = map[string]string{}

// authenticate rejects unknown tokens and sets the user as the request's principal. An idempotency
// key belongs to the first principal that uses it.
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
