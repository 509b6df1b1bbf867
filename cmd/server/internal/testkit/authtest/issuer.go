// Package authtest provides a fake OpenID issuer for tests.
package authtest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Issuer is a fake OpenID issuer that publishes its keys at JWKSURL.
type Issuer struct {
	URL, JWKSURL string

	t         testing.TB
	mu        sync.Mutex
	down      bool
	key       *ecdsa.PrivateKey
	kid       int
	requests  map[string]int
	published []jose.JSONWebKey
}

// NewIssuer starts an issuer with one signing key.
func NewIssuer(t testing.TB) *Issuer {
	t.Helper()
	i := &Issuer{t: t, requests: map[string]int{}}
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", i.serve(func() any {
		return map[string]any{
			"issuer": i.URL, "jwks_uri": i.JWKSURL,
			"authorization_endpoint": i.URL + "/auth", "id_token_signing_alg_values_supported": []string{"RS256", "HS256", "none"},
		}
	}))
	mux.HandleFunc("/keys", i.serve(func() any { return jose.JSONWebKeySet{Keys: i.published} }))
	server := httptest.NewUnstartedServer(mux)
	// synctest.Wait would block on the goroutine that reads an idle connection.
	server.Config.SetKeepAlivesEnabled(false)
	server.Start()
	t.Cleanup(server.Close)
	i.URL, i.JWKSURL = server.URL, server.URL+"/keys"
	i.RotateKey(true)
	return i
}

// serve returns a handler that responds with the document as JSON.
func (i *Issuer) serve(document func() any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.requests[r.URL.Path]++
		if i.down {
			http.Error(w, "down", http.StatusBadGateway)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(document()); err != nil {
			i.t.Error(err)
		}
	}
}

// SetDown makes the issuer unavailable, or available again.
func (i *Issuer) SetDown(down bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.down = down
}

// RotateKey generates a new signing key. If removeOld is true, the issuer no longer publishes the
// previous keys.
func (i *Issuer) RotateKey(removeOld bool) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		i.t.Fatal(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.kid++
	i.key = key
	if removeOld {
		i.published = nil
	}
	i.published = append(i.published, jose.JSONWebKey{Key: key.Public(), KeyID: i.keyID(), Use: "sig"})
}

// keyID returns the ID of the newest key.
func (i *Issuer) keyID() string { return fmt.Sprintf("key-%d", i.kid) }

// Requests returns the number of requests for a path.
func (i *Issuer) Requests(path string) int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.requests[path]
}

// PublicKey returns the newest public key.
func (i *Issuer) PublicKey() crypto.PublicKey {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.key.Public()
}

// Token returns a token with the given claims, signed with the newest key.
func (i *Issuer) Token(claims map[string]any) string {
	i.t.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.sign(jose.ES256, i.key, i.keyID(), claims)
}

// TokenSignedWith is like Token but signs with the given key. The token's header still names the
// issuer's newest key.
func (i *Issuer) TokenSignedWith(algorithm jose.SignatureAlgorithm, key any, claims map[string]any) string {
	i.t.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.sign(algorithm, key, i.keyID(), claims)
}

func (i *Issuer) sign(algorithm jose.SignatureAlgorithm, key any, kid string, claims map[string]any) string {
	i.t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: algorithm, Key: key},
		(&jose.SignerOptions{}).WithType("JWT").WithHeader("kid", kid))
	if err != nil {
		i.t.Fatal(err)
	}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		i.t.Fatal(err)
	}
	return token
}
