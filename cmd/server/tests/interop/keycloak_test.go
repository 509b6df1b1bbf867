//go:build interop

package interop_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const keycloakVersion = "26.5.6"

// keycloak is a running Keycloak. Its realm lake has a client for each principal, and the client admin.
type keycloak struct {
	t   *testing.T
	url string
	// admin may change the realm.
	admin principal
}

// realmOf returns the realm as docs/server/access.md describes it. The principal carol has the role analysts,
// and the tokens of brief expire after a second.
func realmOf(principals []principal, admin principal) string {
	clients, users := []string{}, []string{
		`{"username": "service-account-admin-client", "enabled": true, "serviceAccountClientId": "admin-client",
			"clientRoles": {"realm-management": ["realm-admin"]}}`,
		`{"username": "service-account-carol-client", "enabled": true, "serviceAccountClientId": "carol-client", "realmRoles": ["analysts"]}`,
	}
	for _, p := range append(principals, admin) {
		lifespan := map[string]string{"brief": `"access.token.lifespan": "1"`}[p.name]
		clients = append(clients, fmt.Sprintf(`{"clientId": %q, "secret": %q, "serviceAccountsEnabled": true, "attributes": {%s}, "protocolMappers": [
			{"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
				"config": {"included.custom.audience": %q, "access.token.claim": "true"}}]}`, p.id, p.secret, lifespan, audience))
	}
	return fmt.Sprintf(`{"realm": "lake", "enabled": true, "accessTokenLifespan": 3600, "roles": {"realm": [{"name": "analysts"}]}, "clients": [%s], "users": [%s]}`,
		strings.Join(clients, ","), strings.Join(users, ","))
}

func startKeycloak(t *testing.T, principals []principal) *keycloak {
	t.Helper()
	folder, port := t.TempDir(), testkit.FreePort(t)
	k := &keycloak{t, "http://127.0.0.1:" + port, newPrincipal("admin")}
	testproc.Output(t, interop.Command(t.Context(), folder, "mvn", "-q", "-B", "dependency:copy",
		"-Dartifact=org.keycloak:keycloak-quarkus-dist:"+keycloakVersion+":tar.gz", "-DoutputDirectory="+folder))
	testproc.Output(t, interop.Command(t.Context(), folder, "tar", "-xzf", "keycloak-quarkus-dist-"+keycloakVersion+".tar.gz"))
	home := filepath.Join(folder, "keycloak-"+keycloakVersion)
	if err := os.MkdirAll(filepath.Join(home, "data", "import"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(home, "data", "import"), "lake.json", realmOf(principals, k.admin))
	cmd := interop.ServerCommand(t, "sh", filepath.Join(home, "bin", "kc.sh"), "start-dev", "--import-realm", "--http-host=127.0.0.1", "--http-port="+port)
	cmd.Env = append(cmd.Env, "JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1")
	process := testproc.Run(t, cmd)
	if err := process.WaitUntil(t.Context(), func() bool { return strings.Contains(process.Log.String(), "Listening on") }); err != nil {
		t.Fatal(err, process.Log.Tail())
	}
	return k
}

func (k *keycloak) issuer() string   { return k.url + "/realms/lake" }
func (k *keycloak) tokenURL() string { return k.issuer() + "/protocol/openid-connect/token" }

func (k *keycloak) token(p principal) string {
	k.t.Helper()
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {p.id}, "client_secret": {p.secret}}
	status, text := call(k.t, http.MethodPost, k.tokenURL(), form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
	var response struct {
		Token string `json:"access_token"`
	}
	if err := json.Unmarshal([]byte(text), &response); err != nil || status != http.StatusOK {
		k.t.Fatalf("token for %s: %d %.200s", p.id, status, text)
	}
	return response.Token
}

// manage sends a request to the API for administrators of the realm.
func (k *keycloak) manage(method, path, body string) string {
	k.t.Helper()
	status, text := call(k.t, method, k.url+"/admin/realms/lake"+path, body, "Authorization", "Bearer "+k.token(k.admin))
	if status >= http.StatusMultipleChoices {
		k.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	return text
}

// addCatalogScope allows all clients the scope "catalog", which Iceberg's clients request by default.
func (k *keycloak) addCatalogScope() {
	id := rand.Text()
	k.manage(http.MethodPost, "/client-scopes", fmt.Sprintf(`{"id": %q, "name": "catalog", "protocol": "openid-connect"}`, id))
	var clients []struct{ ID, ClientID string }
	if err := json.Unmarshal([]byte(k.manage(http.MethodGet, "/clients", "")), &clients); err != nil {
		k.t.Fatal(err)
	}
	for _, c := range clients {
		if strings.HasSuffix(c.ClientID, "-client") {
			k.manage(http.MethodPut, "/clients/"+c.ID+"/optional-client-scopes/"+id, "")
		}
	}
}

// keycloakRules name the principals by their clients, because the claim sub of Keycloak is a random ID.
const keycloakRules = `rules:
  - {principal: alice-client, actions: ["*"], namespace: "**"}
  - {group: analysts, actions: [list], namespace: "**"}
`

// TestKeycloak uses the server with the tokens of Keycloak.
func TestKeycloak(t *testing.T) {
	interop.SkipIfShort(t)
	principals := newPrincipals()
	alice, bob, carol, brief := principals[0], principals[1], principals[2], newPrincipal("brief")
	k := startKeycloak(t, append(principals, brief))
	k.addCatalogScope()
	address, server := startServer(t, "--auth.type=oidc", "--auth.oidc.issuer="+k.issuer(), "--auth.oidc.audience="+audience, "--auth.oidc.clock-skew=PT0.001S",
		"--auth.oidc.principal-claim=azp", "--auth.oidc.groups-claim=realm_access.roles", "--auth.rules-file="+write(t, t.TempDir(), "rules.yaml", keycloakRules))
	subject := interop.Subject{Name: "keycloak", Start: func(*testing.T, interop.Run) interop.Server { return interop.Server{URL: address} }}
	list := func(token string) int {
		status, _ := call(t, http.MethodGet, address+"/v1/namespaces", "", "Authorization", "Bearer "+token)
		return status
	}
	if got := fmt.Sprint(list(k.token(alice)), list(k.token(bob)), list(k.token(carol))); got != "200 403 200" {
		t.Fatalf("a principal with rights, one without, and one with a role have got %s\n%s", got, server.Log.Tail())
	}
	expired := k.token(brief)
	testkit.Wait(t, "the end of a token", func() bool { return list(expired) == http.StatusUnauthorized })
	t.Run("pyiceberg", func(t *testing.T) {
		interop.RunSuite(t, subject, interop.Suite{Name: "pyiceberg", AtLeast: 1, Run: interop.PyIcebergTests("test_login.py::test_an_identity_provider"), Env: []string{
			"ONCEBERG_TEST_OPENID_URI=" + address, "ONCEBERG_TEST_OPENID_TOKEN_URI=" + k.tokenURL(), "ONCEBERG_TEST_ALICE_CREDENTIAL=" + alice.credential(),
			"ONCEBERG_TEST_ALICE_OPENID=" + k.token(alice), "ONCEBERG_TEST_BOB_OPENID=" + k.token(bob), "ONCEBERG_TEST_EXPIRED_OPENID=" + expired,
		}})
	})
	t.Run("java", func(t *testing.T) {
		interop.RunSuite(t, subject, interop.Suite{Name: "java", AtLeast: 1, Run: func(ctx context.Context, t *testing.T, r interop.Run) ([]report.Test, error) {
			return interop.JUnit(ctx, t, r, map[string]string{
				"interop.openid-uri": address, "interop.openid-token-uri": k.tokenURL(),
				"interop.alice-credential": alice.credential(), "interop.alice-openid": k.token(alice),
			}, interop.Selectors(interop.JavaPackage+"LoginTest", []string{"serverAcceptsTokensOfIdentityProvider"})...)
		}})
	})

	old := k.token(alice)
	var providers []struct{ ID, ProviderID, ParentID string }
	if err := json.Unmarshal([]byte(k.manage(http.MethodGet, "/components?name=rsa-generated", "")), &providers); err != nil || len(providers) != 1 {
		t.Fatalf("the realm has the keys %v: %v", providers, err)
	}
	list(old) // the server has cached the keys from before the rotation
	k.manage(http.MethodPost, "/components", fmt.Sprintf(`{"name": "next", "providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider",
		"parentId": %q, "config": {"priority": ["200"]}}`, providers[0].ParentID))
	renewed := k.token(alice)
	testkit.Wait(t, "the new key", func() bool { return list(renewed) == http.StatusOK }) // the server fetches the keys at most once a second
	if status := list(old); status != http.StatusOK {
		t.Errorf("after a new key was added, the old token has got %d", status)
	}
	k.manage(http.MethodDelete, "/components/"+providers[0].ID, "")
	testkit.Wait(t, "the refusal of the removed key", func() bool { return server.Signal(syscall.SIGHUP) == nil && list(old) == http.StatusUnauthorized })
	if status := list(renewed); status != http.StatusOK {
		t.Errorf("after the old key was removed, the new token has got %d", status)
	}
}
