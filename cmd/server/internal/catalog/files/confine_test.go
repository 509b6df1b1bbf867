package files_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

func TestCheckLocation(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		allowed, location string
		inside            bool
	}{
		{"/w", "/w/t/metadata.json", true},
		{"/w", "/w", true},
		{"/w/", "file:///w/t", true},
		{"file:/w", "/w//t//x", true},
		{"/w", "/wider/t", false},
		{"/w", "/", false},
		{"/", "/anything", true},
		{"/w", "s3://w/t", false},
		{"s3://bucket/a", "s3://bucket/a/t", true},
		{"s3://bucket/a/", "s3a://bucket/a/t", true},
		{"S3://bucket/a", "s3://bucket/a/t", true},
		{"s3://bucket", "s3://bucket/t", true},
		{"s3://bucket/a", "s3://bucket/ab/t", false},
		{"s3://bucket/a", "s3://other/a/t", false},
		{"s3://bucket/a", "gs://bucket/a/t", false},
		{"s3://bucket/a", "/bucket/a/t", false},
		{files.Anywhere, "/etc/passwd", true},
	} {
		store := files.NewStore(nil)
		if err := store.AllowOnly(c.allowed); err != nil {
			t.Errorf("AllowOnly(%q): %v", c.allowed, err)
			continue
		}
		if err := store.CheckLocation(c.location); (err == nil) != c.inside || err != nil && !errors.Is(err, files.ErrNotAllowed) {
			t.Errorf("CheckLocation(%q) with %s allowed = %v, want allowed = %v", c.location, c.allowed, err, c.inside)
		}
	}
	for _, bad := range []string{"relative", "", "s3:bucket", "/w/../x", "mem://x/y"} {
		if err := files.NewStore(nil).AllowOnly(bad); err == nil {
			t.Errorf("AllowOnly(%q) succeeded, want an error", bad)
		}
	}
}

// A location is valid whether or not its directory exists yet, so it is also valid while another
// process creates or removes that directory.
func TestCheckLocationWhileItChanges(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	store := files.NewStore(nil)
	if err := store.AllowOnly(home); err != nil {
		t.Fatal(err)
	}
	for name, create := range map[string]func(path string) error{
		"directory":     func(path string) error { return os.Mkdir(path, 0o700) },
		"absolute link": func(path string) error { return os.Symlink(home, path) },
		"relative link": func(path string) error { return os.Symlink(".", path) },
	} {
		path := filepath.Join(home, name)
		var done atomic.Bool
		var writer sync.WaitGroup
		writer.Go(func() {
			for !done.Load() {
				if err := errors.Join(create(path), os.Remove(path)); err != nil {
					t.Error(err)
					return
				}
			}
		})
		for range 10_000 {
			if err := store.CheckLocation(path + "/t"); err != nil {
				t.Errorf("%s: got %v, want no error", name, err)
				break
			}
		}
		done.Store(true)
		writer.Wait()
	}
}

// Every spelling of a location resolves to the same string.
func TestResolve(t *testing.T) {
	t.Parallel()
	home, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	link(t, home, filepath.Join(home, "alias"))
	for _, c := range []struct{ location, resolved, dir string }{
		{"file://" + home + "//a/b/", home + "/a/b", home + "/a"},
		{home + "/alias/a", home + "/a", home},
		{"/", "/", "/"},
		{"S3a://bucket/a/b/", "s3://bucket/a/b", "s3://bucket/a"},
		{"s3://bucket/a", "s3://bucket/a", "s3://bucket"},
		{"s3n://bucket/", "s3://bucket", "s3://bucket"},
	} {
		got, err := files.NewStore(nil).Resolve(c.location)
		if err != nil || got != c.resolved || files.ParentFolder(got) != c.dir {
			t.Errorf("Resolve(%q) = %s in %s, %v, want %s in %s", c.location, got, files.ParentFolder(got), err, c.resolved, c.dir)
		}
	}
	if got := files.ParentFolders("/a/b/c"); !slices.Equal(got, []string{"/a/b", "/a", "/"}) {
		t.Errorf("ParentFolders(/a/b/c) = %q, want /a/b, /a and /", got)
	}
}

// All methods check the location.
func TestAllowOnly(t *testing.T) {
	t.Parallel()
	inside, outside := t.TempDir(), filepath.Join(t.TempDir(), "f")
	put(t, outside, []byte(text))
	store := files.NewStore(nil)
	if err := store.AllowOnly(inside); err != nil {
		t.Fatal(err)
	}
	_, readErr := store.Read(t.Context(), outside)
	_, statErr := store.Stat(t.Context(), outside)
	writeErr := store.Write(t.Context(), outside+"2", []byte(text))
	dirErr := store.MakeFolder(t.Context(), outside+"3")
	for what, err := range map[string]error{"read": readErr, "stat": statErr, "write": writeErr, "make a folder": dirErr} {
		if !fault.Is(err, fault.Invalid) || !errors.Is(err, files.ErrNotAllowed) {
			t.Errorf("%s = %v, want an Invalid error that wraps ErrNotAllowed", what, err)
		}
	}
	_, openErr := store.IO(t.Context()).Open(outside)
	for what, err := range map[string]error{
		"delete": store.Delete(t.Context(), outside), "open": openErr, "remove": store.IO(t.Context()).Remove(outside),
	} {
		if !errors.Is(err, files.ErrNotAllowed) {
			t.Errorf("%s = %v, want ErrNotAllowed", what, err)
		}
	}
}

// A read of a pipe could block, and a device may have no end.
func TestReadPipe(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	store := files.NewStore(nil)
	for _, location := range []string{pipe, "/dev/zero"} {
		if _, err := store.Read(t.Context(), location); !fault.Is(err, fault.Invalid) {
			t.Errorf("Read(%q) = %v, want Invalid", location, err)
		}
		if _, err := store.IO(t.Context()).Open(location); err == nil {
			t.Errorf("Open(%q) succeeded, want an error", location)
		}
	}
}

func link(t *testing.T, target, name string) {
	t.Helper()
	if err := os.Symlink(target, name); err != nil {
		t.Fatal(err)
	}
}

// Links must lead to an allowed location.
func TestLinks(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	in := func(names ...string) string { return filepath.Join(append([]string{home}, names...)...) }
	for _, dir := range []string{"real/w/t", "more", "outside"} {
		if err := os.MkdirAll(in(dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	put(t, in("outside", "f"), []byte(text))
	put(t, in("real", "w", "t", "f"), []byte(text))
	link(t, in("real"), in("alias"))
	link(t, in("outside"), in("real/w/out"))
	link(t, "../../outside/f", in("real/w/file-out"))
	link(t, in("more"), in("real/w/more"))
	link(t, "t", in("real/w/t2"))
	link(t, in("outside/later"), in("real/w/dangling"))
	link(t, "loop", in("real/w/loop"))
	store := files.NewStore(nil)
	if err := store.AllowOnly(in("alias", "w"), in("more"), "s3://bucket/w"); err != nil {
		t.Fatal(err)
	}
	for name, inside := range map[string]bool{
		"": true, "t/f": true, "t2/f": true, "t/f/under-a-file": true, "new/folder/f": true, "more/new/f": true,
		"out": false, "out/f": false, "out/new/f": false, "file-out": false, "dangling": false, "dangling/f": false,
	} {
		for _, location := range []string{in("alias/w", name), "file:" + in("alias/w", name)} {
			if err := store.CheckLocation(location); (err == nil) != inside || err != nil && !errors.Is(err, files.ErrNotAllowed) {
				t.Errorf("CheckLocation(%q) = %v, want allowed = %v", location, err, inside)
			}
		}
	}
	if _, err := store.Read(t.Context(), in("alias/w/loop/f")); err == nil {
		t.Error("Read through a link to itself succeeded, want an error")
	}
	if err := store.Write(t.Context(), in("alias/w/out/new/f"), nil); !errors.Is(err, files.ErrNotAllowed) {
		t.Errorf("Write through a link that leads outside = %v, want ErrNotAllowed", err)
	}
	if err := store.Delete(t.Context(), in("alias/w/out/f"), in("alias/w/t2/f")); !errors.Is(err, files.ErrNotAllowed) {
		t.Errorf("Delete through a link that leads outside = %v, want ErrNotAllowed", err)
	}
	if _, err := os.Stat(in("outside", "f")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(in("real/w/t/f")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file in the allowed directory was not deleted: %v", err)
	}
}

// Disks resolve these segments, but object stores do not.
func TestDotSegments(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	put(t, filepath.Join(home, "f"), []byte(text))
	confined := files.NewStore(nil)
	if err := confined.AllowOnly(home, "bucket://b"); err != nil {
		t.Fatal(err)
	}
	for _, store := range []*files.Store{confined, files.NewStore(nil)} {
		for _, location := range []string{home + "/./f", "file:" + home + "/../" + filepath.Base(home) + "/f", "bucket://b/a/../f", "bucket://b/./f", "bucket://b/.."} {
			_, err := store.Read(t.Context(), location)
			for what, err := range map[string]error{
				"check": store.CheckLocation(location), "read": err, "write": store.Write(t.Context(), location, nil), "delete": store.Delete(t.Context(), location),
			} {
				if !errors.Is(err, files.ErrInvalidLocation) || errors.Is(err, files.ErrNotAllowed) {
					t.Errorf("%s %s = %v, want ErrInvalidLocation but not ErrNotAllowed", what, location, err)
				}
			}
		}
		if _, err := store.Read(t.Context(), home+"/f"); err != nil {
			t.Error(err)
		}
	}
}
