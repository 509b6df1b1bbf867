//go:build interop

package interop_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/keycloak"
)

// inKeycloak returns the principal's Keycloak client.
func (p principal) inKeycloak(tokenLifetime time.Duration) keycloak.Client {
	return keycloak.Client{ID: p.id, Secret: p.secret, TokenLifetime: tokenLifetime}
}

// keycloakRules identify principals by client ID, because Keycloak's sub claim is a random ID.
const keycloakRules = `rules:
  - {principal: alice-client, actions: ["*"], namespace: "**"}
  - {group: analysts, actions: [list], namespace: "**"}
`

// TestKeycloak tests the server with tokens from Keycloak.
func TestKeycloak(t *testing.T) {
	interop.SkipIfShort(t)
	owner := newPrincipal("alice")
	alice := owner.inKeycloak(time.Hour)
	bob := newPrincipal("bob").inKeycloak(time.Hour)
	carol := newPrincipal("carol").inKeycloak(time.Hour)
	carol.IsAnalyst = true
	brief := newPrincipal("brief").inKeycloak(time.Second)
	k := keycloak.Start(t, alice, bob, carol, brief)
	address, server := startServer(t, append(k.ServerFlags(), "--auth.oidc.clock-skew=PT0.001S",
		"--auth.oidc.groups-claim=realm_access.roles", "--auth.rules-file="+write(t, t.TempDir(), "rules.yaml", keycloakRules))...)
	subject := interop.Subject{Name: "keycloak", Start: func(*testing.T, interop.Run) interop.Server { return interop.Server{URL: address} }}
	list := func(token string) int {
		status, _ := testkit.Call(t, http.MethodGet, address+"/v1/namespaces", "", "Authorization", "Bearer "+token)
		return status
	}
	if got := fmt.Sprint(list(k.Token(t, alice)), list(k.Token(t, bob)), list(k.Token(t, carol))); got != "200 403 200" {
		t.Fatalf("principals with permission, without it, and with a role got %s, want 200 403 200\n%s", got, server.Log.Tail())
	}
	expired := k.Token(t, brief)
	testkit.Wait(t, "the end of a token", func() bool { return list(expired) == http.StatusUnauthorized })
	t.Run("pyiceberg", func(t *testing.T) {
		interop.RunSuite(t, subject, interop.Suite{Name: "pyiceberg", AtLeast: 1, Run: interop.PyIcebergTests("test_login.py::test_an_identity_provider"), Env: []string{
			"ONCEBERG_TEST_OPENID_URI=" + address, "ONCEBERG_TEST_OPENID_TOKEN_URI=" + k.TokenURL(), "ONCEBERG_TEST_ALICE_CREDENTIAL=" + owner.credential(),
			"ONCEBERG_TEST_ALICE_OPENID=" + k.Token(t, alice), "ONCEBERG_TEST_BOB_OPENID=" + k.Token(t, bob), "ONCEBERG_TEST_EXPIRED_OPENID=" + expired,
		}})
	})
	t.Run("java", func(t *testing.T) {
		interop.RunSuite(t, subject, interop.Suite{Name: "java", AtLeast: 1, Run: func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
			return interop.JUnit(ctx, t, r, map[string]string{
				"interop.openid-uri": address, "interop.openid-token-uri": k.TokenURL(),
				"interop.alice-credential": owner.credential(), "interop.alice-openid": k.Token(t, alice),
			}, interop.Selectors(interop.JavaPackage+"LoginTest", []string{"serverAcceptsTokensOfIdentityProvider"})...)
		}})
	})

	old := k.Token(t, alice)
	var providers []struct{ ID, ProviderID, ParentID string }
	if err := json.Unmarshal([]byte(k.Manage(t, http.MethodGet, "/components?name=rsa-generated", "")), &providers); err != nil || len(providers) != 1 {
		t.Fatalf("realm key providers = %v, %v, want exactly one", providers, err)
	}
	list(old) // the server has cached the keys from before the rotation
	k.Manage(t, http.MethodPost, "/components", fmt.Sprintf(`{"name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider",
		"parentId": %q, "config": {"priority": ["200"]}}`, providers[0].ParentID))
	renewed := k.Token(t, alice)
	testkit.Wait(t, "the new key", func() bool { return list(renewed) == http.StatusOK }) // the server fetches the keys at most once a second
	if status := list(old); status != http.StatusOK {
		t.Errorf("after a new key was added, the old token got %d, want 200", status)
	}
	k.Manage(t, http.MethodDelete, "/components/"+providers[0].ID, "")
	testkit.Wait(t, "the refusal of the removed key", func() bool { return server.Signal(syscall.SIGHUP) == nil && list(old) == http.StatusUnauthorized })
	if status := list(renewed); status != http.StatusOK {
		t.Errorf("after the old key was removed, the new token got %d, want 200", status)
	}
}
