package files

import (
	"context"
	"path"
	"regexp"
	"strings"
)

// storedFileKey is the context key that marks calls made by [Store.ReadStored].
type storedFileKey struct{}

var dotSegment = regexp.MustCompile(`(^|[/\\])\.\.?[/\\]`)

// preserves implements keyedBucket.preserves. SeaweedFS treats a backslash as a slash, while AWS
// and MinIO don't, so on a custom endpoint a key with a backslash may alias another table's file.
// Such a key is safe if the store has been seen to list one, or if it belongs to a table that is
// already in the catalog.
func (b *s3Bucket) preserves(ctx context.Context, key string) (preserved bool, err error) {
	prefix := key[:strings.IndexByte(key, '\\')+1]
	if prefix == "" || b.client.Options().BaseEndpoint == nil || b.preservesBackslashes.Load() || b.belongsToStoredTable(ctx, key) {
		return true, nil
	}
	_, err = b.hasObjects(ctx, prefix, func(first string) bool {
		preserved = strings.HasPrefix(first, prefix)
		return true
	})
	b.preservesBackslashes.CompareAndSwap(false, preserved)
	return preserved, err
}

// belongsToStoredTable reports whether all of key's backslashes lie within the directory of a table
// or view that is already in the catalog. Earlier releases accepted such directories on every
// store, and those tables must keep working. The catalog reads a table's stored metadata file
// before any of its other files, so that read is what records the directory.
func (b *s3Bucket) belongsToStoredTable(ctx context.Context, key string) bool {
	if dotSegment.MatchString(key) { // could escape the allowed locations
		return false
	}
	if ctx.Value(storedFileKey{}) != nil {
		// If the name has a backslash too, dir may be far above the table.
		if dir, name := path.Split(key); !strings.Contains(name, `\`) {
			b.storedDirs.Store(strings.TrimSuffix(strings.TrimSuffix(dir, "/"), "/metadata"), true)
		}
		return true
	}
	for end := strings.LastIndexByte(key, '\\'); end < len(key); end++ {
		if key[end] != '/' {
			continue
		}
		if _, found := b.storedDirs.Load(key[:end]); found {
			return true
		}
	}
	return false
}
