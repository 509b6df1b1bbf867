package middleware

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"sync"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzhttp"
	"github.com/klauspost/compress/gzhttp/writer"
	"github.com/klauspost/compress/gzhttp/writer/gzkp"

	"github.com/onceberg/onceberg/internal/metadata/cache"
)

// minCompressedSize is the smallest response worth compressing. Anything smaller takes only a few
// round trips even on a slow link.
const minCompressedSize = 32 << 10

const partCacheSize = 32 << 20 // bytes of memory for recently compressed parts of responses

// CompressResponses returns a handler that compresses large responses. It sits outside the guard,
// so records store uncompressed responses and each retry gets an encoding that it accepts.
func CompressResponses(next http.Handler) (http.Handler, error) {
	parts := cache.New[partKey, partKey](partCacheSize, func(p part) int64 { return int64(cap(p.plain) + cap(p.deflated)) })
	newPartWriter := func(w io.Writer, _ int) writer.GzipWriter {
		_, _ = io.WriteString(w, "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff") // gzip's header; after a failure, the next write fails too
		return &partWriter{out: w, parts: parts}
	}
	// zstd is disabled because its encoders need more memory.
	size, level, noZstd := gzhttp.MinSize(minCompressedSize), gzhttp.CompressionLevel(flate.BestSpeed), gzhttp.EnableZstd(false)
	wrap, err := gzhttp.NewWrapper(size, level, noZstd)
	wrapCached, cachedErr := gzhttp.NewWrapper(size, noZstd, gzhttp.Implementation(writer.GzipWriterFactory{Levels: gzkp.Levels, New: newPartWriter}))
	if err := errors.Join(err, cachedErr); err != nil {
		return nil, fmt.Errorf("compress-responses: %w", err)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			wrapCached(next)(w, r)
		} else { // these responses rarely repeat
			wrap(next)(w, r)
		}
	}), nil
}

// partWriter writes the body of a gzip stream (RFC 1952), and caches the compressed form of each
// large Write. Handlers write a table's metadata separately from the config and credentials around
// it. A part is reused only for identical bytes, so no caller can get another's response.
type partWriter struct {
	out            io.Writer
	parts          *cache.Cache[partKey, partKey, part]
	checksum, size uint32
}

type part struct{ plain, deflated []byte }

type partKey uint32 // a part's CRC-32

// Slot implements [cache.Key].
func (k partKey) Slot() partKey { return k }

func (w *partWriter) Write(plain []byte) (int, error) {
	var p part
	if len(plain) >= minCompressedSize && len(plain) <= partCacheSize/2 {
		p, _ = w.parts.Get(context.Background(), partKey(crc32.ChecksumIEEE(plain)), func() (part, error) {
			return part{bytes.Clone(plain), deflate(plain)}, nil
		})
	}
	if !bytes.Equal(p.plain, plain) {
		p.deflated = deflate(plain)
	}
	w.checksum, w.size = crc32.Update(w.checksum, crc32.IEEETable, plain), w.size+uint32(len(plain))
	_, err := w.out.Write(p.deflated)
	return len(plain), err
}

func (*partWriter) Flush() error { return nil }

func (w *partWriter) Close() error {
	const emptyFinalBlock = "\x03\x00"
	_, err := w.out.Write(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32([]byte(emptyFinalBlock), w.checksum), w.size))
	return err
}

var deflaters = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return w
}}

// deflate returns DEFLATE blocks that fit anywhere in a stream: they refer to no earlier data, end
// on a byte boundary, and aren't final.
func deflate(plain []byte) []byte {
	out, w := bytes.NewBuffer(make([]byte, 0, len(plain)/8)), deflaters.Get().(*flate.Writer)
	defer deflaters.Put(w)
	w.Reset(out)
	_, _ = w.Write(plain) // writing to memory cannot fail
	_ = w.Flush()
	return out.Bytes()
}
