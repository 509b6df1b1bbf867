//go:build interop

package interop_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go/catalog/rest"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/keycloak"
)

// login is a client that has used its first token.
type login struct {
	name, server string
	// firstToken is the Authorization header value that the client used first.
	firstToken string
	// listTables fails unless it finds the table sales.orders.
	listTables func() error
}

// connector connects a client to a catalog, and returns login.listTables.
type connector func(t *testing.T, catalogURL string) func() error

// TestLoginsOutliveTheirTokens uses each login of the manual again after the server has begun to refuse its first token.
func TestLoginsOutliveTheirTokens(t *testing.T) {
	interop.SkipIfShort(t)
	const lifetime = 40 * time.Second
	alice := newPrincipal("alice")
	account := alice.inKeycloak(lifetime)
	k := keycloak.Start(t, account)
	t.Setenv("TRINO_URL", startTrino(t, ""))

	withKeycloak, _ := startServer(t, append(k.ServerFlags(), "--auth.oidc.clock-skew=PT10S")...)
	createOrders(t, withKeycloak, k.Token(t, account))
	withOwnTokens, _ := startServer(t, append(tokenSettings(t, []principal{alice}), "--auth.token-lifetime="+lifetime.String())...)
	createOrders(t, withOwnTokens, alice.token)
	proxy := interop.StartProxy(t, withOwnTokens)
	ownTokenURL := withOwnTokens + "/v1/oauth/tokens"

	// These are the settings of docs/engines.md.
	ownLogins := map[interop.Client][]string{
		interop.JavaClient:       {"credential=" + alice.credential()},
		interop.PyIcebergClient:  {"credential=" + alice.credential()},
		interop.TrinoClient:      {"iceberg.rest-catalog.security=OAUTH2", "iceberg.rest-catalog.oauth2.credential=" + alice.credential()},
		interop.DuckDBClient:     {"CLIENT_ID '" + alice.id + "'", "CLIENT_SECRET '" + alice.secret + "'", "OAUTH2_SERVER_URI '" + ownTokenURL + "'"},
		interop.ClickHouseClient: interop.ClickHouseClient.DocumentedLogin(t, alice.id, alice.secret, ownTokenURL),
	}
	withExchange := logIn(t, "Java with a token exchange", withKeycloak,
		viaSession(interop.JavaClient, []string{"credential=" + alice.credential(), "oauth2-server-uri=" + k.TokenURL()}))
	logins := []login{
		logIn(t, "iceberg-go", withOwnTokens, viaIcebergGo(alice, ownTokenURL)),
		logIn(t, "iceberg-go with Keycloak", withKeycloak, viaIcebergGo(alice, k.TokenURL())),
		logIn(t, "Trino with the proxy", proxy, viaSession(interop.TrinoClient, ownLogins[interop.TrinoClient])),
	}
	for client, settings := range ownLogins {
		documented := client.DocumentedLogin(t, alice.id, alice.secret, k.TokenURL())
		logins = append(logins,
			logIn(t, string(client), withOwnTokens, viaSession(client, settings)),
			logIn(t, string(client)+" with Keycloak", withKeycloak, viaSession(client, documented)))
	}

	for _, l := range logins {
		t.Run(l.name, func(t *testing.T) {
			if err := l.useAfterExpiry(t); err != nil {
				t.Error(err)
			}
		})
	}
	err := withExchange.useAfterExpiry(t)
	if err == nil || !strings.Contains(err.Error(), "NotAuthorizedException") {
		t.Errorf("%s: got %v, but access.md says that this login ends with 401", withExchange.name, err)
	}
}

func createOrders(t *testing.T, server, token string) {
	const table = `{"name": "orders", "schema": {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": false}]}}`
	testkit.CallOK(t, http.MethodPost, server+"/v1/namespaces", `{"namespace": ["sales"]}`, "Authorization", "Bearer "+token)
	testkit.CallOK(t, http.MethodPost, server+"/v1/namespaces/sales/tables", table, "Authorization", "Bearer "+token)
}

func logIn(t *testing.T, name, server string, connect connector) login {
	var token interop.LatestToken
	listTables := connect(t, testkit.Intercept(t, server, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
		token.Observe(r)
		next.ServeHTTP(w, r)
	}))
	if err := listTables(); err != nil {
		t.Fatalf("list tables with %s: %v", name, err)
	}
	return login{name: name, server: server, firstToken: token.Header(t), listTables: listTables}
}

func (l login) useAfterExpiry(t *testing.T) error {
	interop.WaitForExpiry(t, l.server, l.firstToken)
	return l.listTables()
}

func viaSession(client interop.Client, settings []string) connector {
	return func(t *testing.T, catalogURL string) func() error {
		session := client.StartSession(t, interop.SessionSettings{CatalogURL: catalogURL, StorageURL: wrongEndpoint(t), Login: settings})
		if _, err := session.Run("connect"); err != nil {
			t.Fatal(err)
		}
		return func() error {
			names, err := session.Run("tables sales")
			if err != nil {
				return err
			}
			return wantOrders(names)
		}
	}
}

func viaIcebergGo(p principal, tokenURL string) connector {
	return func(t *testing.T, catalogURL string) func() error {
		endpoint, err := url.Parse(tokenURL)
		if err != nil {
			t.Fatal(err)
		}
		catalog, err := rest.NewCatalog(t.Context(), "lake", catalogURL, rest.WithCredential(p.credential()), rest.WithAuthURI(endpoint))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { catalog.Close() })
		return func() error {
			var names []string
			for identifier, err := range catalog.ListTables(t.Context(), []string{"sales"}) {
				if err != nil {
					return err
				}
				names = append(names, identifier[1])
			}
			return wantOrders(names)
		}
	}
}

// wantOrders checks the list of tables, because an engine may report a denial as an empty list.
func wantOrders(names []string) error {
	if !slices.Equal(names, []string{"orders"}) {
		return fmt.Errorf("got the tables %v, want orders", names)
	}
	return nil
}
