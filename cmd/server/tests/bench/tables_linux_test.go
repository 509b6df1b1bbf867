package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/database"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// BenchmarkManyTables compares catalogs with 50,000 and 1,000 tables, both with access rules and
// credential vending. Wall time includes the database and MinIO; CPU time is only the server's.
func BenchmarkManyTables(b *testing.B) {
	minio := testminio.Start(b)
	for name, newDSN := range map[string]func() string{
		"sqlite":   func() string { return "sqlite:" + filepath.Join(b.TempDir(), "catalog.db") },
		"postgres": func() string { return testdb.Postgres(b).Database(b) },
		"mariadb":  func() string { return testdb.MariaDB(b).Database(b) },
	} {
		b.Run(name, func(b *testing.B) {
			servers := []server{startWithTables(b, minio, newDSN(), 1000), startWithTables(b, minio, newDSN(), 50_000)}
			var elapsed, cpu [3][2]time.Duration
			round := 0
			for b.Loop() {
				round++
				for kind, request := range manyTablesRequests {
					for i, s := range servers {
						start, before := time.Now(), s.cpuTime(b)
						for n := range 20 {
							path, body := request(fmt.Sprint(round, "-", n), s.storage.location)
							requestCredentials(b, s.url+"/v1/namespaces/n/tables"+path, body)
						}
						elapsed[kind][i] += time.Since(start)
						cpu[kind][i] += s.cpuTime(b) - before
					}
				}
			}
			for kind, name := range []string{"create", "chosen", "load"} {
				b.ReportMetric(cpu[kind][0].Seconds()*1000/float64(20*round), name+"-cpu-ms")
				b.ReportMetric(float64(cpu[kind][1])/float64(cpu[kind][0]), name+"-cpu-ratio")
				b.ReportMetric(float64(elapsed[kind][1])/float64(elapsed[kind][0]), name+"-time-ratio")
			}
		})
	}
}

const noColumns = `"schema":{"type":"struct","fields":[]}`

// manyTablesRequests create a table at the default location, create one at an explicit location,
// and load a table for the first time.
var manyTablesRequests = []func(name, warehouse string) (path, body string){
	func(name, _ string) (string, string) { return "", `{"name":"a` + name + `",` + noColumns + `}` },
	func(name, warehouse string) (string, string) {
		return "", `{"name":"b` + name + `","location":"` + warehouse + "/n/b" + name + `",` + noColumns + `}`
	},
	func(name, _ string) (string, string) { return "/a" + name, "" },
}

// requestCredentials sends a GET, or a POST if there is a body.
func requestCredentials(b *testing.B, url, body string) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	request, err := http.NewRequestWithContext(b.Context(), method, url, strings.NewReader(body))
	check(b, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	response, err := client.Do(request)
	check(b, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(text), "s3.session-token") {
		b.Fatalf("credentials request returned %s %s, %v, want a session token", response.Status, text, err)
	}
}

// startWithTables starts a server with the given number of tables in namespace n. They have
// database rows but no files.
func startWithTables(b *testing.B, minio *testminio.Server, dsn string, tables int) server {
	warehouse, rules, ctx := minio.Bucket(b)+"/w", filepath.Join(b.TempDir(), "rules"), b.Context()
	check(b, os.WriteFile(rules, []byte(`rules: [{principal: "*", actions: ["*"], namespace: n}]`), 0o600))
	pool, err := sqlstore.OpenDB(ctx, dsn, sqlstore.Options{})
	check(b, err)
	defer pool.Close()
	check(b, database.Migrate(ctx, pool))
	db, err := database.New(database.Config{DB: pool})
	check(b, err)
	for first := 0; first < tables; first += 500 {
		check(b, db.Write(ctx, func(tx *database.Tx) error {
			_, err := tx.CreateNamespace(ctx, []string{"n"}, nil)
			check(b, err)
			n, err := tx.Namespace(ctx, []string{"n"}, database.Shared)
			check(b, err)
			for i := first; i < first+500; i++ {
				location := fmt.Sprint(warehouse, "/n/t", i, "-", uuid.NewString())
				e := &database.Entry{
					NamespaceID: n.ID, Name: fmt.Sprint("t", i), Kind: database.Table, MetadataLocation: location + "/metadata/0.metadata.json",
					Folders: database.Folders{Location: location, Metadata: location + "/metadata"},
				}
				_, err := tx.Insert(ctx, e)
				check(b, err)
				check(b, tx.PutClaim(ctx, database.Claim{
					OwnerID: e.ID, Kind: e.Kind, State: database.Current, Purpose: database.ForLocation, Path: location, Location: location, Version: e.Version,
				}))
			}
			return nil
		}))
	}
	return startOnceberg(b, newStorage(warehouse, string(minio.Endpoint)),
		minio.Flag(), "--catalog.dsn", dsn, "--catalog.vending.role", testminio.Role, "--auth.rules-file", rules)
}
