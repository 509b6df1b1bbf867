package catalog_test

import (
	"crypto/rand"
	"encoding/json"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/runtime"
)

// largeMetadata is a size in bytes that is too large to be copied into a record.
const largeMetadata = 1 << 20

// withComment adds a doc string of the given size to the id column in a create request.
func withComment(body string, size int) string {
	return strings.Replace(body, `"name":"id"`, `"name":"id","doc":"`+strings.Repeat("x", size)+`"`, 1)
}

func newLargeTable(name string, fields ...string) string {
	return withComment(newTable(name, fields...), largeMetadata)
}

// postWithKey sends a request that must succeed. retry sends it again.
func (s server) postWithKey(path, body string) (first response, retry func() response) {
	key := newKey()
	retry = func() response { return s.do("POST", path, body, key...) }
	return s.must(200, retry()), retry
}

// The mutations rename, drop and unregister their objects. Then all metadata files are deleted, and the names are used again.
func TestReplaysWithoutFiles(t *testing.T) {
	onAllDatabases(t, modes[1:], func(t *testing.T, s server) {
		s.must(200, s.createTable("t"))
		s.must(200, s.createView("v"))
		keys := map[call][]string{}
		responses := map[call]response{}
		for _, c := range s.mutations() {
			keys[c] = newKey()
			responses[c] = s.must(c.status, s.do(c.method, c.path, c.body, keys[c]...))
		}
		check := func(when string) {
			for c, first := range responses {
				again := s.do(c.method, c.path, c.body, keys[c]...)
				if again.text != first.text || !again.replayed() || again.header.Get("ETag") != first.header.Get("ETag") {
					t.Errorf("%s %s: got %d %s; want %s", c.operation, when, again.status, again.text, first.text)
				}
			}
		}

		for _, path := range []string{tablePath("r"), viewPath("v1"), viewPath("rv")} {
			s.must(204, s.do("DELETE", path, ""))
		}
		removeFiles(t, s.metadataFiles())
		check("without files")
		s.must(200, s.createTable("t"))
		s.must(200, s.createTable("n"))
		s.must(200, s.createView("v"))
		check("beside new objects")
	})
}

// By default, a record keeps up to 1 MiB of metadata.
func TestStoredMetadataLimits(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		_, wideCreation := s.postWithKey(tablesPath, withComment(newTable("wide"), 250<<10))
		_, largeStaging := s.postWithKey(tablesPath, newLargeTable("staged", stageCreate))
		s.must(200, s.createTable("t"))
		_, smallCommit := s.postWithKey(tablePath("t"), setProperty("a", strings.Repeat("x", 900<<10)))
		_, largeCommit := s.postWithKey(tablePath("t"), setProperty("b", strings.Repeat("x", 200<<10)))
		s.must(204, s.do("DELETE", tablePath("t"), ""))
		s.must(204, s.do("DELETE", tablePath("wide"), ""))
		removeFiles(t, s.metadataFiles())

		s.must(200, wideCreation())
		s.must(200, largeStaging())
		s.must(200, smallCommit())
		s.mustFail("CommitStateUnknownException", largeCommit())
	})
}

// No record has a secret of the metadata. A replay has it as long as a file or the request can supply it.
func TestReplayOfMetadataWithSecrets(t *testing.T) {
	onSQLite(t, catalog.Config{}, func(t *testing.T, s server) {
		properties := map[string]string{"s3.secret-access-key": "s3cr3t", "source": "https://example.com/f?sig=s3cr3t", "owner": "zoe"}
		staged, retryStaging := s.postWithKey(tablesPath, newTable("staged", stageCreate, `"properties":`+toJSON(properties)))
		if again := retryStaging(); again.text != staged.text {
			t.Errorf("retry of the staged create returned %s, want %s", again.text, staged.text)
		}

		for path, creation := range map[string]string{tablesPath: newTable("n"), viewsPath: newView("n")} {
			s.must(200, s.post(path, creation))
			first, retry := s.postWithKey(path+"/n", update(setProperties(properties)))
			s.must(204, s.do("DELETE", path+"/n", ""))
			if again := retry(); again.text != first.text {
				t.Errorf("retry while the file exists returned %s, want %s", again.text, first.text)
			}
			removeFiles(t, s.metadataFiles())
			if again := s.must(200, retry()); strings.Contains(again.text, "s3cr3t") || !strings.Contains(again.text, "zoe") {
				t.Errorf("retry after the file was deleted returned %s, want the metadata without the secret", again.text)
			}
		}
		if s.mode == runtime.ModeTransactional {
			checkRecordsLack(t, s, "s3cr3t")
		}
	})
}

// Release 0.22 stored version 2 in the summary of a staged table with secrets.
func TestReplayOfSummaryVersion2(t *testing.T) {
	t.Parallel()
	s := startServer(t, newConfig(t, catalog.Config{}, "sqlite"), runtime.ModeTransactional).withNamespace()
	staged, retry := s.postWithKey(tablesPath, newTable("staged", stageCreate, `"properties":{"s3.secret-access-key":"s3cr3t"}`))
	result, err := s.db.ExecContext(t.Context(), `UPDATE iceberg_idempotency_key_meta
		SET response_summary = CAST(replace(response_summary, '{"v":1,', '{"v":2,') AS BLOB)
		WHERE instr(response_summary, '{"v":1,') > 0`)
	if changed, err := sqlpool.HasChangedRow(result, err); !changed {
		t.Fatalf("found no summary to change: %v", err)
	}
	if again := retry(); again.text != staged.text {
		t.Errorf("retry returned %s, want %s", again.text, staged.text)
	}
}

func checkRecordsLack(t *testing.T, s server, secret string) {
	t.Helper()
	var summaries []string
	// A slow request leaves a heartbeat row, which has no summary.
	const query = "SELECT response_summary FROM iceberg_idempotency_key_meta WHERE length(response_summary) > 0"
	if err := s.db.NewRaw(query).Scan(t.Context(), &summaries); len(summaries) == 0 {
		t.Fatalf("found no records: %v", err)
	}
	for _, text := range summaries {
		var summary struct{ Z []byte }
		if err := json.Unmarshal([]byte(text), &summary); err != nil {
			t.Fatal(err)
		}
		copied, err := compression.Decompress(summary.Z, compression.MaxSize, func(int64) error { return nil })
		if err != nil || strings.Contains(text+string(copied), secret) {
			t.Errorf("want a decodable record without the secret, got error %v and content %s %s", err, text, copied)
		}
	}
}

// The replay for a purged table has no credentials for the next table in its directory.
func TestReplayWithCredentialsAfterPurge(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir, metadata, _ := c.withAppends(testtable.Appends{Count: 2})
	c.drop("owner", "/owner/tables/t")
	key := newKey()
	c.expect(200, "write", "owner", "/owner/register", registration("t", metadata), key...)
	c.drop("owner", "/owner/tables/t?purgeRequested=true")
	c.finishPurges()
	if r := send(c.start().handler, "owner", "POST", "/v1/namespaces/owner/register", registration("t", metadata), key...); r.status != 200 {
		t.Errorf("register returned %d %s, want 200", r.status, r.text)
	}

	c.expect(200, "", "admin", "", `{"namespace":["next"]}`)
	c.withoutCredentials().expect(200, "", "admin", "/next/tables", newTable("t", inDir(dir)))
	c.expect(200, "", "owner", "/owner/register", registration("t", metadata), key...)
}

// The manifests of a dropped table still exist, so its plan needs only the metadata in the record.
func TestReplayOfPlanWithoutMetadataFile(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite").withoutCredentials()
	_, metadata, _ := c.withAppends(testtable.Appends{Count: 2})
	key := newKey()
	first := c.expect(200, "", "owner", "/owner/tables/t/plan", "{}", key...)
	c.drop("owner", "/owner/tables/t")
	c.check(c.bucket.Remove(metadata))
	if again := c.start().expect(200, "", "owner", "/owner/tables/t/plan", "{}", key...); again.text != first.text {
		t.Errorf("got %s; want %s", again.text, first.text)
	}
}

func TestRecordOfPlanOmitsLargeMetadata(t *testing.T) {
	t.Parallel()
	s := startServer(t, newConfig(t, catalog.Config{}, "sqlite"), runtime.ModeTransactional).withNamespace()
	var incompressible strings.Builder
	for incompressible.Len() < 100<<10 {
		incompressible.WriteString(rand.Text())
	}
	s.must(200, s.createTable("t"))
	s.must(200, s.post(tablePath("t"), setProperty("a", incompressible.String())))

	first, retry := s.postWithKey(tablePath("t")+"/plan", "{}")
	if size := s.query("SELECT max(length(response_summary)) FROM iceberg_idempotency_key_meta"); size > 1024 {
		t.Errorf("the record has %d bytes, want at most 1024", size)
	}
	if again := retry(); !again.replayed() || again.text != first.text {
		t.Errorf("the retry got %s, want a replay of %s", again.text, first.text)
	}
}
