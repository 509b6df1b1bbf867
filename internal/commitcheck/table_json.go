package commitcheck

import (
	"errors"
	"fmt"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// parseTable reads metadata in one pass, decoding only the history and keeping the other fields as
// raw JSON.
func parseTable(metadata []byte) (*table, error) {
	t := &table{fields: map[string][]byte{}, decoded: map[string]value{}}
	d := jsonread.NewDecoder(metadata)
	for name := range d.Members() {
		t.fields[string(name)] = d.ValueOf(func() { t.readField(d, name) })
	}
	if err := d.Finish(); err != nil {
		return nil, fmt.Errorf("commitcheck: invalid table metadata: %w", err)
	}
	if t.FormatVersion == 0 { // any other JSON object would look like an empty table
		return nil, errors.New("commitcheck: invalid table metadata: format-version is missing")
	}

	for i, s := range t.Snapshots {
		if s.ID == nil {
			return nil, fmt.Errorf("commitcheck: invalid table metadata: snapshots[%d].snapshot-id is missing", i)
		}
	}
	return t, nil
}

func (t *table) readField(d *jsonread.Decoder, name []byte) {
	switch {
	case jsonread.IsField(name, "format-version"):
		d.Int64(&t.FormatVersion)
	case jsonread.IsField(name, "table-uuid"):
		d.String(&t.UUID)
	case jsonread.IsField(name, "view-uuid"):
		d.String(&t.ViewUUID)
	case jsonread.IsField(name, "last-sequence-number"):
		d.Int64(&t.LastSequence)
	case jsonread.IsField(name, "last-updated-ms"):
		d.Int64(&t.Updated)
	case jsonread.IsField(name, "snapshots"):
		jsonread.List(d, &t.Snapshots, (*snapshot).read)
	case jsonread.IsField(name, "snapshot-log"):
		jsonread.List(d, &t.Log, (*logEntry).read)
	case jsonread.IsField(name, "metadata-log"):
		jsonread.List(d, &t.Previous, iceberg.ReadVersionTime)
	}
}

func (s *snapshot) read(d *jsonread.Decoder) {
	for name := range d.Members() {
		switch {
		case jsonread.IsField(name, "snapshot-id"):
			s.ID = d.OptionalInt64()
		case jsonread.IsField(name, "parent-snapshot-id"):
			s.Parent = d.OptionalInt64()
		case jsonread.IsField(name, "sequence-number"):
			d.Int64(&s.Sequence)
		case jsonread.IsField(name, "timestamp-ms"):
			d.Int64(&s.Time)
		case jsonread.IsField(name, "manifest-list"):
			d.String(&s.ManifestList)
		}
	}
}

func (e *logEntry) read(d *jsonread.Decoder) {
	for name := range d.Members() {
		if jsonread.IsField(name, "snapshot-id") {
			d.Int64(&e.ID)
		}
	}
}

// field returns a top-level metadata field, decoding it on first use.
func (t *table) field(name string) value {
	if _, ok := t.decoded[name]; !ok {
		t.decoded[name] = decodeValue(t.fields[name])
	}
	return t.decoded[name]
}
