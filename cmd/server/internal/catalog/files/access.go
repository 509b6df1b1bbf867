package files

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Anywhere allows all locations in [Store.AllowOnly].
const Anywhere = "*"

// ErrNotAllowed is wrapped by errors for locations that [Store.AllowOnly] excludes.
var ErrNotAllowed = fmt.Errorf("%w: it is outside the locations that this catalog may use (the warehouse and catalog.locations)", ErrInvalidLocation)

// AllowOnly restricts the store to files in the given directories. Without it, clients could make
// the server read and delete any file. Symbolic links must also resolve into one of the
// directories. Call it before using the store.
func (s *Store) AllowOnly(dirs ...string) error {
	if len(dirs) == 0 {
		return errors.New("the list of allowed locations is empty")
	}
	s.allowed = nil
	if slices.Contains(dirs, Anywhere) {
		return nil
	}
	for _, dir := range dirs {
		parsed, err := parseLocation(dir)
		if err != nil {
			return err
		}
		s.allowed = append(s.allowed, parsed.normalized())
	}
	return nil
}

// CheckLocation returns an error if a location is invalid or not allowed. It ignores file system
// errors.
func (s *Store) CheckLocation(location string) error {
	if _, err := s.parseAllowed(location); errors.Is(err, ErrInvalidLocation) {
		return err
	}
	return nil
}

// parseAllowed parses a location and checks that it is allowed.
func (s *Store) parseAllowed(location string) (parsedLocation, error) {
	parsed, err := parseLocation(location)
	if err != nil || s.allowed == nil {
		return parsed, err
	}
	file := parsed.normalized()
	if !slices.ContainsFunc(s.allowed, func(dir parsedLocation) bool { return contains(dir, file) }) {
		return parsed, fmt.Errorf("%w: %q", ErrNotAllowed, location)
	}
	if !file.isLocal() {
		return parsed, nil
	}
	if file.path, err = followLinks(file.path); err != nil {
		return parsed, err
	}
	for _, dir := range s.allowed {
		if !dir.isLocal() {
			continue
		}
		if dir.path, err = followLinks(dir.path); err == nil && contains(dir, file) {
			return parsed, nil
		}
	}
	return parsed, fmt.Errorf("%w: %q is a link to %s", ErrNotAllowed, location, file.path)
}

// contains reports whether file is dir or is inside it. Both must be normalized.
func contains(dir, file parsedLocation) bool {
	return dir.bucket == file.bucket &&
		(dir.path == file.path || strings.HasPrefix(file.path, strings.TrimSuffix(dir.path, "/")+"/"))
}

// followLinks resolves the symbolic links in path, whose trailing elements need not exist.
func followLinks(path string) (string, error) {
	missing := ""
	for {
		target, err := filepath.EvalSymlinks(path)
		if err == nil {
			return filepath.Join(target, missing), nil
		}
		// EINVAL means that a link was replaced while EvalSymlinks was reading it.
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) && !errors.Is(err, syscall.EINVAL) {
			_, cause := os.Stat(path) // EvalSymlinks returns no errno for a symlink loop
			return "", cmp.Or(cause, err)
		}
		// A directory or a valid link may have appeared since EvalSymlinks looked. Read a link only
		// once, because it may also vanish again.
		if target, err = os.Readlink(path); err == nil {
			if !filepath.IsAbs(target) {
				target = filepath.Dir(path) + "/" + target // Join would apply ".." before following links
			}
			if target, err = filepath.EvalSymlinks(target); err != nil {
				return "", fmt.Errorf("%w: %q is a link to a file that does not exist", ErrNotAllowed, path)
			}
			return filepath.Join(target, missing), nil
		}
		path, missing = filepath.Dir(path), filepath.Join(filepath.Base(path), missing)
	}
}

// Resolve returns the canonical form of a location: a path with symbolic links resolved, or an
// object's URI. If a link's target doesn't exist, links are left unresolved. Repeated slashes are
// collapsed, because some object stores ignore them.
func (s *Store) Resolve(location string) (string, error) {
	file, err := parseLocation(location)
	if err != nil {
		return "", err
	}
	file = file.normalized()
	if !file.isLocal() {
		return strings.TrimSuffix(file.bucket+path.Clean(file.path), "/"), nil
	}
	if target, err := followLinks(file.path); err == nil {
		return target, nil
	}
	return file.path, nil
}

// ParentFolder returns the directory that contains a location returned by [Store.Resolve].
func ParentFolder(resolved string) string {
	if all := ParentFolders(resolved); len(all) > 0 {
		return all[0]
	}
	return resolved
}

// ParentFolders returns all ancestor directories of a location returned by [Store.Resolve],
// innermost first.
func ParentFolders(resolved string) []string {
	bucket := ""
	if start := strings.Index(resolved, "://") + len("://"); !strings.HasPrefix(resolved, "/") {
		name, _, _ := strings.Cut(resolved[start:], "/")
		bucket = resolved[:start] + name
	}
	var dirs []string
	for file := resolved[len(bucket):]; file != "" && file != "/"; {
		file = path.Dir(file)
		dirs = append(dirs, bucket+file)
	}
	if bucket != "" && len(dirs) > 0 { // the bucket root has no trailing slash
		dirs[len(dirs)-1] = bucket
	}
	return dirs
}
