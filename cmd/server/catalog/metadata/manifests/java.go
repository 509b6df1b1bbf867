package manifests

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"regexp"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/avro/ocf"
)

// javaFixedField matches a partition field of type fixed[N] in an Avro schema of Iceberg's Java library. Its groups are
// the name and N.
var javaFixedField = regexp.MustCompile(`"name":"([^"]+)","type":\["null",(?:\{"type":"fixed","name":)?"fixed_(\d+)"(?:,"size":\d+\})?\]`)

func mayHaveJavaFixed(metadata map[string][]byte) bool {
	schema := metadata["avro.schema"]
	return metadata["iceberg.schema"] != nil && bytes.Contains(schema, []byte(`"fixed_`)) && javaFixedField.Match(schema)
}

// withFixedAsBytes returns the metadata of a manifest, with a corrected schema if necessary. Java 1.11 declares partition
// values of type fixed[N] as Avro's fixed, but writes them as bytes, after their length. Other readers fail or get wrong
// values. The header does not show the version of the writer, so the records decide. text is the rest of the
// file after its header, and blocks has the records in it.
func withFixedAsBytes(metadata map[string][]byte, sync []byte, text net.Buffers, blocks [][]byte) map[string][]byte {
	schema, corrected := metadata["avro.schema"], maps.Clone(metadata)
	corrected["avro.schema"] = javaFixedField.ReplaceAll(schema, []byte(`"name":"$1","type":["null","bytes"]`))
	header := appendHeader(nil, corrected, sync)
	counter, err := newItemCounter(header)
	for i := 0; i < len(blocks) && err == nil; i++ {
		_, _, err = counter.count(blocks[i])
	}
	if err != nil {
		return metadata
	}
	records, err := ocf.NewReader(new(append(net.Buffers{header}, text...)))
	if err != nil {
		return metadata
	}
	defer records.Close()
	fields := javaFixedField.FindAllStringSubmatch(string(schema), -1)
	for {
		var entry map[string]any
		if err := records.Decode(&entry); errors.Is(err, io.EOF) {
			return corrected
		} else if err != nil {
			return metadata
		}
		file, _ := entry["data_file"].(map[string]any)
		partition, _ := file["partition"].(map[string]any)
		for _, field := range fields {
			if value, ok := partition[field[1]].([]byte); ok && strconv.Itoa(len(value)) != field[2] {
				return metadata
			}
		}
	}
}

// avroName matches the name of a field or type in an Avro schema.
var avroName = regexp.MustCompile(`"name": ?"(?:[^"\\]|\\u)*"`)

// withASCIINames returns a schema in which names have only ASCII. Java and PyIceberg write other letters in the names of
// partition fields, which Avro's spec and our decoder refuse. Readers find these fields by their IDs.
func withASCIINames(schema []byte) []byte {
	if !bytes.ContainsFunc(schema, func(r rune) bool { return r >= utf8.RuneSelf }) && !bytes.Contains(schema, []byte(`\u`)) {
		return schema
	}
	return avroName.ReplaceAllFunc(schema, func(field []byte) (replaced []byte) {
		for _, b := range field {
			if b < utf8.RuneSelf && b != '\\' {
				replaced = append(replaced, b)
			} else {
				replaced = fmt.Appendf(replaced, "_x%X", b)
			}
		}
		return replaced
	})
}
