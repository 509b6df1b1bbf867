package manifests

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"

	"github.com/twmb/avro/ocf"
)

const (
	// smallBuffer is the number of bytes that a Reader may hold without calling Limits.BeforeLarge.
	smallBuffer = 1 << 20
	// maxHeaderKeys limits the keys in a file's header. Real writers use fewer than ten.
	maxHeaderKeys = 1000
	// maxHeaderJSON limits the size of the Avro schema and partition spec in the header, since both
	// are decoded.
	maxHeaderJSON = 1 << 20
	// maxRetained limits the size of a file that is kept in memory in full, including its decoded
	// items.
	maxRetained = 128 << 20
	// tinyBlock is the size up to which a block can't hold enough items to matter. Java writes
	// blocks of about 64 KiB.
	tinyBlock = 128 << 10
)

// Limits configures the limits of a [Reader].
type Limits struct {
	// Size is the maximum size of the file in bytes, before and after decompression.
	Size int64
	// Records is the maximum number of records.
	Records int64
	// BeforeLarge is called once, before the reader holds more than 1 MiB. An error from it aborts
	// the read. Optional.
	BeforeLarge func() error
	// Retained is true if the caller keeps all records. BeforeLarge then applies to the whole file,
	// which is limited to 128 MiB in memory.
	Retained bool
}

// Reader streams the uncompressed form of an Avro file block by block. It corrects the names and
// nullable required fields that Java accepts but iceberg-go doesn't, and fails if a required field
// is null.
type Reader struct {
	in        *bufio.Reader
	limits    Limits
	codecName string
	codec     ocf.Codec
	sync      []byte
	// schema is the output's schema. It is nil while it still depends on the records.
	schema []byte
	// metadata holds the output's header until the first call to Read.
	metadata map[string][]byte
	// converter is nil if the records already match the output's schema.
	converter *converter
	// counter is nil until a block needs it. itemBytes is the estimated memory of the items that
	// the caller has retained.
	counter   *itemCounter
	itemBytes int64
	// ready buffers the output for the next calls to Read.
	ready             net.Buffers
	received, size    int64
	records           int64
	isLarge, hasEnded bool
	err               error
}

// NewReader returns a Reader and reads the file's header. Any error is reported by [Reader.Read]
// and [Reader.Err].
func NewReader(in io.Reader, limits Limits) *Reader {
	r := &Reader{in: bufio.NewReader(in), limits: limits}
	metadata := r.readHeader()
	if r.err != nil {
		return r
	}
	var blocks [][]byte
	if mayHaveJavaFixed(metadata) { // any record may affect the schema, so read them all
		for !r.hasEnded && r.err == nil {
			if block := r.readBlock(); len(block) > 0 {
				blocks = append(blocks, block)
			}
		}
		if r.err == nil {
			metadata = withFixedAsBytes(metadata, r.ready, blocks)
		}
	}
	r.metadata = metadata
	r.schema = metadata["avro.schema"]
	for _, block := range blocks {
		r.countItems(block)
	}
	return r
}

// SetContent sets the "content" key in a manifest's header to "data" or "deletes". It has no effect
// after the first call to [Reader.Read].
func (r *Reader) SetContent(content string) {
	if r.metadata != nil {
		r.metadata["content"] = []byte(content)
	}
}

// TakeHeader removes the header from the output and returns it, or nil after an error or a call to
// [Reader.Read]. The blocks of one file may follow those of another whose header is equal.
func (r *Reader) TakeHeader() (header []byte) {
	if r.metadata != nil {
		header, r.metadata = appendHeader(nil, r.metadata, outputSync), nil
	}
	return header
}

// IsLarge reports whether the reader has needed more than 1 MiB.
func (r *Reader) IsLarge() bool { return r.isLarge }

// Read implements [io.Reader].
func (r *Reader) Read(p []byte) (int, error) {
	if header := r.TakeHeader(); header != nil {
		r.ready = append(net.Buffers{header}, r.ready...)
	}
	for len(r.ready) == 0 && !r.hasEnded && r.err == nil {
		r.countItems(r.readBlock())
	}
	if r.err != nil {
		return 0, r.err
	}
	if len(r.ready) == 0 {
		return 0, io.EOF
	}
	n, _ := r.ready.Read(p) // io.EOF here is only the end of this block
	return n, nil
}

// Err returns the first error. Check it after the last record, because a decoder can mistake an
// error for the end of the file.
func (r *Reader) Err() error { return r.err }

// Close frees the decompressor. It does not close the file.
func (r *Reader) Close() {
	if r.codec != nil {
		r.codec.Close()
	}
}

func (r *Reader) fail(err error) {
	if err == io.EOF || err == io.ErrUnexpectedEOF { //nolint:errorlint // a wrapped io.EOF is an error of the storage
		err = errBroken
	}
	if r.err == nil {
		r.err = err
	}
}

// readHeader reads the header and returns the metadata for the uncompressed output.
func (r *Reader) readHeader() map[string][]byte {
	if !bytes.Equal(r.readBytes(int64(len(magic))), magic) {
		r.fail(errBroken)
	}
	metadata := map[string][]byte{}
	for count := r.readLong(); count != 0; count = r.readLong() {
		if count < 0 { // a negative count is followed by the size in bytes
			count = -count
			r.readLong()
		}
		for ; count > 0 && r.err == nil; count-- {
			key := string(r.readBytes(r.readLong()))
			metadata[key] = r.readBytes(r.readLong())
			if r.hold(r.received); len(metadata) > maxHeaderKeys || r.received > maxBlock {
				r.fail(errBroken)
			}
		}
	}
	r.sync = r.readBytes(syncSize)
	if max(len(metadata["avro.schema"]), len(metadata["partition-spec"])) > maxHeaderJSON {
		r.fail(&LimitError{maxHeaderJSON, "bytes in its schema or partition spec"})
		return nil
	}
	schema, converter, err := correctSchema(withASCIINames(metadata["avro.schema"]), string(metadata["format-version"]))
	r.fail(err)
	metadata["avro.schema"] = schema
	r.converter = converter
	r.codecName = string(metadata["avro.codec"])
	r.resetCodec()
	metadata["avro.codec"] = []byte("null")
	return metadata
}

func (r *Reader) resetCodec() {
	r.Close()
	var err error
	r.codec, err = newCodec(r.codecName)
	r.fail(err)
}

// readBlock appends the next block to ready and returns its decompressed records.
func (r *Reader) readBlock() []byte {
	if _, err := r.in.Peek(1); err == io.EOF {
		r.hasEnded = true
		return nil
	} else if err != nil {
		r.fail(err)
	}
	count := r.readLong()
	data := r.readBytes(r.readLong())
	if !bytes.Equal(r.readBytes(syncSize), r.sync) || count < 0 {
		r.fail(errBroken)
	}
	if count > r.limits.Records-r.records {
		r.fail(&LimitError{r.limits.Records, "records"})
	}
	block := r.decompress(data)
	r.records += count
	if r.size += int64(len(block)); r.size > r.limits.Size {
		r.fail(&LimitError{r.limits.Size, "bytes"})
	}
	if r.limits.Retained || r.schema == nil {
		r.retain()
	}
	if r.converter != nil && r.err == nil {
		var err error
		block, err = r.converter.convert(block)
		r.fail(err)
	}
	if count > 0 || len(block) > 0 {
		r.ready = append(r.ready, binary.AppendVarint(binary.AppendVarint(nil, count), int64(len(block))), block, outputSync)
	}
	return block
}

// countItems accounts for the memory that a decoder will need for the arrays and maps in a block.
func (r *Reader) countItems(block []byte) {
	if r.err != nil || len(block) <= tinyBlock && (!r.limits.Retained || r.size <= tinyBlock) {
		return
	}
	if r.counter == nil {
		var err error
		if r.counter, err = newItemCounter(r.schema); err != nil {
			r.fail(err)
			return
		}
	}
	all, largest, err := r.counter.count(block)
	r.fail(err)
	if r.hold(largest * itemSize); r.limits.Retained {
		r.itemBytes += all * itemSize
		r.retain()
	}
}

// retain enforces the limits for a file that is kept in memory in full.
func (r *Reader) retain() {
	size := max(r.size, r.received) + r.itemBytes
	if size > maxRetained {
		r.fail(&LimitError{maxRetained, "bytes when decoded"})
	}
	r.hold(size)
}

func (r *Reader) decompress(data []byte) []byte {
	if r.codec == nil || r.err != nil {
		return data
	}
	limit := int64(smallBuffer)
	if r.isLarge {
		limit = maxBlock
	}
	block, err := r.codec.(ocf.BoundedDecompressor).DecompressBounded(data, limit)
	if err != nil && !r.isLarge {
		r.hold(maxBlock)
		return r.decompress(data)
	}
	if err != nil {
		r.fail(fmt.Errorf("decompress block: %w", err))
	}
	return block
}

// hold calls BeforeLarge the first time the reader needs more than smallBuffer bytes.
func (r *Reader) hold(size int64) {
	if size <= smallBuffer || r.isLarge || r.err != nil {
		return
	}
	r.isLarge = true
	r.resetCodec() // a codec may keep the limit from its first call
	if r.limits.BeforeLarge != nil {
		r.fail(r.limits.BeforeLarge())
	}
}

// readLong returns 0 after an error.
func (r *Reader) readLong() int64 {
	if r.err != nil {
		return 0
	}
	r.received++
	n, err := binary.ReadVarint(r.in)
	if r.fail(err); err != nil {
		return 0
	}
	return n
}

// readBytes returns nil after an error.
func (r *Reader) readBytes(n int64) []byte {
	switch r.received += n; {
	case n < 0:
		r.fail(errBroken)
	case n > maxBlock:
		r.fail(&LimitError{maxBlock, "bytes in a block"})
	case r.received > r.limits.Size:
		r.fail(&LimitError{r.limits.Size, "bytes"})
	}
	if r.hold(n); r.err != nil {
		return nil
	}
	data := make([]byte, n)
	if _, err := io.ReadFull(r.in, data); err != nil {
		r.fail(err)
		return nil
	}
	return data
}
