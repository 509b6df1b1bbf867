package metadata_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/metadata"
)

func tableAt(location string, isStaged bool) *metadata.Table {
	return must(metadata.CreateTable(fmt.Appendf(nil, `{"name": "t", "stage-create": %t, %s}`, isStaged, schema), location))
}

func TestWarehouseWritesAndReads(t *testing.T) {
	t.Parallel()
	w := must(metadata.OpenWarehouse([]string{filepath.Join(t.TempDir(), "new")}))
	for _, isStaged := range []bool{false, true} {
		table := tableAt(w.NewLocation(), isStaged)
		if err := w.Write(t.Context(), &table.File); err != nil {
			t.Fatal(err)
		}
		dir := strings.TrimPrefix(table.Location(), "file://")
		if files := must(os.ReadDir(dir + "/metadata")); len(files) == 0 != isStaged || len(must(os.ReadDir(dir+"/data"))) != 0 {
			t.Errorf("staged is %t, and the table has the metadata files %v", isStaged, files)
		}
		if isStaged {
			continue
		}
		if got := must(w.LoadTable(t.Context(), table.FileLocation())); got.UUID() != table.UUID() {
			t.Errorf("read the table %s, want %s", got.UUID(), table.UUID())
		}
		if w.Write(t.Context(), &table.File) == nil {
			t.Error("a file was replaced")
		}
	}
}

// On Windows, these URIs have a slash before the drive letter.
func TestWarehouseAcceptsFileURIs(t *testing.T) {
	t.Parallel()
	dir := filepath.ToSlash(t.TempDir())
	w := must(metadata.OpenWarehouse([]string{dir}, dir+"/catalog.db"))
	statuses := map[string]int{"/t": 200, "/a*b": 200, "2/t": 400, "/../t": 400, "/CATALOG.db-wal": 400}
	if runtime.GOOS == "windows" {
		statuses["/a*b"] = 400
	}
	rooted := "/" + strings.TrimPrefix(dir, "/")
	for _, base := range []string{"file://" + rooted, "file:" + rooted, dir, w.Location()} {
		for suffix, want := range statuses {
			table := tableAt(base+suffix, false)
			err := w.Write(t.Context(), &table.File)
			if err == nil {
				_, err = w.ParseTable(t.Context(), table.FileLocation())
			}
			if status(0, err) != want {
				t.Errorf("write and read %s: %v, want status %d", base+suffix, err, want)
			}
		}
	}
}

func TestWarehouseStaysInItsDirectories(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), t.TempDir()
	alias := filepath.Join(t.TempDir(), "alias")
	w := must(metadata.OpenWarehouse([]string{dir, alias}, filepath.Join(dir, "catalog.db")))
	foreign := tableAt("file://"+outside, false)
	for _, err := range []error{
		os.Symlink(outside, dir+"/link"), os.WriteFile(outside+"/t.json", tableAt(w.NewLocation(), false).Content(), 0o600),
		os.WriteFile(dir+"/foreign.json", foreign.Content(), 0o600), os.Symlink(dir, alias),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, location := range []string{
		outside + "/t", dir, dir + "2/t", dir + "/../t", dir + "/link/t", dir + "/CATALOG.db-journal", "s3://bucket/t",
		dir + "/" + strings.Repeat("long/", 300), alias + "/catalog.db-journal", alias + "/CATALOG.db-wal/t",
	} {
		if got := status(0, w.Write(t.Context(), &tableAt(location, false).File)); got != 400 {
			t.Errorf("write to %.100s: status %d, want 400", location, got)
		}
	}
	if err := w.Write(t.Context(), &tableAt(alias+"/hive/catalog.db/t", false).File); err != nil {
		t.Errorf("write to a directory that only shares the database's name: %v", err)
	}
	for _, location := range []string{outside + "/t.json", dir + "/link/t.json", dir + "/foreign.json"} {
		if got := status(w.ParseTable(t.Context(), location)); got != 400 {
			t.Errorf("register %s: status %d, want 400", location, got)
		}
	}
	if files := must(os.ReadDir(outside)); len(files) != 1 {
		t.Errorf("the other folder has %v", files)
	}
}

func TestSelectPage(t *testing.T) {
	t.Parallel()
	names, size := []string{"d", "b", "a", "c", "e"}, new(int64(2))
	if all, next, err := metadata.SelectPage(names, nil, size); fmt.Sprint(all, next.IsNull(), err) != "[a b c d e] true <nil>" {
		t.Errorf("without a token: %v, %v, %v", all, next, err)
	}
	var pages [][]string
	for token := ""; len(pages) < 10; {
		page, next, err := metadata.SelectPage(names, &token, size)
		if pages = append(pages, page); err != nil || next.IsNull() {
			break
		}
		token = next.MustGet()
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(page, name) }) // a client drops each name that it gets
	}
	if got := fmt.Sprint(pages); got != "[[a b] [c d] [e]]" {
		t.Errorf("the pages are %s", got)
	}
	for token, size := range map[string]int64{"": 0, "invented": 2} {
		if _, _, err := metadata.SelectPage(names, &token, &size); status(0, err) != 400 {
			t.Errorf("token %q and size %d: %v", token, size, err)
		}
	}
}

func TestNamespaceLocation(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	second := t.TempDir()
	w := must(metadata.OpenWarehouse([]string{dir, second}, dir+"/catalog.db"))
	check := func(location string, wantStatus int, wantParent string) {
		err := w.CheckNamespaceLocation(location)
		parent, _ := filepath.Split(w.NewLocationIn(location))
		if status(0, err) != wantStatus || parent != wantParent+"/" {
			t.Errorf("%q: %v, and new tables are in %s; want %d and %s", location, err, parent, wantStatus, wantParent)
		}
	}
	check("", 200, w.Location())
	for _, location := range []string{w.Location(), second, "file:" + dir + "/a b"} {
		check(location, 200, location)
		check(location+"/", 200, location)
	}
	for _, location := range []string{"/", "sales", "s3://lake/w", dir + "x", dir + "/a/../b", dir + "/a#b", dir + "/catalog.db"} {
		check(location, 400, w.Location())
	}
}
