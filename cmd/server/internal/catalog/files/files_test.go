package files_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	iceio "github.com/apache/iceberg-go/io"
	"github.com/klauspost/compress/zstd"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

const text = `{"format-version": 2}`

// bucket is the object store behind every bucket. It records the properties it was opened with.
var bucket = struct {
	*iceio.MemFS
	sync.Mutex
	opened []string
}{MemFS: iceio.NewMemFS()}

func TestMain(m *testing.M) {
	iceio.Register("bucket", func(_ context.Context, root *url.URL, properties map[string]string) (iceio.IO, error) {
		bucket.Lock()
		defer bucket.Unlock()
		bucket.opened = append(bucket.opened, root.Host+" "+properties["s3.endpoint"])
		return bucket.MemFS, nil
	})
	os.Exit(m.Run())
}

func put(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestReadLocations(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	for _, name := range []string{"plain", "with space", "per%20cent", "a+b", "uml\u00e4ut", "que?ry#frag"} {
		path := filepath.Join(dir, name)
		put(t, path, []byte(text))
		for _, location := range []string{path, "file:" + path, "file://" + path, "FILE:" + path, "file://localhost" + path} {
			got, err := store.Read(t.Context(), location)
			if err != nil || string(got) != text {
				t.Errorf("Read(%q) = %s, %v, want %s", location, got, err, text)
			}
		}
	}
}

func TestReadErrors(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	put(t, filepath.Join(dir, "broken.gz"), []byte{0x1f, 0x8b, 1, 2})
	put(t, filepath.Join(dir, "broken.zstd"), []byte{0x28, 0xb5, 0x2f, 0xfd, 9})
	for location, c := range map[string]struct {
		kind fault.Kind
		text string
	}{
		"file:" + dir + "/none":         {fault.NotFound, "Failed to open input stream for file: file:" + dir + "/none"},
		dir + "/broken.gz/under-a-file": {fault.NotFound, "Failed to open input stream for file: " + dir + "/broken.gz/under-a-file"},
		dir:                             {fault.Invalid, "not a regular file"},
		dir + "/broken.gz":              {fault.Invalid, "unreadable: decompress"},
		dir + "/broken.zstd":            {fault.Invalid, "unreadable: decompress"},
		"":                              {fault.Invalid, "is not an absolute path"},
		"relative/path":                 {fault.Invalid, "is not an absolute path"},
		"file:relative":                 {fault.Invalid, "is not an absolute path"},
		"file://elsewhere/x":            {fault.Invalid, "is not an absolute path"},
		"/zero\x00byte":                 {fault.Invalid, "NUL byte"},
		"gopher://b/x":                  {fault.Invalid, "no file IO for gopher://b"},
		"s3:///x":                       {fault.Invalid, "has no bucket"},
		"s3:x":                          {fault.Invalid, "has no bucket"},
		"mem://b/x":                     {fault.Invalid, "is in memory"},
		"bucket://b/none":               {fault.NotFound, "Failed to open input stream for file: bucket://b/none"},
	} {
		_, err := store.Read(t.Context(), location)
		if !fault.Is(err, c.kind) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("Read(%q) = %v, want kind %v containing %q", location, err, c.kind, c.text)
		}
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := store.Read(canceled, dir); !errors.Is(err, context.Canceled) {
		t.Errorf("Read with a canceled context = %v, want context.Canceled", err)
	}
}

func TestReadCompressed(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	path := filepath.Join(t.TempDir(), "any-name")
	var zipped bytes.Buffer
	zip := gzip.NewWriter(&zipped)
	if _, err := zip.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
	if err := zip.Close(); err != nil {
		t.Fatal(err)
	}
	encoder, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"gzip": zipped.Bytes(), "zstd": encoder.EncodeAll([]byte(text), nil), "none": []byte(text)} {
		put(t, path, content)
		if got, err := store.Read(t.Context(), path); err != nil || string(got) != text {
			t.Errorf("Read(%q) = %s, %v, want %s", name, got, err, text)
		}
	}
}

func TestWrite(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	for _, location := range []string{
		"file:" + dir + "/new/folder/00000-a.metadata.json", dir + "/00000-b.gz.metadata.json",
		dir + "/c.metadata.json.gz", "bucket://b/t/00000-d.metadata.json", "bucket://b/t/00000-e.gz.metadata.json",
	} {
		if err := store.Write(t.Context(), location, []byte(text)); err != nil {
			t.Fatal(err)
		}
		if got, err := store.Read(t.Context(), location); err != nil || string(got) != text {
			t.Errorf("Read(%q) = %s, %v, want %s", location, got, err, text)
		}
		if err := store.Write(t.Context(), location, []byte(`{}`)); !errors.Is(err, fs.ErrExist) {
			t.Errorf("second Write(%q) = %v, want fs.ErrExist", location, err)
		}
		if got, err := store.Read(t.Context(), location); err != nil || string(got) != text {
			t.Errorf("Read(%q) after a rejected overwrite = %s, %v, want %s", location, got, err, text)
		}
	}
	raw, err := os.ReadFile(dir + "/00000-b.gz.metadata.json")
	if err != nil || !bytes.HasPrefix(raw, []byte{0x1f, 0x8b}) {
		t.Errorf("the file is not compressed: %v", err)
	}
	entries, err := os.ReadDir(dir + "/new/folder")
	if err != nil || len(entries) != 1 {
		t.Errorf("temporary files remain: %v, %v", entries, err)
	}
	info, err := os.Stat(dir + "/new/folder/00000-a.metadata.json")
	if err != nil || info.Mode().Perm() != 0o644 {
		t.Errorf("other users cannot read the file: %v, %v", info.Mode(), err)
	}
}

func TestWriteErrors(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	for _, location := range []string{"", "relative", "mem://b/x", "gopher://b/x"} {
		if err := store.Write(t.Context(), location, nil); !fault.Is(err, fault.Invalid) {
			t.Errorf("Write(%q) = %v, want Invalid", location, err)
		}
	}
	path := filepath.Join(t.TempDir(), "file")
	put(t, path, nil)
	for _, location := range []string{path + "/under", path + strings.Repeat("x", 300) + "/file"} {
		if err := store.Write(t.Context(), location, nil); !fault.Is(err, fault.Invalid) {
			t.Errorf("Write(%q) = %v, want Invalid", location, err)
		}
	}
	// Not even root can create a directory in /proc.
	if err := store.Write(t.Context(), "/proc/onceberg/file", nil); err == nil || fault.Is(err, fault.Invalid) {
		t.Errorf("Write = %v, want a server-side error, because a full disk or missing permission is not the client's fault", err)
	}
}

func TestConcurrentWrites(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	path := filepath.Join(t.TempDir(), "x.metadata.json")
	results := make(chan error)
	for i := range 16 {
		go func() { results <- store.Write(t.Context(), path, bytes.Repeat([]byte{'a' + byte(i)}, 1000)) }()
	}
	succeeded := 0
	for range 16 {
		switch err := <-results; {
		case err == nil:
			succeeded++
		case !errors.Is(err, fs.ErrExist):
			t.Error(err)
		}
	}
	got, err := store.Read(t.Context(), path)
	if succeeded != 1 || err != nil || len(bytes.Trim(got, string(got[:1]))) != 0 {
		t.Errorf("%d writers succeeded and the file contains %s, %v; want one writer and only its content", succeeded, got, err)
	}
}

func TestDelete(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	put(t, dir+"/a", nil)
	put(t, dir+"/full/b", nil)
	if err := store.Write(t.Context(), "bucket://d/x", nil); err != nil {
		t.Fatal(err)
	}
	if err := store.Delete(t.Context(), "file:"+dir+"/a", dir+"/none", "bucket://d/x", "bucket://d/none"); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dir + "/a"); !errors.Is(err, fs.ErrNotExist) {
		t.Error("file a was not deleted")
	}
	put(t, dir+"/c", nil)
	if err := os.Mkdir(dir+"/empty", 0o755); err != nil {
		t.Fatal(err)
	}
	err := store.Delete(t.Context(), dir+"/empty", "relative", dir+"/c")
	if err == nil || !strings.Contains(err.Error(), "/empty") || !strings.Contains(err.Error(), "relative") {
		t.Errorf("Delete = %v, want an error that names both failures", err)
	}
	if _, err := os.Stat(dir + "/empty"); err != nil {
		t.Error("the directory was deleted")
	}
	if _, err := os.Stat(dir + "/c"); !errors.Is(err, fs.ErrNotExist) {
		t.Error("file c was not deleted after an error")
	}
	if err := store.Delete(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestBucketsAreOpenedOnce(t *testing.T) {
	t.Parallel()
	store := files.NewStore(map[string]string{"s3.endpoint": "http://localhost:9"})
	for _, location := range []string{"bucket://once/a", "bucket://once/b", "bucket://twice/a"} {
		if err := store.Write(t.Context(), location, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	bucket.Lock()
	defer bucket.Unlock()
	count := map[string]int{}
	for _, opened := range bucket.opened {
		count[opened]++
	}
	if count["once http://localhost:9"] != 1 || count["twice http://localhost:9"] != 1 {
		t.Errorf("buckets opened = %v, want each opened once", count)
	}
}

func TestIO(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	put(t, dir+"/a", []byte(text))
	if err := store.Write(t.Context(), "bucket://io/a", []byte(text)); err != nil {
		t.Fatal(err)
	}
	all := store.IO(t.Context())
	for _, location := range []string{"file:" + dir + "/a", "bucket://io/a"} {
		file, err := all.Open(location)
		if err != nil {
			t.Fatal(err)
		}
		if err := file.Close(); err != nil {
			t.Error(err)
		}
		if err := all.Remove(location); err != nil {
			t.Error(err)
		}
		if _, err := all.Open(location); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Open(%q) = %v, want fs.ErrNotExist", location, err)
		}
	}
	if _, err := all.Open("relative"); !errors.Is(err, files.ErrInvalidLocation) || !fault.Is(err, fault.Invalid) {
		t.Errorf("Open of a relative path = %v, want an Invalid error that wraps ErrInvalidLocation", err)
	}
	err := all.Remove("relative")
	if _, ok := errors.AsType[*fs.PathError](err); !ok {
		t.Errorf("Remove of a relative path = %v, want a PathError", err)
	}
}

// Stat returns the same errors as Read, and another fingerprint after a change.
func TestStat(t *testing.T) {
	t.Parallel()
	store := files.NewStore(nil)
	dir := t.TempDir()
	put(t, dir+"/a", []byte(text))
	if err := store.Write(t.Context(), "bucket://b/stat", []byte(text)); err != nil {
		t.Fatal(err)
	}
	for _, location := range []string{dir + "/a", "file://" + dir + "/a", "bucket://b/stat"} {
		one, err := store.Stat(t.Context(), location)
		if err != nil {
			t.Fatal(err)
		}
		if two, err := store.Stat(t.Context(), location); err != nil || one != two {
			t.Errorf("Stat(%q) = %v and then %v, %v, want equal fingerprints", location, one, two, err)
		}
	}
	before, err := store.Stat(t.Context(), dir+"/a")
	if err != nil {
		t.Fatal(err)
	}
	put(t, dir+"/a", []byte(text+" "))
	if after, err := store.Stat(t.Context(), dir+"/a"); err != nil || before == after {
		t.Errorf("Stat of the changed file = %v, %v, want a new fingerprint", after, err)
	}
	for _, location := range []string{
		dir + "/none", dir + "/a/under-a-file", dir, "relative", "gopher://b/x", "bucket://b/none",
	} {
		_, want := store.Read(t.Context(), location)
		if _, got := store.Stat(t.Context(), location); got == nil || want == nil || got.Error() != want.Error() {
			t.Errorf("%s: Stat = %v and Read = %v, want the same error", location, got, want)
		}
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := store.Stat(canceled, dir+"/a"); !errors.Is(err, context.Canceled) {
		t.Errorf("Stat with a canceled context = %v, want context.Canceled", err)
	}
}

// statBucket is an object store that counts requests.
type statBucket struct {
	iceio.IO
	heads, opens int
}

func (b *statBucket) Open(name string) (iceio.File, error) {
	b.opens++
	return b.IO.Open(name)
}

func (b *statBucket) Stat(name string) (fs.FileInfo, error) {
	b.heads++
	file, err := b.IO.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return file.Stat()
}

// Stat does not read the content of an object.
func TestStatOfObject(t *testing.T) {
	t.Parallel()
	counting := &statBucket{IO: bucket.MemFS}
	iceio.Register("counting", func(context.Context, *url.URL, map[string]string) (iceio.IO, error) { return counting, nil })
	store := files.NewStore(nil)
	if _, err := store.Stat(t.Context(), "counting://b/none"); !fault.Is(err, fault.NotFound) {
		t.Error(err)
	}
	if counting.heads != 1 || counting.opens != 0 {
		t.Errorf("Stat made %d size requests and %d content requests, want 1 and 0", counting.heads, counting.opens)
	}
}
