package recovery

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
	"github.com/onceberg/onceberg/store"
)

// A commit's response is mostly the content of a metadata file, so its record needs only the rest,
// which has the file's location. Such a record counts as omitted: without the file, and on an earlier
// release, a replay loads the table instead.

// maxCopiedFile is the size up to which a copy costs little, and spares a replay the read.
const maxCopiedFile = 32 << 10

// MetadataFile is a file that the handler has written.
type MetadataFile struct {
	Location string
	Metadata []byte
}

// IsLarge reports whether a record should refer to f instead of copying it. f may be nil.
func (f *MetadataFile) IsLarge() bool { return f != nil && len(f.Metadata) > maxCopiedFile }

// WithoutFile returns the response to a commit, given in parts, with only the table's UUID as its
// metadata, and the checksum of what it left out. It returns nothing unless that metadata is file and is
// large. It parses none of the metadata after the UUID.
func (r *Recovery) WithoutFile(parts [][]byte, file *MetadataFile) (rest []byte, checksum string) {
	if !file.IsLarge() || r.Rule == nil || r.Rule.Effect != iceberg.Commit {
		return nil, ""
	}
	metadata := bytes.TrimSpace(file.Metadata)
	uuid := r.uuidOf(httpmsg.Object{"metadata": metadata})
	stub, _ := jsoncodec.Marshal(map[string]string{"table-uuid": uuid}) // strings can't fail
	if i := slices.IndexFunc(parts, func(part []byte) bool { return bytes.Equal(part, metadata) }); i >= 0 {
		rest = bytes.Join(slices.Concat(parts[:i], [][]byte{stub}, parts[i+1:]), nil)
	} else {
		var sent httpmsg.Object
		if rest, sent = httpmsg.SwapFields(httpmsg.Join(parts), httpmsg.Object{"metadata": stub}, metadata); !bytes.Equal(sent["metadata"], metadata) {
			return nil, ""
		}
	}
	response := httpmsg.SplitObject(rest)
	if !bytes.Equal(response["metadata"], stub) || locationIn(rest) != file.Location || !r.canLoad(response, uuid) {
		return nil, ""
	}
	return rest, checksumOf(metadata)
}

// WithFile returns o with the metadata that WithoutFile left out, or o itself with any error. That
// error matches fs.ErrNotExist if the file has been replaced.
func (r *Recovery) WithFile(o *store.Outcome, read func(ctx context.Context, location string) ([]byte, error)) (*store.Outcome, error) {
	note := outcome.NoteOf(o)
	if note.Checksum == "" || read == nil {
		return o, nil
	}
	rest := []byte(note.WithoutFile)
	location := locationIn(rest)
	metadata, err := read(r.HTTP.Context(), location)
	if err != nil {
		return o, fmt.Errorf("Config.ReadMetadata: %w", err)
	}
	if metadata = bytes.TrimSpace(metadata); checksumOf(metadata) != note.Checksum {
		return o, fmt.Errorf("%s has changed, so the original %w", location, fs.ErrNotExist)
	}
	body, _ := httpmsg.SwapFields(rest, httpmsg.Object{"metadata": metadata}, nil)
	// A caller whose load returns the table may see only the secrets in that load.
	note.HasReducedMetadata = r.Operation.Responses.HasSecret(body)
	return outcome.WithBody(o, body, note), nil
}

func locationIn(response []byte) string {
	if r := jsonread.NewLenient(response); r.Find("metadata-location") && r.Peek() == '"' {
		return string(r.Text())
	}
	return ""
}

func checksumOf(metadata []byte) string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(metadata)), 36)
}
