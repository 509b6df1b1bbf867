package planning

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sort"
	"sync"

	"github.com/klauspost/compress/zstd"
)

const (
	// blockSize is the uncompressed size of a block. It is small because delete files are read in
	// random order.
	blockSize = 16 << 10
	// blockOverhead is the estimated size of a block apart from its text.
	blockOverhead = 128
)

// The constructors can't fail with these options, and start no goroutines.
var (
	packers = sync.Pool{New: func() any {
		packer, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(64<<10),
			zstd.WithEncoderCRC(false), zstd.WithEncoderConcurrency(1))
		return packer
	}}
	unpacker, _ = zstd.NewReader(nil)
)

// pack compresses a block. It avoids Encoder.EncodeAll, which creates a channel on first use. If
// that happened inside a synctest bubble, the next scan outside it would crash the process.
func pack(lines []byte) []byte {
	packer := packers.Get().(*zstd.Encoder)
	defer packers.Put(packer)
	var text bytes.Buffer
	packer.ResetContentSize(&text, int64(len(lines)))
	_, _ = packer.Write(lines) // writing to a buffer can't fail
	_ = packer.Close()
	return bytes.Clone(text.Bytes()) // drop the spare capacity
}

// packed is a list of values stored as compressed JSON lines. A file takes about 50 bytes in this
// form, compared with kilobytes in iceberg-go's types. After flush, it is safe for concurrent
// reads.
type packed[T any] struct {
	count  int
	blocks []block
	// pending holds the lines that aren't in a block yet.
	pending []byte
}

type block struct {
	text []byte
	// end is the index after the block's last value.
	end int
}

func (p *packed[T]) add(ctx context.Context, memory *lease, value *T) error {
	line, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode file: %w", err)
	}
	if len(line) > maxPartSize {
		return unsupportedError("the entry for a single file exceeds %d MiB", maxPartSize>>20)
	}
	p.count++
	if p.pending = append(append(p.pending, line...), '\n'); len(p.pending) < blockSize {
		return nil
	}
	return p.flush(ctx, memory)
}

func (p *packed[T]) flush(ctx context.Context, memory *lease) error {
	if len(p.pending) == 0 {
		return nil
	}
	text := pack(p.pending)
	p.blocks, p.pending = append(p.blocks, block{text, p.count}), nil
	return memory.reserve(ctx, cap(text)+blockOverhead)
}

// cursor reads values from a packed list, caching the last block that it decompressed.
type cursor[T any] struct {
	list  *packed[T]
	text  []byte
	lines [][]byte
	first int
}

// get returns the value at index i and the size of its JSON.
func (c *cursor[T]) get(i int) (value T, size int, err error) {
	if i < c.first || i >= c.first+len(c.lines) {
		blocks := c.list.blocks
		b := blocks[sort.Search(len(blocks), func(j int) bool { return blocks[j].end > i })]
		if c.text, err = unpacker.DecodeAll(b.text, c.text[:0]); err != nil {
			return value, 0, fmt.Errorf("decompress planned files: %w", err)
		}
		c.lines = bytes.Split(c.text[:len(c.text)-1], []byte("\n"))
		c.first = b.end - len(c.lines)
	}
	line := c.lines[i-c.first]
	err = json.Unmarshal(line, &value)
	return value, len(line), err
}
