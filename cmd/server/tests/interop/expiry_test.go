//go:build interop

package interop_test

import (
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// TestDuckDBKeepsFilesAfterTokenExpires loses the response to an applied insert once DuckDB's
// token has expired, so that the commit is resent with that token. DuckDB 2.0 can't renew a TOKEN,
// and deletes the commit's files if it gets the 401.
func TestDuckDBKeepsFilesAfterTokenExpires(t *testing.T) {
	t.Parallel()
	// Installing DuckDB would outlast the token.
	if _, err := interop.PreparePython(interop.DuckDB.Requirements); err != nil {
		t.Fatal(err)
	}
	for name, hasProxy := range map[string]bool{"direct": false, "proxy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			alice := newPrincipal("alice")
			// The token must outlive DuckDB's startup, but not its 30-second timeout.
			catalog, _ := startServer(t, append(tokenSettings(t, []principal{alice}), "--auth.token-lifetime=20s")...)
			createOrders(t, catalog, alice.token)
			reader := connectDuckDB(t, catalog, alice.token)
			path := newLossyPath(t, catalog, hasProxy)
			token := issueToken(t, catalog, alice)
			writer := connectDuckDB(t, path.url, token)

			var commits atomic.Int64
			expired, inserted := make(chan struct{}), make(chan error, 1)
			path.network.SetFaultFor(func(*http.Request) bool { return true }, func(w http.ResponseWriter, r *http.Request, next faultproxy.Upstream) {
				if changesCatalog(r) && commits.Add(1) == 1 {
					if response, err := next.Fetch(r); err != nil || response.Status/100 != 2 {
						t.Errorf("the first attempt failed: %v, error %v", response, err)
					}
					waitUntilClosed(t, expired)
					faultproxy.DropRequest(w, r, next)
					return
				}
				// Hold loads too, or the proxy would find the commit while the token is still valid.
				if commits.Load() > 0 {
					waitUntilClosed(t, expired)
				}
				next.ServeHTTP(w, r)
			})
			go func() {
				_, err := writer.Run("insert sales.orders 1 2 3")
				inserted <- err
			}()
			interop.WaitForExpiry(t, catalog, "Bearer "+token)
			close(expired)
			insertErr := <-inserted
			if commits.Load() < 2 {
				t.Fatalf("the commit was not resent, and the insert returned %v", insertErr)
			}
			if insertErr != nil {
				t.Errorf("got %v, want success, because the node remembers the commit", insertErr)
			}
			if rows, err := reader.Run("select sales.orders"); !slices.Equal(rows, []string{"1", "2", "3"}) {
				t.Errorf("got the rows %v and error %v, want 1, 2 and 3", rows, err)
			}
		})
	}
}

func waitUntilClosed(t *testing.T, c <-chan struct{}) {
	select {
	case <-c:
	case <-t.Context().Done():
	}
}

func connectDuckDB(t *testing.T, catalogURL, token string) *interop.Session {
	session := interop.DuckDBClient.StartSession(t, interop.SessionSettings{
		CatalogURL: catalogURL, StorageURL: wrongEndpoint(t), Login: []string{"TOKEN '" + token + "'"},
	})
	if _, err := session.Run("connect"); err != nil {
		t.Fatal(err)
	}
	return session
}

// issueToken exchanges a client secret for a token that expires.
func issueToken(t *testing.T, server string, p principal) string {
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {p.id}, "client_secret": {p.secret}}
	body := testkit.CallOK(t, http.MethodPost, server+"/v1/oauth/tokens", form.Encode(), "Content-Type", "application/x-www-form-urlencoded")
	return testkit.Decode[struct {
		Token string `json:"access_token"`
	}](t, body).Token
}
