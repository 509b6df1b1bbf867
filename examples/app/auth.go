package main

import (
	"context"
	"fmt"
	"time"

	"github.com/golang-jwt/jwt/v5"
	echojwt "github.com/labstack/echo-jwt/v4"
	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/runtime"
)

// authenticate accepts tokens signed with secret. echo-jwt stores each token with c.Set("user",
// token).
func authenticate(secret []byte) echo.MiddlewareFunc {
	return echojwt.WithConfig(echojwt.Config{
		SigningKey: secret,
		// Idempotency keys are bound to the principal, so a retry with a refreshed token still
		// matches.
		SuccessHandler: func(c echo.Context) {
			r := c.Request()
			c.SetRequest(r.WithContext(runtime.WithPrincipal(r.Context(), nameOf(c.Get("user").(*jwt.Token)))))
		},
	})
}

// userOf returns the current user's name from the context of a catalog function.
func userOf(ctx context.Context) string { return nameOf(ctx.Value("user").(*jwt.Token)) }

func nameOf(token *jwt.Token) string {
	name, _ := token.Claims.GetSubject() // newToken always sets it
	return name
}

func newToken(secret []byte, user string) (string, error) {
	claims := jwt.RegisteredClaims{Subject: user, ExpiresAt: jwt.NewNumericDate(time.Now().Add(24 * time.Hour))}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
}

func printToken(secret []byte, user string) error {
	token, err := newToken(secret, user)
	if err != nil {
		return err
	}
	fmt.Println(token)
	return nil
}
