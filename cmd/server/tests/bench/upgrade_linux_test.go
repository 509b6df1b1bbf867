package bench

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/uptrace/bun"
	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// BenchmarkUpgrade measures the first start on an earlier release's SQLite database in which each
// table has its own data path. It reports the time until /readyz responds, until a table gets
// credentials for its data path, and until all paths have been checked.
func BenchmarkUpgrade(b *testing.B) {
	minio, binary := testminio.Start(b), buildServer(b)
	silent := testminio.Endpoint(testkit.Intercept(b, string(minio.Endpoint), func(_ http.ResponseWriter, r *http.Request, _ faultproxy.Upstream) {
		<-r.Context().Done()
	}))
	warehouse, rules := minio.Bucket(b)+"/w", filepath.Join(b.TempDir(), "rules")
	check(b, os.WriteFile(rules, []byte(`rules: [{principal: "*", actions: ["*"], namespace: n}]`), 0o600))
	entries := writeOldTables(b, newStorage(warehouse, string(minio.Endpoint)), 20_000)
	for _, count := range []int{2000, 20_000} {
		for _, release := range []string{"0.3", "0.4"} {
			for name, endpoint := range map[string]testminio.Endpoint{"working": minio.Endpoint, "silent": silent} {
				b.Run(fmt.Sprint(count, "/", release, "/", name), func(b *testing.B) {
					dsn := "sqlite:" + filepath.Join(b.TempDir(), "catalog.db")
					db := newOldDatabase(b, dsn, warehouse, entries[:count], release == "0.4")
					cmd := exec.Command(binary, "--listen=127.0.0.1:0", "--catalog.dsn", dsn, "--catalog.warehouse", warehouse, endpoint.Flag(),
						"--catalog.vending.role", testminio.Role, "--auth.rules-file", rules, "--log.audit=false")
					cmd.Env = []string{"AWS_EC2_METADATA_DISABLED=true"}
					start := time.Now()
					url, _ := testproc.Serve(b, cmd)
					report := func(unit string, pause time.Duration, isDone func() bool) {
						for !isDone() {
							check(b, wait.For(b.Context(), pause))
						}
						b.ReportMetric(time.Since(start).Seconds(), unit)
					}
					report("ready-s", time.Millisecond, func() bool { status, _ := get(b, url+"/readyz"); return status == http.StatusOK })
					if endpoint == silent {
						return
					}
					report("credentials-s", 100*time.Millisecond, func() bool {
						_, text := get(b, fmt.Sprint(url, "/v1/namespaces/n/tables/t", count-1))
						return strings.Contains(text, fmt.Sprintf(`"prefix":"%s/data/t%d/"`, warehouse, count-1))
					})
					report("checked-s", time.Second, func() bool {
						n, err := db.NewSelect().Table("iceberg_claims").Where("purpose = 'data' AND check_result = 'passed'").Count(b.Context())
						check(b, err)
						return int(n) == count
					})
				})
			}
		}
	}
}

// get asks for credentials, and returns the status and the body of the response.
func get(b *testing.B, url string) (int, string) {
	request, err := http.NewRequestWithContext(b.Context(), http.MethodGet, url, nil)
	check(b, err)
	request.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	response, err := client.Do(request)
	check(b, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(b, err)
	return response.StatusCode, string(text)
}

// writeOldTables writes the metadata files of tables, and returns their entries.
func writeOldTables(b *testing.B, s storage, count int) (entries []database.Entry) {
	var writes errgroup.Group
	writes.SetLimit(8)
	for i := range count {
		name := fmt.Sprint("t", i)
		location := s.location + "/n/" + name
		table, err := metadata.CreateTable(fmt.Appendf(nil, `{"name":%q,%s,"properties":{"write.data.path":"%s/data/%[1]s"}}`, name, noColumns, s.location), location)
		check(b, err)
		var identity struct {
			UUID string `json:"table-uuid"`
		}
		check(b, json.Unmarshal(table.JSON(), &identity))
		e := database.Entry{
			Name: name, Kind: database.Table, UUID: identity.UUID, MetadataLocation: location + "/metadata/0.metadata.json",
			Folders: database.Folders{Location: location, Metadata: location + "/metadata"},
		}
		entries = append(entries, e)
		writes.Go(func() error { return s.write(b.Context(), e.MetadataLocation, table.JSON()) })
	}
	check(b, writes.Wait())
	return entries
}

// newOldDatabase stores entries as release 0.3 did, or with claims as release 0.4 did.
func newOldDatabase(b *testing.B, dsn, warehouse string, entries []database.Entry, hasClaims bool) *bun.DB {
	ctx := b.Context()
	pool, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{})
	check(b, err)
	b.Cleanup(func() { pool.Close() })
	check(b, database.Migrate(ctx, pool))
	db, err := database.New(database.Config{DB: pool})
	check(b, err)
	for batch := range slices.Chunk(entries, 500) {
		check(b, db.Write(ctx, func(tx *database.Tx) error {
			_, err := tx.CreateNamespace(ctx, []string{"n"}, nil)
			check(b, err)
			n, err := tx.Namespace(ctx, []string{"n"}, database.Shared)
			check(b, err)
			for _, e := range batch {
				e.NamespaceID = n.ID
				_, err := tx.Insert(ctx, &e)
				check(b, err)
				for purpose, dir := range map[database.Purpose]string{database.ForLocation: e.Folders.Location, database.ForData: warehouse + "/data/" + e.Name} {
					if hasClaims {
						check(b, tx.PutClaim(ctx, database.Claim{
							OwnerID: e.ID, Kind: e.Kind, State: database.Current, Purpose: purpose, Path: dir, Location: dir, Version: e.Version,
						}))
					}
				}
			}
			return nil
		}))
	}
	return pool
}
