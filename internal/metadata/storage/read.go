// Package storage implements the metadata file handling that all catalogs share: memory limits for
// reading a file, and the mapping from storage failures to responses.
package storage

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/onceberg/onceberg/internal/metadata/compression"
	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime"
)

const (
	// entrySize is the estimated memory for one parsed field or element, whose JSON may be just two
	// bytes.
	entrySize = 128
	// fewEntries is the number of entries up to which their memory is negligible.
	fewEntries = 8 << 10
)

// MaxNewFile returns the [Read] limit for a file that a client registers. Files that the catalog
// has stored use the higher [compression.MaxSize], so that a table still loads after it has grown.
func MaxNewFile(ctx context.Context) int64 { return min(work.MaxNewFile(ctx), compression.MaxSize) }

// Read returns the decompressed content of a metadata file, rejecting one that needs more than
// limit bytes. It reserves memory through package work before allocating it. Errors are as for
// [ReadError] and [work.Reserve].
func Read(ctx context.Context, location string, file fs.File, limit int64) ([]byte, error) {
	var size int64 // stays 0 if it is unknown
	if info, err := file.Stat(); err == nil {
		size = max(info.Size(), 0)
	}
	text, err := read(ctx, file, size, limit)
	if err != nil {
		return nil, ReadError(location, err)
	}
	return text, nil
}

func read(ctx context.Context, file io.Reader, size, limit int64) ([]byte, error) {
	tooLarge := limitError(limit, "it is larger than %d MiB", limit>>20)
	if size > limit {
		return nil, tooLarge
	}
	in := bufio.NewReaderSize(io.LimitReader(file, limit+1), compression.HeaderSize)
	start, err := in.Peek(compression.HeaderSize)
	if err != nil && err != io.EOF { // a wrapped io.EOF is a broken connection
		return nil, err
	}
	if decoder := compression.DecoderMemory(start); decoder > 0 {
		release, err := work.ReserveDecompression(ctx, size+decoder)
		if err != nil {
			return nil, err
		}
		defer release()
	} else if err := work.Reserve(ctx, size); err != nil {
		return nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := content.ReadFrom(in); err != nil {
		return nil, err
	}
	if int64(content.Len()) > limit {
		return nil, tooLarge
	}
	return Unpack(ctx, content.Bytes(), limit)
}

// Unpack is like [Read] for content that is already in memory. Its error is a [Refusal] or comes
// from [work.Reserve].
func Unpack(ctx context.Context, content []byte, limit int64) ([]byte, error) {
	text, err := compression.Decompress(content, limit, func(size int64) error { return work.Reserve(ctx, size) })
	if _, isBusy := errors.AsType[*runtime.Error](err); isBusy {
		return nil, err
	} else if errors.Is(err, compression.ErrTooLarge) {
		return nil, limitError(limit, "decompressing it requires more than %d MiB", limit>>20)
	} else if err != nil {
		return nil, Refusal("unreadable: decompress: " + err.Error())
	}
	entries := parsedEntries(text)
	if entries*entrySize > limit {
		return nil, limitError(limit, "it contains more than %d array elements and object fields", limit/entrySize)
	}
	return text, work.Reserve(ctx, max(int64(len(text)), entries*entrySize))
}

// limitError returns the error for a file that exceeds a limit. It mentions the setting if raising
// it would help.
func limitError(limit int64, format string, count int64) Refusal {
	if limit < compression.MaxSize {
		format += "; increase the server's limits.work setting to allow more"
	}
	return Refusal(fmt.Sprintf(format, count))
}

// parsedEntries returns the peak number of fields and elements that the metadata parser holds at
// once. The parser splits every top-level list and object, such as the snapshots and properties,
// but parses their items one at a time.
func parsedEntries(text []byte) int64 {
	if bytes.Count(text, []byte(",")) <= fewEntries {
		return 0
	}
	const itemDepth = 3
	var items, inItem, largestItem, depth int64
	r := jsonread.NewLenient(text)
	for token := r.Token(); token != nil; token = r.Token() {
		switch first := token[0]; {
		case first == '{', first == '[':
			depth++
		case first == '}', first == ']':
			depth--
		case first == ',' && depth < itemDepth:
			items, inItem = items+1, 0
		case first == ',':
			inItem++
			largestItem = max(largestItem, inItem)
		}
	}
	return items + largestItem
}

// CheckStored returns an error unless a stored file is valid JSON. Its text is copied into
// responses and later versions without further validation.
func CheckStored(location string, text []byte) error {
	if !jsonread.ValidStandard(text) {
		return fmt.Errorf("metadata file %s is not valid JSON", location)
	}
	return nil
}
