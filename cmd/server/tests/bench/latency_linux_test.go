package bench

import (
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testtable"
)

var otherServer = flag.String("server", "", "absolute path of another build of the server, for BenchmarkDistance")

const latency = 100 * time.Millisecond

// remoteStore is a proxy that counts sequential round trips to MinIO. It holds all responses until
// the server has sent no new request for 100 ms and then releases them together, so the count
// barely depends on machine speed.
type remoteStore struct {
	endpoint            testminio.Endpoint
	isRemote            atomic.Bool
	roundTrips, deletes atomic.Int64

	mu                  sync.Mutex
	requests, responses int
	release             chan struct{}
}

func startRemoteStore(b *testing.B, minio *testminio.Server) *remoteStore {
	target, err := url.Parse(string(minio.Endpoint))
	check(b, err)
	s := &remoteStore{release: make(chan struct{})}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = s
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	listener := httptest.NewServer(proxy)
	b.Cleanup(listener.Close)
	s.endpoint = testminio.Endpoint(listener.URL)
	return s
}

func (s *remoteStore) RoundTrip(r *http.Request) (*http.Response, error) {
	if !s.isRemote.Load() {
		return client.Transport.RoundTrip(r)
	}
	s.mu.Lock()
	s.requests++
	release := s.release
	s.mu.Unlock()

	response, err := client.Transport.RoundTrip(r)
	<-time.After(latency)

	s.mu.Lock()
	s.responses++
	if s.responses == s.requests {
		s.roundTrips.Add(1)
		close(release)
		s.release = make(chan struct{})
	}
	s.mu.Unlock()
	<-release
	if r.Method == http.MethodDelete {
		s.deletes.Add(1)
	}
	return response, err
}

// remoteNode is a server with its own remoteStore.
type remoteNode struct {
	server
	store *remoteStore
	// startOther starts another node on the same database.
	startOther func() remoteNode
}

// BenchmarkDistance reports the number of sequential storage round trips, and of requests that fail
// or get a wrong result. Each case prepares its tables and returns the work to measure.
//
//	go test ./cmd/server/tests/bench -run '^$' -bench Distance -benchtime 1x
//
// The server reads or deletes up to 64 files at a time. These are the round trips to MinIO in a
// single run on two cores of a virtual AMD EPYC; multiply them by your store's latency.
//
//	purge a table with 200 commits, and create another table in its place        23
//	search 500 manifests for imported files                                      10
//	commit a transaction over 20 tables, while another node changes one of them  1, plus 2 per conflict
//	commit 30 times to each of 16 tables, and delete their old metadata files    32
//	plan an incremental scan over 200 snapshots                                  8
func BenchmarkDistance(b *testing.B) {
	minio := testminio.Start(b)
	binary := *otherServer
	if binary == "" {
		binary = buildServer(b)
	}
	for _, c := range []struct {
		name    string
		prepare func(remoteNode, *testing.B) func() (failures int)
	}{
		{"purge", remoteNode.purge},
		{"imported-file", remoteNode.importedFile},
		{"transaction", remoteNode.transaction},
		{"old-metadata", remoteNode.oldMetadata},
		{"incremental-plan", remoteNode.incrementalPlan},
	} {
		b.Run(c.name, func(b *testing.B) {
			var roundTrips, failures float64
			for b.Loop() {
				b.StopTimer()
				n := startRemoteNode(b, binary, minio, minio.Bucket(b)+"/w", "sqlite:"+b.TempDir()+"/catalog.db")
				n.send(b, "POST", n.url+"/v1/namespaces", `{"namespace":["n"]}`, plain)
				run := c.prepare(n, b)
				n.store.isRemote.Store(true)
				b.StartTimer()
				failures += float64(run())
				roundTrips += float64(n.store.roundTrips.Load())
			}
			b.ReportMetric(roundTrips/float64(b.N), "round-trips/op")
			b.ReportMetric(failures/float64(b.N), "failures/op")
		})
	}
}

func startRemoteNode(b *testing.B, binary string, minio *testminio.Server, warehouse, dsn string) remoteNode {
	store := startRemoteStore(b, minio)
	s := startBinary(b, binary, newStorage(warehouse, string(minio.Endpoint)), store.endpoint.Flag(),
		"--catalog.dsn", dsn, "--catalog.vending.role", testminio.Role, "--log.audit=false")
	return remoteNode{s, store, func() remoteNode { return startRemoteNode(b, binary, minio, warehouse, dsn) }}
}

func (n remoteNode) tables() string { return n.url + "/v1/namespaces/n/tables" }

func (n remoteNode) create(b *testing.B, name, properties string) (rejections int) {
	return n.send(b, "POST", n.tables(), fmt.Sprintf(`{"name":%q,"location":"%s/%[1]s","properties":{%[3]s},`+
		`"schema":{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":false}]}}`, name, n.storage.location, properties), plain)
}

func (n remoteNode) createWith(b *testing.B, appends testtable.Appends) {
	n.create(b, "t", "")
	files, commit := appends.Build(b, n.storage.location+"/t")
	var uploads errgroup.Group
	uploads.SetLimit(8)
	for location, content := range files {
		uploads.Go(func() error { return n.storage.write(b.Context(), location, content) })
	}
	check(b, uploads.Wait())
	n.send(b, "POST", n.tables()+"/t", commit, plain)
}

// sendOnce sends a request that asks for credentials, and reports whether it succeeded without
// getting any.
func sendOnce(b *testing.B, method, target, body string) bool {
	request, err := http.NewRequestWithContext(b.Context(), method, target, strings.NewReader(body))
	check(b, err)
	request.Header = http.Header{"Content-Type": {"application/json"}, "X-Iceberg-Access-Delegation": {"vended-credentials"}}
	response, err := client.Do(request)
	check(b, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	check(b, err)
	return response.StatusCode < 300 && !strings.Contains(string(text), "s3.session-token")
}

func newProperty() string {
	return `"requirements":[],"updates":[{"action":"set-properties","updates":{"p":"` + rand.Text() + `"}}]`
}

func (n remoteNode) purge(b *testing.B) func() int {
	n.createWith(b, testtable.Appends{Count: 200})
	return func() int {
		n.send(b, "DELETE", n.tables()+"/t?purgeRequested=true", "", plain)
		return n.create(b, "t", "")
	}
}

func (n remoteNode) importedFile(b *testing.B) func() int {
	n.createWith(b, testtable.Appends{Count: 500, FirstFile: n.storage.location + "/hive/1.parquet"})
	return func() (failures int) {
		for failures < 10 && !sendOnce(b, "GET", n.tables()+"/t", "") {
			failures++
		}
		return failures
	}
}

// transaction makes a single attempt to change 20 tables while another node changes one of them
// every second.
func (n remoteNode) transaction(b *testing.B) func() int {
	var changes []string
	for i := range 20 {
		n.create(b, fmt.Sprint("t", i), "")
		changes = append(changes, fmt.Sprintf(`{"identifier":{"namespace":["n"],"name":"t%d"},%s}`, i, newProperty()))
	}
	other := n.startOther()
	other.store.isRemote.Store(true)
	return func() int {
		var writer sync.WaitGroup
		defer writer.Wait()
		done := make(chan struct{})
		defer close(done)
		writer.Go(func() {
			for {
				other.send(b, "POST", other.tables()+"/t5", "{"+newProperty()+"}", plain)
				select {
				case <-done:
					return
				case <-time.After(time.Second):
				}
			}
		})
		if sendOnce(b, "POST", n.url+"/v1/transactions/commit", `{"table-changes":[`+strings.Join(changes, ",")+"]}") {
			return 0
		}
		return 1
	}
}

// oldMetadata sends 30 commits to each of 16 tables and waits for their old files to be deleted.
func (n remoteNode) oldMetadata(b *testing.B) func() int {
	const tables, commits = 16, 30
	for i := range tables {
		n.create(b, fmt.Sprint("t", i), `"write.metadata.delete-after-commit.enabled":"true","write.metadata.previous-versions-max":"1"`)
	}
	return func() int {
		var failures atomic.Int64
		var writers sync.WaitGroup
		for i := range tables {
			writers.Go(func() {
				for range commits {
					failures.Add(int64(n.send(b, "POST", fmt.Sprint(n.tables(), "/t", i), "{"+newProperty()+"}", plain)))
				}
			})
		}
		writers.Wait()
		for n.store.deletes.Load() < tables*(commits-1) && !b.Failed() {
			<-time.After(latency)
		}
		return int(failures.Load())
	}
}

func (n remoteNode) incrementalPlan(b *testing.B) func() int {
	n.createWith(b, testtable.Appends{Count: 201})
	n.keys = false // the execution timeout would abort a slow plan
	return func() int {
		return n.send(b, "POST", n.tables()+"/t/plan", `{"start-snapshot-id":1,"end-snapshot-id":201}`, plain)
	}
}
