package files

import (
	"context"
	"path"
	"regexp"
	"strings"
)

// storedFileKey marks the context of [Store.ReadStored].
type storedFileKey struct{}

var dotSegment = regexp.MustCompile(`(^|[/\\])\.\.?[/\\]`)

// preserves is for [keyedBucket]. SeaweedFS reads a backslash as a slash, but AWS and MinIO do not. So at another endpoint than that of AWS,
// a key with a backslash may be a second name for the file of another table. It is safe if the store has listed such a key, or if
// it belongs to a table that the catalog already has.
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

// belongsToStoredTable reports whether all backslashes of a key are in the folder of a table or view that the catalog already has.
// Earlier releases have accepted such folders on every store, and their tables must keep working. The catalog reads the stored
// metadata file of a table before it uses any other file of that table, so this read is what records the folder.
func (b *s3Bucket) belongsToStoredTable(ctx context.Context, key string) bool {
	if dotSegment.MatchString(key) { // it could lead out of the allowed locations
		return false
	}
	if ctx.Value(storedFileKey{}) != nil {
		if dir, name := path.Split(key); !strings.Contains(name, `\`) { // otherwise the folder may be far above the table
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
