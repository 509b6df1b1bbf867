//go:build linux

package attacks

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestTokenForm sends a large unauthenticated form in which JSON would escape every character.
func TestTokenForm(t *testing.T) {
	form := "client_secret=" + strings.Repeat("\x01", 60<<20)
	clients := t.TempDir() + "/clients"
	writeFile(t, clients, "etl "+strings.Repeat("0", 64)+" owner\n")
	key := t.TempDir() + "/key"
	writeFile(t, key, strings.Repeat("k", 32))
	for name, test := range map[string]struct {
		settings    []string
		permissions bool
		status      int
	}{
		"without token endpoint": {nil, false, 501},
		"with token endpoint":    {[]string{"--auth.clients-file", clients, "--auth.token-key-file", key}, true, 413},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				settings:      test.settings,
				authorization: test.permissions,
				memory:        20 << 20,
				cpu:           2 * time.Second,
				send: func(s *server) {
					r := s.want(test.status, s.do("POST", "/v1/oauth/tokens", form,
						"Content-Type", "application/x-www-form-urlencoded"))
					if r.sent > 0 {
						s.t.Error("the server read the form")
					}
				},
			}.run(t)
		})
	}
}

// manyFields returns about size bytes of JSON object fields.
func manyFields(size int) string {
	var text strings.Builder
	for i := 0; text.Len() < size; i++ {
		fmt.Fprintf(&text, `"%x":"",`, i)
	}
	return strings.TrimSuffix(text.String(), ",")
}

// TestUnauthorizedBodiesAreNotRead sends large bodies as a principal without permissions.
func TestUnauthorizedBodiesAreNotRead(t *testing.T) {
	body := `{"name":"t",` + manyFields(60<<20) + `}`
	// The server reads 1 MiB of a commit, to recognize a resend. The rest allows for socket buffers.
	const startOfCommit = 20 << 20
	for name, test := range map[string]struct {
		path    string
		maxSent int64
	}{
		"createTable":       {"/v1/namespaces/ns/tables", 0},
		"updateTable":       {"/v1/namespaces/ns/tables/t", startOfCommit},
		"commitTransaction": {"/v1/transactions/commit", startOfCommit},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				authorization: true,
				memory:        20 << 20,
				cpu:           2 * time.Second,
				send: func(s *server) {
					if r := s.want(403, s.as(stranger).do("POST", test.path, body)); r.sent > test.maxSent {
						s.t.Errorf("the server accepted %d bytes of the body, want at most %d", r.sent, test.maxSent)
					}
				},
			}.run(t)
		})
	}
}

// TestManyValues sends bodies below the size limit with as many values as possible.
func TestManyValues(t *testing.T) {
	schema := `"schema":{"type":"struct","fields":[]}`
	many := `{` + manyFields(15<<20) + `}`
	for name, test := range map[string]struct {
		path, body string
		status     int
	}{
		"createNamespace":   {"/v1/namespaces", `{"namespace":["n"],"properties":` + many + `}`, 413},
		"small namespace":   {"/v1/namespaces", `{"namespace":["n"],"properties":{` + manyFields(1000<<10) + `}}`, 400},
		"createTable":       {"/v1/namespaces/ns/tables", `{"name":"t",` + schema + `,"properties":` + many + `}`, 400},
		"set-properties":    {"/v1/namespaces/ns/tables/t", `{"updates":[{"action":"set-properties","updates":` + many + `}]}`, 400},
		"remove-properties": {"/v1/namespaces/ns/tables/t", `{"updates":[{"action":"remove-properties","removals":[` + strings.Repeat(`"",`, 5<<20) + `""]}]}`, 400},
	} {
		t.Run(name, func(t *testing.T) {
			attack{
				memory: 150 << 20,
				cpu:    3 * time.Second,
				send:   func(s *server) { s.want(test.status, s.do("POST", test.path, test.body)) },
			}.run(t)
		})
	}
}
