//go:build interop

package interop

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
)

// DocumentedLogin returns the client's settings for logging in with a client secret, taken from the
// table in docs/server/access.md.
func (c Client) DocumentedLogin(t *testing.T, id, secret, tokenURL string) (settings []string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(Root, "docs", "server", "access.md"))
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile(`(?m)^\| ` + string(c) + `\b.*`).FindString(string(page))
	placeholders := strings.NewReplacer("CLIENT-ID", id, ":SECRET", ":"+secret, "'SECRET'", "'"+secret+"'", "TOKEN-URL", tokenURL, "`", "")
	for _, setting := range regexp.MustCompile("`.+?`").FindAllString(row, -1) {
		settings = append(settings, placeholders.Replace(setting))
	}
	if len(settings) == 0 {
		t.Fatalf("access.md has no login for %s", c)
	}
	return settings
}

// LatestToken records the most recent bearer token that a client sent. It is safe for concurrent
// use.
type LatestToken struct{ header atomic.Pointer[string] }

// Observe records the request's bearer token, if any.
func (l *LatestToken) Observe(r *http.Request) {
	header := r.Header.Get("Authorization")
	if strings.HasPrefix(header, "Bearer ") {
		l.header.Store(&header)
	}
}

// Header returns the recorded Authorization header, failing the test if there is none.
func (l *LatestToken) Header(t *testing.T) string {
	t.Helper()
	header := l.header.Load()
	if header == nil {
		t.Fatal("the client did not send a token")
	}
	return *header
}

// WaitForExpiry waits until the catalog responds to the given Authorization header with 401.
func WaitForExpiry(t *testing.T, catalogURL, authorization string) {
	t.Helper()
	testkit.Wait(t, "the end of a token", func() bool {
		<-time.After(200 * time.Millisecond) // poll slowly, because the catalog logs every request
		status, _ := testkit.Call(t, http.MethodGet, catalogURL+"/v1/namespaces", "", "Authorization", authorization)
		return status == http.StatusUnauthorized
	})
}
