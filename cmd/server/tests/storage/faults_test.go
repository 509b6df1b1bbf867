//go:build interop

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/apache/iceberg-go"
	_ "github.com/apache/iceberg-go/io/gocloud/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/metadatatest"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/store/sqlstore"
)

const withoutCache = "--catalog.cache-size=0"

func (l *lake) store() *files.Store { return files.NewStore(l.proxy.Properties()) }

// put creates or replaces an object.
func (l *lake) put(location string, content []byte) {
	bucket, key := testminio.Split(location)
	_, err := l.minio.Client.PutObject(l.t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(content)})
	check(l.t, err)
}

func respond(status int, code string) faultproxy.Fault {
	return func(w http.ResponseWriter, _ *http.Request, _ faultproxy.Upstream) {
		w.WriteHeader(status)
		if code != "" {
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}
	}
}

// afterFirstByte injects a fault in the middle of a response.
func afterFirstByte(fault faultproxy.Fault) faultproxy.Fault {
	return func(w http.ResponseWriter, r *http.Request, minio faultproxy.Upstream) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "{")
		w.(http.Flusher).Flush()
		fault(w, r, minio)
	}
}

// An outage is never mistaken for a missing file, whatever the file is named. Afterward, retries
// with the same keys succeed.
func testOutages(t *testing.T, l *lake) {
	s := l.start(withoutCache)
	const name = "sales_20260301_404_NoSuchKey"
	file := s.create(name).File
	for outage, c := range map[string]struct {
		fault  faultproxy.Fault
		status int
	}{
		"disconnect": {faultproxy.DropRequest, 503}, "half a response": {afterFirstByte(faultproxy.DropRequest), 503},
		"overload": {respond(503, "SlowDown"), 503}, "404 of a gateway": {respond(404, ""), 503},
		"wrong region": {respond(301, "PermanentRedirect"), 500}, "wrong key": {respond(403, "InvalidAccessKeyId"), 500},
		"expired token": {respond(400, "ExpiredToken"), 500}, "no right": {respond(403, "AccessDenied"), 500},
	} {
		t.Log(outage)
		registerKey, commitKey := newKey(), newKey()
		l.proxy.SetFault(c.fault)
		for _, status := range []int{c.status, 200} {
			s.must(status, "GET", tables+"/"+name, "")
			s.must(status, "POST", register, registration("copy", file), registerKey)
			s.must(status, "POST", tables+"/"+name, setProperty(outage), commitKey)
			l.proxy.Restore()
		}
	}
	l.proxy.SetFault(respond(404, "NoSuchBucket"))
	s.must(500, "GET", tables+"/"+name, "")
}

// An unresponsive object store neither ties up a key nor blocks shutdown.
func testStall(t *testing.T, l *lake) {
	s := l.start("--idempotency.wait-timeout=PT1M")
	s.create("t")
	// Only the request that must time out goes to the node with the short timeout.
	hasty, key := l.start("--idempotency.execution-timeout=PT2S"), newKey()
	var isSilent atomic.Bool
	l.proxy.SetFaultFor(func(*http.Request) bool { return isSilent.Load() }, faultproxy.StaySilent)
	isSilent.Store(true)
	hasty.must(503, "POST", tables+"/t", setProperty("1"), key)
	isSilent.Store(false)
	s.must(200, "POST", tables+"/t", setProperty("1"), key)
	check(t, hasty.process.Kill()) // it must not pick up the purge

	isSilent.Store(true)
	l.proxy.TakeMethods()
	s.must(204, "DELETE", tables+"/t?purgeRequested=true", "")
	testkit.Wait(t, "the start of the purge", func() bool { return len(l.proxy.TakeMethods()) > 0 })
	stopped := make(chan error, 1)
	go func() { stopped <- s.process.Stop(syscall.SIGTERM) }()
	select {
	case err := <-stopped:
		check(t, err)
	case <-time.After(25 * time.Second): // shorter than the storage call timeout
		t.Error("timed out waiting for the server to exit")
	}
}

// Storage calls time out even if their context has no deadline.
func testNoDeadline(t *testing.T, l *lake) {
	store, silent, half := l.store(), l.warehouse+"/silent", l.warehouse+"/half"
	l.proxy.SetFault(func(w http.ResponseWriter, r *http.Request, minio faultproxy.Upstream) {
		if strings.HasSuffix(r.URL.Path, "half") {
			afterFirstByte(faultproxy.StaySilent)(w, r, minio)
		}
		faultproxy.StaySilent(w, r, minio)
	})
	var calls sync.WaitGroup
	for name, call := range map[string]func() error{
		"read":  func() error { _, err := store.Read(t.Context(), silent); return err },
		"body":  func() error { _, err := store.Read(t.Context(), half); return err },
		"stat":  func() error { _, err := store.Stat(t.Context(), silent); return err },
		"write": func() error { return store.Write(t.Context(), silent, []byte("{}")) },
	} {
		calls.Go(func() {
			if err := call(); !fault.Is(err, fault.Unavailable) {
				t.Errorf("%s = %v, want Unavailable", name, err)
			}
		})
	}
	if store.Delete(t.Context(), silent) == nil {
		t.Error("Delete succeeded, want an error")
	}
	calls.Wait()
}

// Retrying an upload whose response was lost succeeds. If the commit fails instead, its file is
// deleted.
func testLostUpload(t *testing.T, l *lake) {
	var lose atomic.Bool
	l.proxy.SetFaultFor(func(*http.Request) bool { return lose.Swap(false) }, faultproxy.ReplaceResponse(respond(502, "")))
	lose.Store(true)
	checkWriteOnce(t, l)

	s := l.start()
	location := s.create("t").Metadata.Location
	lose.Store(true)
	s.must(503, "POST", tables+"/t", setProperty("1"), newKey())
	testkit.Wait(t, "the deletion of the unused file", func() bool { return len(l.minio.Objects(t, location)) == 1 })
}

// Some object stores don't support conditional uploads.
func testUnconditional(t *testing.T, l *lake) {
	l.proxy.SetFaultFor(func(r *http.Request) bool { return r.Header.Get("If-None-Match") != "" }, respond(501, "NotImplemented"))
	checkWriteOnce(t, l)
}

func checkWriteOnce(t *testing.T, l *lake) {
	store, file := l.store(), l.warehouse+"/once"
	check(t, store.Write(t.Context(), file, []byte("12")))
	if err := store.Write(t.Context(), file, []byte("1")); !errors.Is(err, fs.ErrExist) {
		t.Errorf("second Write = %v, want fs.ErrExist", err)
	}
	if got, err := store.Read(t.Context(), file); string(got) != "12" {
		t.Errorf(`Read = %q, %v, want "12"`, got, err)
	}
}

// A missing file is not a missing table.
func testMissingFile(t *testing.T, l *lake) {
	s := l.start(withoutCache)
	file := s.create("t").File
	check(t, l.store().Delete(t.Context(), file))
	if _, err := l.store().Stat(t.Context(), file); !fault.Is(err, fault.NotFound) {
		t.Errorf("Stat = %v, want NotFound", err)
	}
	for _, c := range [][3]string{
		{"GET", "", ""}, {"GET", "/credentials", ""}, {"POST", "", setProperty("1")}, {"POST", "/plan", "{}"}, {"POST", "/unregister", ""},
	} {
		if r := s.must(503, c[0], tables+"/t"+c[1], c[2]); !strings.Contains(r.text, "missing: "+file) {
			t.Errorf("503 body = %s, want it to name the missing file %s", r.text, file)
		}
	}
	s.must(404, "POST", register, registration("copy", file))
	s.must(204, "DELETE", tables+"/t", "")
}

// Whichever file a purge fails on, retrying it deletes them all.
func testPurge(t *testing.T, l *lake) {
	s := l.start()
	names := []string{"GET.metadata.json", "GET-list", "GET-manifest", "DELETE-data", "DELETE-manifest", "DELETE-list"}
	for _, name := range names {
		addDataFile(t, l, s, name)
	}
	// Each table's name gives the method and file suffix of the request to drop.
	l.proxy.SetFaultFor(func(r *http.Request) bool {
		suffix, ok := strings.CutPrefix(strings.Split(r.URL.Path, "/")[3], r.Method)
		return ok && strings.HasSuffix(r.URL.Path, suffix)
	}, faultproxy.DropRequest)
	for _, name := range names {
		s.must(204, "DELETE", tables+"/"+name+"?purgeRequested=true", "")
	}
	testkit.Wait(t, "the purges to fail", func() bool { return strings.Count(s.log.String(), "failed to delete files") >= len(names) })
	check(t, s.process.Kill())

	l.proxy.Restore()
	db, err := sqlstore.OpenDB(t.Context(), "sqlite:"+filepath.Join(l.dir, "catalog.db"), sqlstore.Options{})
	check(t, err)
	_, err = db.ExecContext(t.Context(), "UPDATE iceberg_deletions SET due_at = 0") // skip the retry backoff
	check(t, errors.Join(err, db.Close()))
	l.start()
	testkit.Wait(t, "the deletion of all files", func() bool { return len(l.minio.Objects(t, l.warehouse)) == 0 })
}

// addDataFile creates a table with a snapshot of one data file.
func addDataFile(t *testing.T, l *lake, s server, name string) {
	home := l.warehouse + "/" + name
	s.create(name, at(home))
	data, manifest, list := home+"/day=3%2F1/301-data", home+"/301-manifest", home+"/301-list"
	file, err := iceberg.NewDataFileBuilder(*iceberg.UnpartitionedSpec, iceberg.EntryContentData, data, iceberg.ParquetFile, nil, nil, nil, 1, 1)
	check(t, err)
	var entries bytes.Buffer
	_, err = iceberg.WriteManifest(manifest, &entries, 2, *iceberg.UnpartitionedSpec, iceberg.NewSchema(0), 1,
		[]iceberg.ManifestEntry{iceberg.NewManifestEntryBuilder(iceberg.EntryStatusADDED, new(int64(1)), file.Build()).Build()})
	check(t, err)
	l.put(data, []byte("rows"))
	l.put(manifest, entries.Bytes())
	l.put(list, metadatatest.ManifestList(t, manifest, 1))
	s.must(200, "POST", tables+"/"+name, fmt.Sprintf(`{"requirements":[],"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":1,
		"sequence-number":1,"timestamp-ms":%d,"manifest-list":%q,"summary":{"operation":"append"}}}]}`, time.Now().UnixMilli(), list))
}

// An object's key matches its location exactly, so that engines can find it. An impossible location
// gets a 400 that explains why.
func testNames(t *testing.T, l *lake) {
	s := l.start(withoutCache, "--catalog.locations=s3://no-such-bucket")
	for i, dir := range []string{"a b", "a+b", "a%20b", "a?b#c", "größe", "dots.."} {
		file := s.create(fmt.Sprint(i), at(l.warehouse+"/"+dir)).File
		s.must(200, "GET", fmt.Sprint(tables, "/", i), "")
		if len(l.minio.Objects(t, file)) != 1 {
			t.Errorf("%s does not exist", file)
		}
	}
	for location, reason := range map[string]string{
		l.warehouse + "//t":                          "rejects this name", // S3 accepts it, MinIO does not
		strings.Replace(l.warehouse, "/w", "//w", 1): "outside the locations",
		"s3://no-such-bucket/t":                      "bucket does not exist",
	} {
		if r := s.must(400, "POST", tables, newTable("t", at(location))); !strings.Contains(r.text, reason) {
			t.Errorf("400 body = %s, want it to contain %q", r.text, reason)
		}
	}
	// Earlier releases escaped some keys.
	l.put(l.warehouse+"/old..__0x2f__file", []byte("{}"))
	_, err := l.store().Read(t.Context(), l.warehouse+"/old../file")
	check(t, errors.Join(err, l.store().Delete(t.Context(), l.warehouse+"/old../file")))
	if left := l.minio.Objects(t, l.warehouse+"/old"); len(left) > 0 {
		t.Errorf("the purge left %q behind", left)
	}
}

func testSeek(t *testing.T, l *lake) {
	content := []byte("0123456789")
	l.put(l.warehouse+"/file", content)
	file, err := l.store().IO(t.Context()).Open(l.warehouse + "/file")
	check(t, err)
	check(t, errors.Join(iotest.TestReader(file, content), file.Close()))
}
