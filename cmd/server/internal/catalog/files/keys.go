package files

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/metadata/storage"
)

// keyedBucket maps locations to the keys under which a bucket stores them. A new file gets exactly
// the key in its location, because that is where engines look for it. An existing file may have an
// escaped key instead, because earlier releases wrote through the Go CDK, which escapes some
// characters.
type keyedBucket struct {
	exact bucket
	// escaped matches the parts of a key whose last character the Go CDK escapes for this store.
	escaped *regexp.Regexp
	// preserves reports whether the store leaves a key or prefix unaltered. If it doesn't, the key
	// could alias another table's file, and is never sent.
	preserves func(ctx context.Context, key string) (bool, error)
}

func (b keyedBucket) escape(key string) string {
	return b.escaped.ReplaceAllStringFunc(key, func(match string) string {
		last := len(match) - 1
		return fmt.Sprintf("%s__%#x__", match[:last], match[last])
	})
}

// candidates returns the keys that a file may be stored under, the exact key first.
func (b keyedBucket) candidates(ctx context.Context, key string) (keys []string, err error) {
	for _, candidate := range slices.Compact([]string{key, b.escape(key)}) {
		if preserved, err := b.preserves(ctx, candidate); err != nil {
			return nil, err
		} else if preserved {
			keys = append(keys, candidate)
		}
	}
	return keys, nil
}

// find calls read with each candidate key until one isn't missing.
func (b keyedBucket) find(ctx context.Context, key string, read func(key string) error) error {
	keys, err := b.candidates(ctx, key)
	for _, key := range keys {
		if err := read(key); !storage.IsMissing(err) {
			return err
		}
	}
	return cmp.Or(err, fs.ErrNotExist)
}

func (b keyedBucket) get(ctx context.Context, key string, offset int64) (body io.ReadCloser, info fs.FileInfo, err error) {
	err = b.find(ctx, key, func(key string) (err error) {
		body, info, err = b.exact.get(ctx, key, offset)
		return err
	})
	return body, info, err
}

func (b keyedBucket) head(ctx context.Context, key string) (info fs.FileInfo, err error) {
	err = b.find(ctx, key, func(key string) (err error) {
		info, err = b.exact.head(ctx, key)
		return err
	})
	return info, err
}

// create rejects a key that the store doesn't preserve, except in a directory where an earlier
// release wrote escaped keys, whose table must still accept commits.
func (b keyedBucket) create(ctx context.Context, key string, content []byte) error {
	switch keys, err := b.candidates(ctx, key); {
	case len(keys) == 0:
		return cmp.Or(err, errInvalidName)
	case keys[0] == key:
		return b.exact.create(ctx, key, content)
	}
	dir := key[:strings.LastIndex(key, "/")+1]
	if b.escape(dir) == dir {
		return errInvalidName
	}
	if isEarlier, err := b.exact.hasObjects(ctx, b.escape(dir), anyKey); !isEarlier {
		return cmp.Or(err, errInvalidName)
	}
	return b.exact.create(ctx, b.escape(key), content)
}

// remove deletes the first candidate that exists. On S3 it deletes all of them, because S3 doesn't
// report whether an object existed.
func (b keyedBucket) remove(ctx context.Context, key string) error {
	keys, err := b.candidates(ctx, key)
	result := cmp.Or(err, fs.ErrNotExist)
	for _, key := range keys {
		if err := b.exact.remove(ctx, key); err == nil {
			if _, isS3 := b.exact.(*s3Bucket); !isS3 {
				return nil
			}
			result = nil
		} else if !storage.IsMissing(err) {
			return err
		}
	}
	return result
}

func (b keyedBucket) hasObjects(ctx context.Context, prefix string, counts func(string) bool) (bool, error) {
	prefixes, err := b.candidates(ctx, prefix)
	for _, stored := range prefixes {
		found, err := b.exact.hasObjects(ctx, stored, func(key string) bool { return counts(prefix + strings.TrimPrefix(key, stored)) })
		if found || err != nil {
			return found, err
		}
	}
	return false, err
}

// anyKey is a bucket.hasObjects filter that counts every object.
func anyKey(string) bool { return true }
