package manifests_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests"
)

const schema = `{"type":"record","name":"r","fields":[{"name":"text","type":"string"}]}`

// file returns an Avro file with one block for each text.
func file(t *testing.T, codec ocf.Codec, schema string, texts ...string) []byte {
	t.Helper()
	parsed, err := avro.Parse(schema)
	if err != nil {
		t.Fatal(err)
	}
	var content bytes.Buffer
	w, err := ocf.NewWriter(&content, parsed, ocf.WithCodec(codec), ocf.WithBlockCount(1))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		if err := w.Encode(map[string]any{"text": text}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return content.Bytes()
}

func codecs() map[string]ocf.Codec {
	return map[string]ocf.Codec{
		"null": nil, "deflate": ocf.DeflateCodec(-1), "snappy": ocf.SnappyCodec(), "zstandard": ocf.MustZstdCodec(nil, nil),
	}
}

// unpack returns the uncompressed form of an Avro file.
func unpack(content []byte) ([]byte, error) {
	r := manifests.NewReader(bytes.NewReader(content), manifests.Limits{Size: manifests.MaxSize, Records: manifests.MaxRecords})
	defer r.Close()
	return io.ReadAll(r)
}

func TestCodecs(t *testing.T) {
	t.Parallel()
	for name, codec := range codecs() {
		plain, err := unpack(file(t, codec, schema, "one", "two"))
		if err != nil {
			t.Fatalf("%s: unpack the file: %v", name, err)
		}
		r, err := ocf.NewReader(bytes.NewReader(plain))
		if err != nil {
			t.Fatalf("%s: create the reader: %v", name, err)
		}
		var texts []string
		for {
			var record struct {
				Text string `avro:"text"`
			}
			if err := r.Decode(&record); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				t.Fatalf("%s: read a record: %v", name, err)
			}
			texts = append(texts, record.Text)
		}
		if strings.Join(texts, " ") != "one two" || string(r.Metadata()["avro.codec"]) != "null" {
			t.Errorf(`%s: got records %q with codec %s, want "one" and "two" with codec null`, name, texts, r.Metadata()["avro.codec"])
		}
	}
}

// Package planning stores a digest of the unpacked text.
func TestUnpackIsDeterministic(t *testing.T) {
	t.Parallel()
	content := file(t, ocf.SnappyCodec(), schema, "one")
	first, err := unpack(content)
	if err != nil {
		t.Fatal(err)
	}
	for range 20 {
		if again, err := unpack(content); err != nil || !bytes.Equal(again, first) {
			t.Fatalf("unpack = %q and then %q, %v, want identical results", first, again, err)
		}
	}
}

func TestInvalidFiles(t *testing.T) {
	t.Parallel()
	valid := file(t, nil, schema, "one")
	large := strings.Repeat("x", 65<<20)
	invalid := map[string][]byte{
		"text": []byte("secret"), "an empty file": nil, "an incomplete file": valid[:len(valid)-20], "an incomplete header": valid[:20],
		"a decimal of 60000 digits": file(t, nil, `{"type":"record","name":"r","fields":[{"name":"text","type":"string"},`+
			`{"name":"d","default":"","type":{"type":"bytes","logicalType":"decimal","precision":60000,"scale":60000}}]}`),
		"a million records too many": append(bytes.Clone(valid), append([]byte{0x82, 0x89, 0x7a, 0}, valid[len(valid)-16:]...)...),
	}
	for name, codec := range codecs() {
		if codec != nil {
			invalid["a large block by "+name] = file(t, codec, schema, large)
		}
	}
	for what, content := range invalid {
		if _, err := unpack(content); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: unpack = %v, want an error that does not quote the content", what, err)
		}
	}
}

// The reader counts the items in a large block before they are decoded. It must find its way through all types.
func TestItemsInLargeBlocks(t *testing.T) {
	t.Parallel()
	parsed, err := avro.Parse(`{"type":"record","name":"r","namespace":"n","fields":[
		{"name":"a","type":{"type":"fixed","name":"fixed_2","size":2}},{"name":"b","type":["null","fixed_2"]},
		{"name":"c","type":{"type":"enum","name":"e","symbols":["x"]}},{"name":"d","type":"double"},{"name":"e","type":"float"},
		{"name":"f","type":{"type":"int","logicalType":"date"}},{"name":"g","type":{"type":"map","values":"string"}},
		{"name":"items","type":{"type":"array","items":"boolean"}}]}`)
	if err != nil {
		t.Fatal(err)
	}
	for items, isValid := range map[int]bool{200_000: true, 1_000_000: false} { // the map has one more
		var content bytes.Buffer
		w, err := ocf.NewWriter(&content, parsed)
		if err != nil {
			t.Fatal(err)
		}
		record := map[string]any{
			"a": []byte("ab"), "b": []byte("cd"), "c": "x", "d": 1.5, "e": float32(2), "f": 20_000,
			"g": map[string]string{"key": "value"}, "items": make([]bool, items),
		}
		if err := errors.Join(w.Encode(record), w.Encode(record), w.Close()); err != nil {
			t.Fatal(err)
		}
		_, err = unpack(content.Bytes())
		if _, isLimit := errors.AsType[*manifests.LimitError](err); isValid && err != nil || !isValid && !isLimit {
			t.Errorf("with %d items, got error %v, want valid = %v (or else a LimitError)", items, err, isValid)
		}
	}
}
