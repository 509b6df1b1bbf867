package identity_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/identity"
)

func TestCredentialsIncludeOnlyIdentifyingFields(t *testing.T) {
	r := httptest.NewRequest("POST", "/?access_token=q&page=2", nil)
	for _, name := range []string{"Authorization", "X-Api-Key", "Idempotency-Key", "User-Agent", "Content-Type", "X-Request-Id"} {
		r.Header.Set(name, "h")
	}
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{Raw: []byte("certificate")}}}
	want := []string{"access_token\nq", "authorization\nh", "certificate", "x-api-key\nh"}
	if got := identity.Credentials(r); !slices.Equal(got, want) {
		t.Errorf("Credentials = %q, want %q", got, want)
	}
}

func TestBasicAuthCredentialsIncludeProcessSecret(t *testing.T) {
	r := httptest.NewRequest("POST", "/", nil)
	r.SetBasicAuth("alice", "guessable")
	if got := identity.Credentials(r); len(got) != 2 || !slices.Equal(got, identity.Credentials(r)) {
		t.Errorf("Credentials = %q, want the header and a constant secret", got)
	}
}

func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		name, value string
		is, mayBe   bool
	}{
		{"Authorization", "Bearer x", false, false},
		{"Authorization", "AWS4-HMAC-SHA256 x", true, true},
		{"Authorization", "DPoP x", true, true},
		{"X-Hub-Signature", "x", false, true},
	} {
		r := &http.Request{Header: http.Header{c.name: {c.value}}}
		if identity.IsSigned(r) != c.is || identity.MayBeSigned(r) != c.mayBe {
			t.Errorf("%v: IsSigned = %v, MayBeSigned = %v, want %v, %v", r.Header, identity.IsSigned(r), identity.MayBeSigned(r), c.is, c.mayBe)
		}
	}
}

func TestWatchKeepsFirstPrincipal(t *testing.T) {
	ctx, watch := identity.WatchPrincipal(t.Context())
	if watch.Name() != "" || identity.Principal(ctx) != "" {
		t.Errorf("new context: Name = %q, Principal = %q, want both empty", watch.Name(), identity.Principal(ctx))
	}
	ctx = identity.WithPrincipal(ctx, "alice")
	ctx = identity.WithPrincipal(ctx, "bob")
	if watch.Name() != "alice" || identity.Principal(ctx) != "bob" {
		t.Errorf("Name = %q, Principal = %q, want alice and bob", watch.Name(), identity.Principal(ctx))
	}
}
