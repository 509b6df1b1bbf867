package main

import (
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/onceberg/onceberg/runtime"
)

// authenticate accepts the tokens of an identity provider, as docs/tasks/authenticate.md describes.
func authenticate(next http.Handler) http.Handler {
	parser := jwt.NewParser(jwt.WithValidMethods([]string{"RS256"}), jwt.WithExpirationRequired(), jwt.WithLeeway(time.Minute),
		jwt.WithIssuer(os.Getenv("TOKEN_ISSUER")), jwt.WithAudience(os.Getenv("TOKEN_AUDIENCE")))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var claims jwt.RegisteredClaims
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if _, err := parser.ParseWithClaims(token, &claims, publicKey); err != nil {
			runtime.WriteError(w, r, runtime.Errorf(http.StatusUnauthorized, "", "Invalid token: %v", err))
			return
		}
		next.ServeHTTP(w, r.WithContext(runtime.WithPrincipal(r.Context(), claims.Subject)))
	})
}

func publicKey(*jwt.Token) (any, error) {
	return jwt.ParseRSAPublicKeyFromPEM([]byte(os.Getenv("TOKEN_KEY")))
}
