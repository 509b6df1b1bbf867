//go:build linux

package attacks

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/testkit"
)

// metadataFile returns the local path of the table's metadata file.
func (r response) metadataFile(s *server) string {
	s.t.Helper()
	var body struct {
		Location string `json:"metadata-location"`
	}
	if err := json.Unmarshal([]byte(r.body), &body); err != nil || body.Location == "" {
		s.t.Fatalf("%s: no metadata-location in %s, %v", r.request, r.body, err)
	}
	return strings.TrimPrefix(strings.TrimPrefix(body.Location, "file:"), "//")
}

// tableDir returns the local path of the table's directory.
func (r response) tableDir(s *server) string {
	s.t.Helper()
	location, _, _ := strings.Cut(r.metadataFile(s), "/metadata/")
	return location
}

// waitForDeletions waits until the files of all purged tables are gone. The server deletes them in
// order, so it purges one more table and waits for that one.
func (s *server) waitForDeletions() {
	s.t.Helper()
	last := s.as(owner).createTable("last").metadataFile(s)
	s.want(204, s.as(owner).do("DELETE", "/v1/namespaces/ns/tables/last?purgeRequested=true", ""))
	testkit.Wait(s.t, "the deletion of "+last, func() bool {
		_, err := os.Stat(last)
		return os.IsNotExist(err)
	})
}

// TestFilesOfAnotherTable tries to delete the files of a table with the right to read it.
func TestFilesOfAnotherTable(t *testing.T) {
	attack{
		authorization: true,
		rules:         `{principal: stranger, actions: [read], namespace: ns}, {principal: stranger, actions: ["*"], namespace: own}`,
		memory:        50 << 20,
		cpu:           5 * time.Second,
		send: func(s *server) {
			victim := s.createTable("victim").metadataFile(s)
			s.want(200, s.do("POST", "/v1/namespaces", `{"namespace":["own"]}`))
			stranger := s.as(stranger)
			register := func(name string) {
				s.want(200, stranger.do("POST", "/v1/namespaces/own/register", fmt.Sprintf(`{"name":%q,"metadata-location":%q}`, name, victim)))
			}
			commit := func(name, update string) {
				s.want(200, stranger.do("POST", "/v1/namespaces/own/tables/"+name, `{"requirements":[],"updates":[`+update+`]}`))
			}
			register("commits")
			commit("commits", `{"action":"set-properties","updates":{"write.metadata.delete-after-commit.enabled":"true",`+
				`"write.metadata.previous-versions-max":"1"}}`)
			commit("commits", `{"action":"set-properties","updates":{"a":"1"}}`)
			commit("commits", `{"action":"set-properties","updates":{"a":"2"}}`)
			s.want(200, stranger.do("POST", "/v1/namespaces/own/tables",
				`{"name":"purge","schema":{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":false}]}}`))
			commit("purge", fmt.Sprintf(`{"action":"set-statistics","statistics":{"snapshot-id":1,"statistics-path":%q,`+
				`"file-size-in-bytes":1,"file-footer-size-in-bytes":1,"blob-metadata":[]}}`, victim))
			s.want(204, stranger.do("DELETE", "/v1/namespaces/own/tables/purge?purgeRequested=true", ""))
			s.waitForDeletions()
			s.want(200, s.do("GET", "/v1/namespaces/ns/tables/victim", ""))
		},
	}.run(t)
}

// TestReadWithOnlyDropPermission tries to read a table with only the drop permission.
func TestReadWithOnlyDropPermission(t *testing.T) {
	attack{
		authorization: true,
		rules:         `{principal: stranger, actions: [drop], namespace: ns}, {principal: stranger, actions: ["*"], namespace: own}`,
		memory:        50 << 20,
		cpu:           5 * time.Second,
		send: func(s *server) {
			victim := s.createTable("victim").metadataFile(s)
			s.want(200, s.do("POST", "/v1/namespaces", `{"namespace":["own"]}`))
			for path, body := range map[string]string{
				"/v1/tables/rename":                          `{"source":{"namespace":["ns"],"name":"victim"},"destination":{"namespace":["own"],"name":"t"}}`,
				"/v1/views/rename":                           `{"source":{"namespace":["ns"],"name":"victim"},"destination":{"namespace":["own"],"name":"t"}}`,
				"/v1/namespaces/ns/tables/victim/unregister": "",
				"/v1/namespaces/own/register":                fmt.Sprintf(`{"name":"t","metadata-location":%q}`, victim),
			} {
				s.want(403, s.as(stranger).do("POST", path, body))
			}
			s.want(200, s.do("GET", "/v1/namespaces/ns/tables/victim", ""))
		},
	}.run(t)
}
