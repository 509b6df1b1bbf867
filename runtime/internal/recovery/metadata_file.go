package recovery

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io/fs"
	"strconv"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
	"github.com/onceberg/onceberg/store"
)

// A commit's response is the content of a metadata file, so its record needs only that file's
// location. Such a record counts as omitted: without the file, and on an earlier release, a replay
// loads the table instead.

// maxCopiedFile is the size up to which a copy costs little, and spares a replay the read.
const maxCopiedFile = 32 << 10

// MetadataFile is a file that the handler has written.
type MetadataFile struct {
	Location string
	Metadata []byte
}

// ReferToFile reports whether a successful response consists of a large file and its location, and if
// so records them in note. It parses none of the metadata after the UUID.
func (r *Recovery) ReferToFile(body []byte, file MetadataFile, note *outcome.Note) bool {
	if len(file.Metadata) <= maxCopiedFile || r.Rule == nil || r.Rule.Effect != iceberg.Commit {
		return false
	}
	before, after, found := bytes.Cut(body, bytes.TrimSpace(file.Metadata))
	if !found {
		return false
	}
	rest := bytes.Join([][]byte{before, after}, []byte("0"))
	response, want := httpmsg.SplitObject(rest), file.response()
	isSame := len(response) == len(want) && string(response["metadata"]) == "0" && bytes.Equal(response["metadata-location"], want["metadata-location"])
	if !isSame || !r.canLoad(want) || r.Operation.Responses.HasSecret(rest) {
		return false
	}
	note.UUID, note.File, note.Checksum = r.uuidOf(want), file.Location, file.checksum()
	return true
}

// WithFile returns o with the body that ReferToFile left out. The error is fs.ErrNotExist if the file
// has been replaced.
func (r *Recovery) WithFile(o *store.Outcome, metadata []byte) (*store.Outcome, error) {
	note := outcome.NoteOf(o)
	file := MetadataFile{note.File, metadata}
	if file.checksum() != note.Checksum {
		return o, fmt.Errorf("%s has changed, so the original %w", file.Location, fs.ErrNotExist)
	}
	body := append(file.response().Text(), '\n') // as generated code encodes it
	whole := &store.Outcome{Status: o.Status, Header: o.Header.Clone(), Kind: store.KindBody, Payload: body}
	// A caller whose load returns the table may see only the secrets in that load.
	note.HasReducedMetadata = r.Operation.Responses.HasSecret(body)
	note.AddTo(whole)
	return whole, nil
}

func (f MetadataFile) response() httpmsg.Object {
	location, _ := jsoncodec.Marshal(f.Location) // a string can't fail
	return httpmsg.Object{"metadata": bytes.TrimSpace(f.Metadata), "metadata-location": location}
}

func (f MetadataFile) checksum() string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(bytes.TrimSpace(f.Metadata))), 36)
}
