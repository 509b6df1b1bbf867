package runtime

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/onceberg/onceberg/internal/secretname"
)

// This file recognises the sender of a request if WithPrincipal has not run before the guard.

// principalWatch receives the principal of an authentication that runs after the guard.
type principalWatch struct{ seen atomic.Pointer[string] }

type principalWatchKey struct{}

func watchPrincipal(ctx context.Context) (context.Context, *principalWatch) {
	watch := &principalWatch{}
	return context.WithValue(ctx, principalWatchKey{}, watch), watch
}

func (w *principalWatch) name() string {
	if w != nil && w.seen.Load() != nil {
		return *w.seen.Load()
	}
	return ""
}

// processSecret is a part of the digests of passwords. Without it, a copy of the records would let
// an attacker test guesses.
var processSecret = rand.Text()

// credentialsOf returns the headers, query parameters and certificate of a request that identify its sender.
func credentialsOf(r *http.Request) (credentials []string) {
	add := func(fields map[string][]string) {
		for name, values := range fields {
			name = strings.ToLower(name)
			if !isCredential(name) {
				continue
			}
			credentials = append(credentials, name+"\n"+strings.Join(values, "\n"))
			isBasicAuth := len(values) > 0 && schemeOf(values[0]) == "basic"
			if isBasicAuth || strings.Contains(name, "pass") {
				credentials = append(credentials, processSecret)
			}
		}
	}
	add(r.Header)
	if r.URL.RawQuery != "" {
		add(r.URL.Query())
	}
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		credentials = append(credentials, string(r.TLS.PeerCertificates[0].Raw))
	}
	slices.Sort(credentials)
	return credentials
}

// isCredential judges a header or a parameter by its name in lower case.
func isCredential(name string) bool {
	if name == "user-agent" || strings.Contains(name, "idempot") { // they contain "user" and "key"
		return false
	}
	if strings.HasPrefix(name, "content-") || strings.HasPrefix(name, "accept") {
		return false
	}
	for _, word := range []string{"auth", "user", "principal", "identity", "tenant", "email", "cert", "key"} {
		if strings.Contains(name, word) {
			return true
		}
	}
	return secretname.Matches(name)
}

func schemeOf(authorization string) string {
	scheme, _, _ := strings.Cut(authorization, " ")
	return strings.ToLower(scheme)
}

// isSigned reports whether the credentials of a request are valid only for this request.
func isSigned(r *http.Request) bool {
	scheme := schemeOf(r.Header.Get("Authorization"))
	return strings.HasPrefix(scheme, "aws4-") || isOneOf(scheme, "dpop", "digest", "negotiate", "signature")
}

// digest returns a hash that differs for each key, so that records cannot be linked by it.
func (k *keyedRequest) digest(values ...string) string {
	h := newFieldHash()
	h.add(k.claim.Key, values...)
	sum := h.sum()
	return hex.EncodeToString(sum[:12])
}
