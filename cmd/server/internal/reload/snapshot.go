package reload

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"slices"
)

// snapshot is the result of reading a source's files once.
type snapshot struct {
	contents [][]byte
	files    []fs.FileInfo
	err      error
}

func readFiles(paths []string) (s snapshot) {
	for _, path := range paths {
		content, info, err := readFile(path)
		if err != nil {
			return snapshot{err: err}
		}
		s.contents, s.files = append(s.contents, content), append(s.files, info)
	}
	return s
}

func readFile(path string) ([]byte, fs.FileInfo, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	content, err := io.ReadAll(f)
	return content, info, err
}

func (s snapshot) hasSameContents(other snapshot) bool {
	return slices.EqualFunc(s.contents, other.contents, bytes.Equal)
}

// sharesFileWith reports whether any path refers to the same file in both snapshots.
func (s snapshot) sharesFileWith(other snapshot) bool {
	for i := range min(len(s.files), len(other.files)) {
		if os.SameFile(s.files[i], other.files[i]) {
			return true
		}
	}
	return false
}

// isStream reports whether path is a pipe or device, such as /dev/stdin, where a second read would
// block or return nothing.
func isStream(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular() && !info.IsDir()
}
