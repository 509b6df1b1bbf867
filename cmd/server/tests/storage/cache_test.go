//go:build interop

package storage

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
)

// expectRequests checks the methods of the object store requests made since its last call.
func (l *lake) expectRequests(want ...string) {
	l.t.Helper()
	if got := l.proxy.TakeMethods(); !slices.Equal(got, want) {
		l.t.Errorf("the object store got %q, want %q", got, want)
	}
}

// A commit sends one request to the object store, and a load none.
func testRequests(_ *testing.T, l *lake) {
	s := l.start()
	s.create("t")
	l.expectRequests("PUT")
	for _, value := range []string{"small", strings.Repeat("large", 1<<20), "small again"} {
		key := newKey()
		committed := s.must(200, "POST", tables+"/t", setProperty(value), key)
		l.expectRequests("PUT")
		s.must(200, "POST", tables+"/t", setProperty(value), key)
		s.must(200, "GET", tables+"/t", "")
		s.must(200, "GET", tables+"/t?snapshots=refs", "")
		s.must(304, "GET", tables+"/t", "", "If-None-Match: "+committed.header.Get("ETag"))
		l.expectRequests()
	}
	s.must(200, "POST", register, registration("copy", s.must(200, "GET", tables+"/t", "").File))
	l.expectRequests("GET", "HEAD") // a purge may have deleted the file since the GET
}

// No node returns stale metadata after a change on another node, even if a file is overwritten and
// registered again.
func testTwoNodes(t *testing.T, l *lake) {
	nodes := []server{l.start(), l.start()}
	nodes[0].create("t")
	expect := func(want string) {
		t.Helper()
		for i, node := range nodes {
			if got := node.must(200, "GET", tables+"/t", "").Metadata.Properties["p"]; got != want {
				t.Errorf("node %d has %q, want %q", i, got, want)
			}
		}
	}
	file := ""
	for i := range 4 {
		file = nodes[i%2].must(200, "POST", tables+"/t", setProperty(fmt.Sprint("value", i))).File
		expect(fmt.Sprint("value", i))
	}
	// The first change of this transaction is cached, and then rolled back.
	change := `{"identifier":{"namespace":["ns"],"name":%q},` + setProperty("never")[1:]
	nodes[0].must(404, "POST", "/v1/transactions/commit", fmt.Sprintf(`{"table-changes":[`+change+","+change+"]}", "t", "none"))
	expect("value3")

	text, err := l.store().Read(t.Context(), file)
	check(t, err)
	for _, value := range []string{"overwritten", "dropped"} {
		l.put(file, bytes.Replace(text, []byte("value3"), []byte(value), 1))
		if value == "dropped" {
			nodes[0].must(204, "DELETE", tables+"/t", "")
		}
		nodes[0].must(200, "POST", register, registration("t", file))
		expect(value)
	}
}

// A full cache evicts the least recently used table. A table that is too large to cache evicts
// nothing.
func testCacheSize(_ *testing.T, l *lake) {
	s := l.start("--catalog.cache-size=1MiB")
	properties := func(size int) string { return `"properties":{"p":"` + strings.Repeat("x", size) + `"}` }
	for i := range 12 {
		s.create(fmt.Sprint(i), properties(100<<10))
		s.must(200, "GET", tables+"/0", "")
		l.expectRequests("PUT")
	}
	s.create("huge", properties(1<<20))
	l.expectRequests("PUT")
	for name, want := range map[string][]string{"0": nil, "11": nil, "1": {"GET"}, "huge": {"GET"}} {
		s.must(200, "GET", tables+"/"+name, "")
		l.expectRequests(want...)
	}
}

// A load doesn't wait for another load's stalled read. TestLoadsShareRead in package catalog counts
// the reads of many concurrent loads.
func testSharedRead(t *testing.T, l *lake) {
	l.start().create("t")
	s := l.start()
	l.proxy.TakeMethods()
	var stalled atomic.Bool
	resume := make(chan struct{})
	l.proxy.SetFault(func(w http.ResponseWriter, r *http.Request, minio faultproxy.Upstream) {
		if !stalled.Swap(true) {
			<-resume
		}
		minio.ServeHTTP(w, r)
	})
	load := func() {
		if r := s.do("GET", tables+"/t", ""); r.status != 200 {
			t.Errorf("load returned %s, want 200", r.text)
		}
	}
	var first sync.WaitGroup
	first.Go(load)
	testkit.Wait(t, "the read of the first load", stalled.Load)
	load()
	close(resume)
	first.Wait()
	l.expectRequests("GET", "GET")
}

// Commits and reads of large metadata count against the work limit. Cached loads don't.
func testWorkLimit(t *testing.T, l *lake) {
	s := l.start("--limits.work=4MiB") // two commits fill the share for metadata
	large := `"properties":{"large":"` + strings.Repeat("x", 1<<20) + `"}`
	stalled := []string{"a", "b"} // commits to the same table would wait for each other
	for _, name := range stalled {
		s.must(200, "POST", tables, newTable(name, large))
	}
	key, body := newKey(), newTable("t", large)
	old := s.must(200, "POST", tables, body, key).File
	s.must(200, "POST", tables+"/t", setProperty("1"))
	var uploads atomic.Int64
	var commits sync.WaitGroup
	l.proxy.SetFaultFor(func(r *http.Request) bool { return r.Method == http.MethodPut && uploads.Add(1) > 0 }, faultproxy.StaySilent)
	for _, name := range stalled {
		commits.Go(func() { s.do("POST", tables+"/"+name, setProperty("2")) })
	}
	testkit.Wait(t, "the uploads of the commits", func() bool { return uploads.Load() == 2 })
	s.must(200, "GET", tables+"/t", "")
	for _, r := range []response{
		s.must(503, "POST", tables+"/t", setProperty("3")),
		s.must(503, "POST", register, registration("copy", old)),
		s.must(503, "POST", tables, body, key),
	} {
		if r.header.Get("Retry-After") == "" {
			t.Errorf("response %s has no Retry-After header", r.text)
		}
	}
	testkit.Wait(t, "the causes in the log", func() bool { return strings.Count(s.log.String(), "memory that limits.work allows") >= 3 })
	check(t, s.process.Kill())
	commits.Wait()
}
