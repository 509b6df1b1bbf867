package catalog_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// If the limit for work is full, a purge waits for room. It neither deletes files nor postpones itself in that time.
func TestPurgeWaitsAtWorkLimit(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	dir := c.config.Warehouse + "/t"
	c.expect(200, "write", "owner", "/owner/tables", newTable("t", inDir(dir)))
	c.put(dir + "/1")
	c.expect(200, "", "owner", "/owner/tables/t", update(setStatistics("statistics", dir+"/1")))
	for _, key := range []string{"a", "b", "c"} { // small metadata needs no room
		c.expect(200, "", "owner", "/owner/tables/t", setProperty(key, strings.Repeat("x", 30<<10)))
	}
	c.drop("owner", "/owner/tables/t?purgeRequested=true")

	ctx, cancel := context.WithCancel(work.WithLimit(t.Context(), work.NewLimit(4<<20)))
	hold := func() (release func()) {
		_, release, err := work.Hold(ctx, func(ctx context.Context) (bool, error) { return true, work.Reserve(ctx, 1<<20) })
		c.check(err)
		return release
	}
	defer hold()()
	makeRoom := hold()
	var reads atomic.Int64
	c.bucket.onCall.Store(new(func(string) { reads.Add(1) }))
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { c.catalog.RunDeletions(ctx) })

	isDeleted := func() bool {
		_, err := c.bucket.MemFS.Open(dir + "/1")
		return err != nil
	}
	testkit.Wait(t, "the second read of the metadata file", func() bool { return reads.Load() > 1 })
	if isDeleted() {
		t.Error("the purge ran although the work limit was exhausted")
	}
	makeRoom()
	testkit.Wait(t, "the purge", isDeleted)
}

// purge creates a table with one file in dir, drops it with a purge, and returns that file.
func (c tenants) purge(dir string, fields ...string) string {
	c.t.Helper()
	c.expectWithoutCredentials(200, "/owner/tables", newTable("purged", append(fields, inDir(dir))...))
	c.put(dir + "/data/1")
	c.expectWithoutCredentials(200, "/owner/tables/purged", update(setStatistics("statistics", dir+"/data/1")))
	c.drop("owner", "/owner/tables/purged?purgeRequested=true")
	return dir + "/data/1"
}

func (c tenants) expectWithoutCredentials(status int, path, body string) response {
	c.t.Helper()
	r := send(c.handler, "owner", "POST", "/v1/namespaces"+path, body, newKey()...)
	if r.status != status {
		c.t.Fatalf("POST %s %s returned %d %s, want %d", path, body, r.status, r.text, status)
	}
	return r
}

func (c tenants) withLog() (tenants, *testproc.Log) {
	log := new(testproc.Log)
	c.config.Logger = slog.New(slog.NewTextHandler(log, nil))
	return c.start(), log
}

// When a request gets a directory, the files of the purged table in it are gone. Trino lists the directory at once.
func TestDirectoryReuseAfterPurge(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		for n, c := range []tenants{c, c.withoutCredentials()} {
			for i, request := range [][2]string{
				{"/tables", newTable("NAME", inDir("FOLDER/t"))},
				{"/tables", newTable("NAME", inDir("FOLDER/t"), stageCreate)},
				{"/tables", newTable("NAME", inDir("FOLDER"), stageCreate)},
				{"/tables", newTable("NAME", inDir("FOLDER//t/data/"))},
				{"/tables", newTable("NAME", withProperty("write.data.path", "FOLDER/t/data"))},
				{"/views", newView("NAME", inDir("FOLDER/t"))},
				{"/tables/NAME-live", setLocation("FOLDER/t")},
			} {
				name := fmt.Sprint("t", n, i)
				dir := c.config.Warehouse + "/ü" + name
				fill := strings.NewReplacer("NAME", name, "FOLDER", dir).Replace
				c.expectWithoutCredentials(200, "/owner/tables", newTable(name+"-live"))
				file := c.purge(dir+"/t", withProperty("write.metadata.path", dir+"-metadata"))
				c.expectWithoutCredentials(200, "/owner/tables", newTable(name+"-beside", inDir(dir+"2")))
				if !c.exists(file) {
					t.Fatal("creating a table in another directory waited for the purge")
				}
				if c.expectWithoutCredentials(200, fill("/owner"+request[0]), fill(request[1])); c.exists(file) {
					t.Errorf("%s returned before the purge finished", request)
				}
			}
		}
		if n, err := c.config.DB.NewSelect().Table("iceberg_folders").Where("metadata_folder LIKE '%.json'").Count(t.Context()); n > 0 || err != nil {
			t.Errorf("%d directory rows of purges remain (error %v), want 0", n, err)
		}
	}, sqlASCII)
}

// A creation waits for a purge that another node runs, or continues it if that node stops.
func TestCreationDuringPurge(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	for _, stops := range []bool{false, true} {
		name := fmt.Sprint("t-", stops)
		dir := c.config.Warehouse + "/" + name
		file := c.purge(dir)
		p := &pause{make(chan struct{}), make(chan struct{})}
		c.bucket.pause.Store(p)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		other := c.start()
		running.Go(func() { other.catalog.RunDeletions(ctx) })
		<-p.reached
		c.bucket.pause.Store(nil)

		statements, waiting := new(costCounter), c
		waiting.config.DB = c.config.DB.WithQueryHook(statements)
		waiting = waiting.start()
		done := make(chan response)
		go func() {
			r := response{status: 503}
			for r.status == 503 { // the machine may stall
				r = send(waiting.handler, "owner", "POST", "/v1/namespaces/owner/tables", newTable(name, inDir(dir), stageCreate))
			}
			done <- r
		}()
		testkit.Wait(t, "the wait of the creation", func() bool { return statements.statements.Load() > 10 })
		if stops {
			stop()
			running.Wait()
		}
		close(p.resume)
		if r := <-done; r.status != 200 || c.exists(file) {
			t.Errorf("stops=%v: create returned %d %s and the purged file exists = %v, want 200 and false", stops, r.status, r.text, c.exists(file))
		}
		stop()
		running.Wait()
	}
}

// A failing purge keeps new tables out. If the storage works and the purge does not, that ends, and the log reports the files.
func TestCreationAfterFailedPurge(t *testing.T) {
	t.Parallel()
	c, log := newTenants(t, "sqlite").withLog()
	for _, failure := range []error{errUnreachable, os.ErrPermission} {
		name := map[bool]string{false: "outage", true: "denied"}[errors.Is(failure, os.ErrPermission)]
		dir := c.config.Warehouse + "/" + name
		file, table := c.purge(dir), newTable(name, inDir(dir))
		c.bucket.fail(failure)
		for _, node := range []tenants{c, c.after(16 * time.Minute)} {
			if r := node.expectWithoutCredentials(503, "/owner/tables", table); r.header.Get("Retry-After") == "" || !strings.Contains(r.text, "purged") {
				t.Errorf("%s: 503 has headers %v and body %s, want Retry-After and a mention of the purge", name, r.header, r.text)
			}
		}
		c.bucket.fail(nil)
		later := c.after(time.Hour)
		later.expectWithoutCredentials(200, "/owner/tables", table)
		later.finishPurges()
		if isKept := name == "denied"; c.exists(file) != isKept || strings.Contains(log.String(), "files were not deleted") != isKept {
			t.Errorf("%s: file exists = %v, want %v, with a warning only if it is kept; log:\n%s", name, c.exists(file), isKept, log)
		}
	}
}

// However often a purge has failed, it unblocks its directory after 15 minutes, or after two hours
// if the storage is unavailable.
func TestFailingPurgeUnblocksDirectory(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		failure error
		lock    time.Duration
	}{"denied": {os.ErrPermission, 15 * time.Minute}, "outage": {errUnreachable, 2 * time.Hour}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTenants(t, "sqlite")
			dir := c.config.Warehouse + "/t"
			c.purge(dir)
			_, err := c.config.DB.ExecContext(t.Context(), "UPDATE iceberg_deletions SET attempts = 20")
			c.check(err)
			c.bucket.onOpen.Store(new(func(string) error { return test.failure }))
			table := newTable("t", inDir(dir), stageCreate)
			c.after(test.lock-10*time.Minute).expectWithoutCredentials(503, "/owner/tables", table)
			later := c.after(test.lock + time.Second)
			later.expectWithoutCredentials(503, "/owner/tables", table) // this request makes the last attempt
			later.expectWithoutCredentials(200, "/owner/tables", table)
		})
	}
}

// A creation also waits for a purge that a node of release 0.5 has scheduled without its directory.
func TestPurgeScheduledByEarlierRelease(t *testing.T) {
	onAllTenants(t, func(t *testing.T, c tenants) {
		dir := c.config.Warehouse + "/t"
		file := c.purge(dir)
		c.forget("iceberg_folders")
		if c.expectWithoutCredentials(200, "/owner/tables", newTable("beside", inDir(dir+"2"))); !c.exists(file) {
			t.Fatal("creating a table in another directory waited for the purge")
		}
		if c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir))); c.exists(file) {
			t.Error("create returned before the purge finished")
		}
	})
}

// A creation runs its purge while the queue is busy with an earlier one.
func TestPurgeBehindSlowPurge(t *testing.T) {
	t.Parallel()
	c := newTenants(t, "sqlite")
	slow, dir := c.config.Warehouse+"/slow", c.config.Warehouse+"/t"
	c.purge(slow)
	file := c.purge(dir)
	var isBusy atomic.Bool
	resume := make(chan struct{})
	c.bucket.onCall.Store(new(func(name string) {
		if strings.HasPrefix(name, slow) {
			isBusy.Store(true)
			<-resume
		}
	}))
	c.runUntil(func() bool {
		if !isBusy.Load() {
			return false
		}
		defer close(resume)
		if c.expectWithoutCredentials(200, "/owner/tables", newTable("t", inDir(dir))); c.exists(file) {
			t.Error("create returned before the purge finished")
		}
		return true
	})
}

// The log reports each purge that cannot delete all files. A table that is registered again keeps its files.
func TestIncompletePurgeIsLogged(t *testing.T) {
	t.Parallel()
	c, log := newTenants(t, "sqlite").withLog()
	for _, name := range []string{"manifests", "metadata", "registered"} {
		table := "/owner/tables/" + name
		c.expectWithoutCredentials(200, "/owner/tables", newTable(name, inDir(c.config.Warehouse+"/"+name)))
		file := c.expectWithoutCredentials(200, table, appendSnapshot(1)).metadataLocation() // the manifest list does not exist
		c.drop("owner", table+"?purgeRequested=true")
		switch name {
		case "metadata":
			c.check(c.bucket.Remove(file))
		case "registered":
			c.expectWithoutCredentials(200, "/owner/register", registration(name, file))
		}
		c.finishPurges()
	}
	c.expect(200, "write", "owner", "/owner/tables/registered", "")
	for _, want := range []string{"some manifests cannot be read", "the metadata file is missing", "another table uses the same files"} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("want %q exactly once in the log:\n%s", want, log)
		}
	}
}
