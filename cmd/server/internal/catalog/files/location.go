package files

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

// parsedLocation is a location, split into the bucket and the path.
type parsedLocation struct {
	// bucket is the URI's scheme and authority, such as "s3://bucket". It is empty for a local
	// path.
	bucket string
	// path is the local path, or the object key with a leading slash.
	path string
}

func (p parsedLocation) isLocal() bool { return p.bucket == "" }

func (p parsedLocation) key() string { return p.path[1:] }

// IsLocal reports whether a location is on a local disk.
func IsLocal(location string) bool {
	parsed, err := parseLocation(location)
	return err == nil && parsed.isLocal()
}

var uri = regexp.MustCompile(`(?s)^([a-zA-Z][a-zA-Z0-9+.-]*):(.*)$`)

// parseLocation parses a location. Like the Java and Python file IOs, it doesn't decode percent
// escapes. It rejects "." and ".." segments, which file systems and object stores treat
// differently.
func parseLocation(location string) (parsedLocation, error) {
	invalid := func(reason string) (parsedLocation, error) {
		return parsedLocation{}, fmt.Errorf("%w: %q %s", ErrInvalidLocation, location, reason)
	}
	parsed := parsedLocation{path: location}
	if match := uri.FindStringSubmatch(location); match != nil {
		scheme, rest := strings.ToLower(match[1]), match[2]
		authority, isAbsolute := strings.CutPrefix(rest, "//")
		switch {
		case scheme == "file" && isAbsolute:
			parsed.path = strings.TrimPrefix(authority, "localhost")
		case scheme == "file":
			parsed.path = rest
		case scheme == "mem":
			return invalid("is in memory, so its files would be lost")
		case !isAbsolute || authority == "" || authority[0] == '/':
			return invalid("has no bucket")
		default:
			bucket, key, _ := strings.Cut(authority, "/")
			parsed = parsedLocation{match[1] + "://" + bucket, "/" + key}
		}
	}
	segments := strings.Split(parsed.path, "/")
	switch {
	case !strings.HasPrefix(parsed.path, "/"):
		return invalid("is not an absolute path")
	case strings.ContainsRune(parsed.path, 0):
		return invalid("contains a NUL byte")
	case slices.Contains(segments, "."), slices.Contains(segments, ".."):
		return invalid(`contains a "." or ".." segment`)
	}
	return parsed, nil
}

// normalized returns a canonical form of p, in which "s3a" and "s3n" become "s3". Repeated slashes
// in an object key are kept.
func (p parsedLocation) normalized() parsedLocation {
	if p.isLocal() {
		return parsedLocation{path: path.Clean(p.path)}
	}
	scheme, name, _ := strings.Cut(p.bucket, "://")
	return parsedLocation{objects.NormalScheme(scheme) + "://" + name, "/" + strings.TrimRight(p.key(), "/")}
}
