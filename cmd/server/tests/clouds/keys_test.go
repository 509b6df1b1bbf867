//go:build gcs && azure

package clouds

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"testing/iotest"

	iceio "github.com/apache/iceberg-go/io"
	_ "github.com/apache/iceberg-go/io/gocloud/azure"
	"github.com/apache/iceberg-go/io/gocloud/blobfs"
	_ "github.com/apache/iceberg-go/io/gocloud/gcs"
	_ "github.com/apache/iceberg-go/io/gocloud/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const content = `{"a":"0123456789"}`

// specialDirs are unusual directory names that every store accepts.
var specialDirs = []string{"a b", "a+b", "a%b", "a%20b", "a%2Fb", "a#b", "a?b", `a"b`, "a&b=c;d", "größe", "dots..", "a__0x25__b"}

// An object's key must match its location exactly, because that is where engines look for it.
func testExactKeys(t *testing.T, s *objectStore) {
	store := files.NewStore(s.goProperties)
	for i, name := range specialDirs {
		t.Run(name, func(t *testing.T) {
			prefix := fmt.Sprintf("exact/%d/", i)
			key := prefix + name + "/file"
			check(t, store.Write(t.Context(), s.root+"/"+key, []byte(content)))
			if keys := s.keys(t, prefix); !slices.Equal(keys, []string{key}) {
				t.Errorf("the bucket has keys %q, want only %q", keys, key)
			}
			check(t, store.Write(t.Context(), s.root+"/"+key, []byte(content)))
			if err := store.Write(t.Context(), s.root+"/"+key, []byte("{}")); !errors.Is(err, fs.ErrExist) {
				t.Errorf("Write with different content = %v, want fs.ErrExist", err)
			}
			s.readAndDelete(t, store, prefix, name)
			check(t, s.put(t.Context(), key, []byte(content)))
			s.readAndDelete(t, store, prefix, name)
		})
	}
}

// Earlier releases wrote through the Go CDK, which escapes some characters. Those files must stay
// readable, and their tables writable.
func testEscapedKeys(t *testing.T, s *objectStore) {
	store := files.NewStore(s.goProperties)
	kit, err := iceio.LoadFS(t.Context(), s.goProperties, s.root+"/")
	check(t, err)
	for i, name := range slices.Concat(specialDirs, s.forbidden, []string{"a\x01b", "100% a../b#"}) {
		t.Run(name, func(t *testing.T) {
			prefix := fmt.Sprintf("escaped/%d/", i)
			check(t, kit.(*blobfs.FileIO).WriteAll(t.Context(), prefix+name+"/file", []byte(content), nil))
			next := s.root + "/" + prefix + name + "/next"
			check(t, store.Write(t.Context(), next, []byte(content)))
			_, err := store.Read(t.Context(), next)
			check(t, errors.Join(err, store.Delete(t.Context(), next)))
			s.readAndDelete(t, store, prefix, name)
		})
	}
}

// readAndDelete checks every way of finding the only file under prefix+name, before and after
// deleting it.
func (s *objectStore) readAndDelete(t *testing.T, store *files.Store, prefix, name string) {
	t.Helper()
	dir := s.root + "/" + prefix + name
	text, readErr := store.Read(t.Context(), dir+"/file")
	_, statErr := store.Stat(t.Context(), dir+"/file")
	found, listErr := store.HasFiles(t.Context(), dir, func(key string) bool { return key != prefix+name+"/file" })
	if err := errors.Join(readErr, statErr, listErr); err != nil || string(text) != content || !found {
		t.Errorf("read %q, listed = %v, errors = %v; want %q, true and no errors", text, found, err, content)
	}
	for range 2 {
		check(t, store.Delete(t.Context(), dir+"/file"))
	}
	_, readErr = store.Read(t.Context(), dir+"/file")
	_, statErr = store.Stat(t.Context(), dir+"/file")
	found, listErr = store.HasFiles(t.Context(), dir, nil)
	if left := s.keys(t, prefix); len(left) > 0 || !fault.Is(readErr, fault.NotFound) || !fault.Is(statErr, fault.NotFound) || found || listErr != nil {
		t.Errorf("after Delete: keys = %q, Read = %v, Stat = %v, listed = %v, %v; want the file gone", left, readErr, statErr, found, listErr)
	}
}

// A new file is never stored under a key that differs from its location.
func testForbiddenKeys(t *testing.T, s *objectStore) {
	store := files.NewStore(s.goProperties)
	for _, name := range s.forbidden {
		if err := store.Write(t.Context(), s.root+"/forbidden/"+name+"/file", []byte(content)); !fault.Is(err, fault.Invalid) {
			t.Errorf("Write in %q = %v, want Invalid", name, err)
		}
	}
	if keys := s.keys(t, "forbidden/"); len(keys) > 0 {
		t.Errorf("the bucket has keys %q, want none", keys)
	}
}

// Azure and SeaweedFS treat a backslash as a slash. A location that contains one must not reach
// files in another directory.
func testBackslash(t *testing.T, s *objectStore) {
	store := files.NewStore(s.goProperties)
	check(t, s.put(t.Context(), "second/folder/file", []byte(content)))
	for _, dir := range []string{`/second\folder`, `/own/..\second\folder`, `/own/a\..\..\second/folder`} {
		_, readErr := store.Read(t.Context(), s.root+dir+"/file")
		_ = store.Write(t.Context(), s.root+dir+"/new", []byte(content)) // only Google Cloud Storage accepts it
		check(t, store.Delete(t.Context(), s.root+dir+"/file"))
		if keys := s.keys(t, "second/"); readErr == nil || !slices.Equal(keys, []string{"second/folder/file"}) {
			t.Errorf("%s: Read = %v and keys = %q, want an error and only the original file", dir, readErr, keys)
		}
	}
	// Escaping a control character in the key leaves the backslash in place.
	check(t, s.put(t.Context(), "third/folder/a__0x1__/file", []byte(content)))
	hidden := s.root + "/third\\folder/a\x01"
	_, readErr := store.Read(t.Context(), hidden+"/file")
	_ = store.Write(t.Context(), hidden+"/new", []byte(content))
	check(t, store.Delete(t.Context(), hidden+"/file"))
	if keys := s.keys(t, "third/"); readErr == nil || !slices.Equal(keys, []string{"third/folder/a__0x1__/file"}) {
		t.Errorf("%q: Read = %v and keys = %q, want an error and only the original file", hidden, readErr, keys)
	}
	// If the store keeps backslashes, an existing table can still use them.
	check(t, s.put(t.Context(), `kept/a\b/file`, []byte(content)))
	if slices.Contains(s.keys(t, "kept/"), `kept/a\b/file`) != s.keepsBackslash {
		t.Fatalf("the bucket has keys %q, want the backslash kept = %v", s.keys(t, "kept/"), s.keepsBackslash)
	}
	if s.keepsBackslash {
		next := s.root + `/kept/a\b/next`
		check(t, errors.Join(store.Write(t.Context(), next, []byte(content)), store.Delete(t.Context(), next)))
		s.readAndDelete(t, store, "kept/", `a\b`)
	}
}

func testSeek(t *testing.T, s *objectStore) {
	check(t, s.put(t.Context(), "seek/100%", []byte(content)))
	file, err := files.NewStore(s.goProperties).IO(t.Context()).Open(s.root + "/seek/100%")
	check(t, err)
	check(t, errors.Join(iotest.TestReader(file, []byte(content)), file.Close()))
}
