//go:build gcs && azure

package clouds

import (
	"net/http"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// Release 0.5 has accepted a backslash in a location on SeaweedFS, which reads it as a slash. Such a table must still work,
// and no other location with a backslash may reach a file.
func TestBackslashKeysFromEarlierRelease(t *testing.T) {
	t.Parallel()
	source, err := testproc.ReleaseSource("53398fde")
	check(t, err)
	earlier, s, data := testproc.Build(t, source, "./cmd/server"), startSeaweedFS(t), filepath.Join(t.TempDir(), "data")
	start := func(binary string) (url string, stop func()) {
		url, server := testproc.Serve(t, isolated(t, binary, "--listen=127.0.0.1:0", "--data-folder", data, "--log.level=warn",
			"--catalog.warehouse", s.root+"/w", "--catalog.io", toJSON(t, s.goProperties), "--catalog.cache-size=0"))
		return url + "/v1/namespaces", func() { server.Stop(syscall.SIGTERM) }
	}
	create := func(name, dir string) string {
		return `{"name":"` + name + `","location":"s3://lake/w/` + dir + `","schema":{"type":"struct","fields":[]}}`
	}
	const change = `{"requirements":[],"updates":[{"action":"set-properties","updates":{"owner":"sales"}}]}`

	url, stop := start(earlier)
	send(t, http.MethodPost, url, `{"namespace":["ns"]}`, http.StatusOK, "")
	send(t, http.MethodPost, url+"/ns/tables", create("old", `a\\b`), http.StatusOK, "")
	send(t, http.MethodPost, url+"/ns/tables", create("other", "c/d"), http.StatusOK, "")
	stop()

	url, stop = start(buildServer(t))
	send(t, http.MethodPost, url+"/ns/tables/old", change, http.StatusOK, `"owner":"sales"`)
	for _, dir := range []string{`c\\d`, `a\\c`, `a\\b/c\\d`, `a\\b/..\\..\\c/d`} {
		send(t, http.MethodPost, url+"/ns/tables", create("new", dir), http.StatusBadRequest, "rejects this name")
	}
	stop()
	if keys := s.keys(t, "w/a/b/metadata/"); len(keys) != 2 {
		t.Errorf("the table has the metadata files %q; want two", keys)
	}

	url, _ = start(buildServer(t))
	send(t, http.MethodGet, url+"/ns/tables/old", "", http.StatusOK, `"owner":"sales"`)
}
