//go:build gcs && azure

package clouds

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

// A purge deletes a data file with a backslash in its location, but cannot reach another table's
// file that way.
func testPurgeWithBackslash(t *testing.T, s *objectStore) {
	namespaces := s.serve(t, "purge").URL + "/v1/namespaces"
	send(t, http.MethodPost, namespaces, `{"namespace":["ns"]}`, http.StatusOK, "")
	create := func(name, dir string) {
		body := `{"name":"` + name + `","location":"` + s.root + "/purge/" + dir + `","schema":{"type":"struct","fields":[]}}`
		send(t, http.MethodPost, namespaces+"/ns/tables", body, http.StatusOK, "")
	}
	const foreign = "purge/t/inner/rival/1.parquet"
	create("t", "t")
	create("other", "t/inner/rival")
	check(t, s.put(t.Context(), foreign, []byte(content)))
	check(t, s.put(t.Context(), `purge/t/data/k=a\b/1.parquet`, []byte(content)))

	for _, name := range []string{`data/k=a\b`, `inner\rival`} {
		files, commit := testtable.Appends{Count: 1, FirstFile: s.root + "/purge/t/" + name + "/1.parquet"}.Build(t, s.root+"/purge/t")
		for location, text := range files {
			if strings.HasSuffix(location, ".avro") {
				check(t, s.put(t.Context(), strings.TrimPrefix(location, s.root+"/"), text))
			}
		}
		send(t, http.MethodPost, namespaces+"/ns/tables/t", commit, http.StatusOK, "")
		send(t, http.MethodDelete, namespaces+"/ns/tables/t?purgeRequested=true", "", http.StatusNoContent, "")
		create("t", "t") // waits for the purge
	}
	left := slices.DeleteFunc(s.keys(t, "purge/"), func(key string) bool { return !strings.HasSuffix(key, ".parquet") })
	if !slices.Equal(left, []string{foreign}) {
		t.Errorf("the purges left %q, want only %q", left, foreign)
	}
}
