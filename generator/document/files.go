package document

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

// files reads and caches a spec's files and resolves references into them. The cached nodes are
// never modified, except to set loadErr.
type files struct {
	main   string                // path of the main file
	byName map[string]parsedFile // keyed by both referenced and real paths
	size   int                   // the nodes in all files read so far
}

type parsedFile struct {
	root *Node
	err  error
}

func newFiles(main *Document) *files {
	file := parsedFile{root: main.Root.Clone()}
	return &files{main: main.File, size: file.root.size(), byName: map[string]parsedFile{main.File: file, realPath(main.File): file}}
}

// realPath returns a file's canonical path.
func realPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return path
}

func (f *files) read(path string) (*Node, error) {
	file, known := f.byName[path]
	if !known {
		file, known = f.byName[realPath(path)]
		if !known {
			if file.root, file.err = readFile(path); file.err == nil {
				f.size += file.root.size()
			}
		}
		f.byName[path] = file
		f.byName[realPath(path)] = file
	}
	return file.root, file.err
}

func readFile(path string) (*Node, error) {
	// Reading a device or a pipe may never end.
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	data, err := textfile.ReadBytes(path)
	if err != nil {
		return nil, err
	}
	root, loadErr := parseFile(path, data)
	if loadErr != nil {
		return nil, loadErr
	}
	return root, nil
}

var urlStart = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.-]+:|[/\\]{2})`)

// resolve returns a reference's target and the pointer to it within its file. If there is no
// target, it sets ref.loadErr and returns nil. hops counts the references that led to ref.
func (f *files) resolve(ref *Node, hops int) (*Node, Pointer) {
	if ref.loadErr != nil {
		return nil, ""
	}
	path, fragment, _ := strings.Cut(ref.Text, "#")
	path = decodePercent(path)
	switch {
	case urlStart.MatchString(path):
		ref.setLoadError("$ref to a URL is not supported; download the file, and refer to it by its path")
		return nil, ""
	case path == "":
		path = ref.File
	case !filepath.IsAbs(path):
		path = filepath.Join(filepath.Dir(ref.File), filepath.FromSlash(path))
	}

	at := Pointer(decodePercent(fragment))
	if root, _ := f.read(path); root != nil && at != "" && at[0] != '/' {
		// Some specs omit the first slash of a pointer.
		at = cmp.Or(findAnchor(root, "", string(at)), "/"+at)
	}
	target, err := f.find(path, at, hops)
	if loadErr, ok := errors.AsType[*Error](err); ok {
		ref.loadErr = loadErr
	} else if err != nil {
		ref.setLoadError("$ref %q: %v", ref.Text, err)
	} else if target == nil {
		ref.setLoadError("$ref %q refers to a missing component", ref.Text)
	}
	return target, at
}

// decodePercent decodes percent-encoding. It returns text unchanged if an escape is invalid.
func decodePercent(text string) string {
	if decoded, err := url.PathUnescape(text); err == nil {
		return decoded
	}
	return text
}

// find returns the node at p in a file, or nil. The pointer may pass through a $ref.
func (f *files) find(path string, p Pointer, hops int) (*Node, error) {
	n, err := f.read(path)
	for _, token := range p.Tokens() {
		if n.child(token) == nil && hasRef(n) && hops < maxRefs {
			n, _ = f.resolve(n.Get("$ref"), hops+1)
		}
		// A duplicate key makes the pointer ambiguous. Check reports those in the main file.
		if n != nil && n.loadErr != nil && n.File != f.main {
			return nil, n.loadErr
		}
		n = n.child(token)
	}
	return n, err
}

// findAnchor returns the pointer to the schema with the given $anchor, or "".
func findAnchor(n *Node, p Pointer, anchor string) Pointer {
	if n.Get("$anchor").Str() == anchor {
		return p
	}
	for name, value := range n.Members() {
		if found := findAnchor(value, p.To(name), anchor); found != "" {
			return found
		}
	}
	for i, item := range n.Items {
		if found := findAnchor(item, p.Index(i), anchor); found != "" {
			return found
		}
	}
	return ""
}
