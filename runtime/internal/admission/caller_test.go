package admission_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
)

func newCaller(recent *admission.Callers, token string) *admission.Caller {
	r := httptest.NewRequest("POST", "/", nil)
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return &admission.Caller{Recent: recent, Request: r, Entered: r}
}

func equal[T comparable](t *testing.T, name string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s = %+v, want %+v", name, got, want)
	}
}

func TestAcceptanceEndsOnRejectionOrExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := admission.NewCallers()
		alice := newCaller(recent, "alice")
		alice.NoteAccepted()
		equal(t, "the same token", newCaller(recent, "alice").IsAccepted(), true)
		equal(t, "another token", newCaller(recent, "bob").IsAccepted(), false)
		alice.NoteRefused()
		equal(t, "after a refusal", alice.IsAccepted(), false)
		alice.NoteAccepted()
		equal(t, "after a new success", alice.IsAccepted(), true)
		<-time.After(5 * time.Minute)
		equal(t, "after five minutes", alice.IsAccepted(), false)
	})
}

func TestSuccessDoesNotClearOtherAnonymousCallers(t *testing.T) {
	anonymous := newCaller(admission.NewCallers(), "")
	anonymous.NoteRefused()
	anonymous.NoteAccepted()
	equal(t, "IsAccepted", anonymous.IsAccepted(), false)
	anonymous.Request = anonymous.Request.WithContext(identity.WithPrincipal(t.Context(), "alice"))
	equal(t, "IsAccepted with a principal", anonymous.IsAccepted(), true)
}

func TestQuotaIsPerCallerButUsedTokenIsGlobal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := admission.NewCallers()
		alice, bob := newCaller(recent, "alice"), newCaller(recent, "bob")
		alice.NoteThrottled()
		equal(t, "costly for Alice", alice.HasCostlySubrequests(), true)
		equal(t, "costly for Bob", bob.HasCostlySubrequests(), false)
		alice.NoteUsedToken()
		equal(t, "costly for Bob after a used token", bob.HasCostlySubrequests(), true)
	})
}

func TestSpecDeclaredCredentials(t *testing.T) {
	c := newCaller(admission.NewCallers(), "")
	c.RequiresAuth = true
	c.Schemes = []httpmsg.Field{{In: "header", Name: "X-Badge"}}
	equal(t, "LacksRequiredAuth", c.LacksRequiredAuth(), true)
	c.Entered.Header.Set("X-Badge", "7")
	equal(t, "LacksRequiredAuth with the header", c.LacksRequiredAuth(), false)
	equal(t, "credentials", strings.Join(c.Credentials(), ","), "x-badge\n7")
}

func TestCertificateOrPrincipalSatisfiesRequiredAuth(t *testing.T) {
	c := newCaller(admission.NewCallers(), "")
	c.RequiresAuth = true
	c.Request.TLS = &tls.ConnectionState{}
	equal(t, "LacksRequiredAuth with TLS alone", c.LacksRequiredAuth(), true)

	c.Request.TLS.PeerCertificates = []*x509.Certificate{{Raw: []byte("alice")}}
	equal(t, "LacksRequiredAuth with a client certificate", c.LacksRequiredAuth(), false)

	c.Request.TLS = nil
	c.Request = c.Request.WithContext(identity.WithPrincipal(t.Context(), "alice"))
	equal(t, "LacksRequiredAuth with a principal", c.LacksRequiredAuth(), false)
}

func TestTokenIsNotAcceptedWithoutItsProof(t *testing.T) {
	alice := newCaller(admission.NewCallers(), "alice")
	alice.Entered.Header.Set("DPoP", "proof")
	alice.NoteAccepted()
	equal(t, "IsAccepted without the proof", newCaller(alice.Recent, "alice").IsAccepted(), false)

	again := newCaller(alice.Recent, "alice")
	again.Entered.Header.Set("DPoP", "proof")
	equal(t, "IsAccepted with the proof", again.IsAccepted(), true)
}

func TestOnlyOldestCallersAreEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := admission.NewCallers()
		for i := range 17_000 {
			r := &http.Request{URL: &url.URL{}, Header: http.Header{"Authorization": {fmt.Sprint("Bearer ", i)}}}
			caller := admission.Caller{Recent: recent, Request: r, Entered: r}
			caller.NoteAccepted()
		}
		equal(t, "IsAccepted for the oldest caller", newCaller(recent, "0").IsAccepted(), false)
		equal(t, "IsAccepted for a recent caller", newCaller(recent, "16000").IsAccepted(), true)
	})
}

func TestCredentialsAreRememberedAfterTokenIsRemoved(t *testing.T) {
	c := newCaller(admission.NewCallers(), "alice")
	sent := strings.Join(c.Credentials(), ",")
	c.Request.Header.Del("Authorization")
	equal(t, "credentials", strings.Join(c.Credentials(), ","), sent)
}
