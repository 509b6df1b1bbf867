package snapshots

import (
	"bytes"
	"fmt"
	"io"
	"math"

	"github.com/apache/iceberg-go"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
)

// NewEntryReader returns a reader for the entries of manifest, whose content is in file.
//
// As in Java, the manifest list decides whether a manifest holds data or deletes. iceberg-go also
// wants that in the header, but ClickHouse omits it, and DuckDB before 1.5.5 always writes "data".
// An entry that contradicts the list is still an error.
func NewEntryReader(manifest iceberg.ManifestFile, file *manifests.Reader) (*iceberg.ManifestReader, error) {
	file.SetContent(manifest.ManifestContent().String())
	return iceberg.NewManifestReader(manifest, file)
}

// Decoder returns the same entries as [NewEntryReader], for one manifest after another. Its zero
// value is ready to use, and must not be copied afterward.
//
// Most of the time for a small manifest goes into compiling its Avro schema, and iceberg-go can't
// be given a compiled one. Consecutive manifests whose headers are equal, including the schemas and
// the partition spec, therefore pass through one reader as if they were a single file.
type Decoder struct {
	reader *iceberg.ManifestReader
	header []byte
	// reader holds pointers to input and manifest, which Start changes.
	input     struct{ io.Reader }
	manifest  withoutRowIDs
	file      *manifests.Reader
	hasEnded  bool   // reader has no records left from file
	nextRowID *int64 // nil if the manifest's files inherit no row IDs
}

// withoutRowIDs keeps iceberg-go from assigning row IDs, which it can't restart for each manifest.
type withoutRowIDs struct{ iceberg.ManifestFile }

func (withoutRowIDs) FirstRowID() *int64 { return nil }

// Start switches to manifest, whose content is in file.
func (d *Decoder) Start(manifest iceberg.ManifestFile, file *manifests.Reader) (err error) {
	file.SetContent(manifest.ManifestContent().String())
	header := file.TakeHeader()
	canContinue := d.hasEnded && bytes.Equal(header, d.header) && manifest.Version() == d.manifest.Version()
	d.header, d.input.Reader, d.manifest, d.file, d.hasEnded, d.nextRowID = header, file, withoutRowIDs{manifest}, file, false, nil
	if manifest.ManifestContent() == iceberg.ManifestContentData {
		d.nextRowID = manifest.FirstRowID()
	}
	if d.nextRowID != nil && *d.nextRowID < 0 {
		return fmt.Errorf("the first row ID %d is negative", *d.nextRowID)
	}
	if !canContinue {
		d.input.Reader = io.MultiReader(bytes.NewReader(header), file)
		d.reader, err = iceberg.NewManifestReader(&d.manifest, &d.input) // uncompressed, so it needs no Close
	}
	return err
}

// ReadEntry returns the manifest's next entry, or [io.EOF] after the last one.
func (d *Decoder) ReadEntry() (iceberg.ManifestEntry, error) {
	entry, err := d.reader.ReadEntry()
	d.hasEnded = err == io.EOF //nolint:errorlint // a wrapped io.EOF is an incomplete record or a broken connection
	if d.hasEnded && d.file.IsLarge() {
		*d = Decoder{} // the caller stops accounting for this memory
	}
	if err != nil || d.nextRowID == nil || entry.Status() == iceberg.EntryStatusDELETED || entry.DataFile().FirstRowID() != nil {
		return entry, err
	}
	// See "First Row ID Inheritance" in the table spec.
	file := fileWithRowID{entry.DataFile(), *d.nextRowID}
	if file.Count() < 0 || file.Count() > math.MaxInt64-file.first {
		return nil, fmt.Errorf("cannot assign %d row IDs from %d to file %s", file.Count(), file.first, file.FilePath())
	}
	d.nextRowID = new(file.first + file.Count())
	return entryWithFile{entry, file}, nil
}

type fileWithRowID struct {
	iceberg.DataFile
	first int64
}

func (f fileWithRowID) FirstRowID() *int64 { return &f.first }

type entryWithFile struct {
	iceberg.ManifestEntry
	file iceberg.DataFile
}

func (e entryWithFile) DataFile() iceberg.DataFile { return e.file }
