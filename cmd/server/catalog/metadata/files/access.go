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

// ErrNotAllowed is the cause of errors for locations that [Store.AllowOnly] excludes.
var ErrNotAllowed = fmt.Errorf("%w: it is outside of the locations that this catalog may use (the warehouse and the setting catalog.locations)", ErrInvalidLocation)

// AllowOnly restricts the store to files in the given folders. Otherwise, clients could make the server read and delete
// any file. Links must also lead to a file in one of the folders. Call it before using the store.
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

// CheckLocation returns an error if a location is invalid or not allowed. It ignores errors of the file system.
func (s *Store) CheckLocation(location string) error {
	if _, err := s.parseAllowed(location); errors.Is(err, ErrInvalidLocation) {
		return err
	}
	return nil
}

// parseAllowed parses a location. It returns an error if the location is not allowed.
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

// contains reports whether a file is in a folder or is the folder itself. Both locations must be normalized.
func contains(dir, file parsedLocation) bool {
	return dir.bucket == file.bucket &&
		(dir.path == file.path || strings.HasPrefix(file.path, strings.TrimSuffix(dir.path, "/")+"/"))
}

// followLinks replaces the symbolic links in a path by their targets. The last parts of the path need not exist.
func followLinks(path string) (string, error) {
	missing := ""
	for {
		target, err := filepath.EvalSymlinks(path)
		if err == nil {
			return filepath.Join(target, missing), nil
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			_, cause := os.Stat(path) // the error of EvalSymlinks for a loop of links has no code
			return "", cmp.Or(cause, err)
		}
		if _, err := os.Lstat(path); err == nil {
			return "", fmt.Errorf("%w: %q is a link to a file that does not exist", ErrNotAllowed, path)
		}
		path, missing = filepath.Dir(path), filepath.Join(filepath.Base(path), missing)
	}
}

// Resolve returns the canonical location of a file: the path without symbolic links, or the URI of an object. If the target
// of a link does not exist, Resolve does not follow links. Repeated slashes count as one, because some object stores
// ignore them.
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

// ParentFolder returns the folder that contains a file. The location must come from [Store.Resolve].
func ParentFolder(resolved string) string {
	if all := ParentFolders(resolved); len(all) > 0 {
		return all[0]
	}
	return resolved
}

// ParentFolders returns the folder of a file, the folder that contains this folder, and so on. The location must come from
// [Store.Resolve].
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
	if bucket != "" && len(dirs) > 0 { // the bucket itself has no slash at the end
		dirs[len(dirs)-1] = bucket
	}
	return dirs
}
