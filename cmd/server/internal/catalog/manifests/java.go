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

// javaFixedField matches a fixed[N] partition field in an Avro schema written by Iceberg's Java
// library. It captures the name and N.
var javaFixedField = regexp.MustCompile(`"name":"([^"]+)","type":\["null",(?:\{"type":"fixed","name":)?"fixed_(\d+)"(?:,"size":\d+\})?\]`)

func mayHaveJavaFixed(metadata map[string][]byte) bool {
	schema := metadata["avro.schema"]
	return metadata["iceberg.schema"] != nil && bytes.Contains(schema, []byte(`"fixed_`)) && javaFixedField.Match(schema)
}

// withFixedAsBytes returns a manifest's header metadata, with the schema corrected if necessary.
// Java 1.11 declares fixed[N] partition values as Avro fixed, but writes them as length-prefixed
// bytes, so other readers fail or get wrong values. The header doesn't identify the writer's
// version, so the correction is applied only if all records decode with it. text is the file after
// its header, and blocks holds the records in it.
func withFixedAsBytes(metadata map[string][]byte, text net.Buffers, blocks [][]byte) map[string][]byte {
	schema, corrected := metadata["avro.schema"], maps.Clone(metadata)
	corrected["avro.schema"] = javaFixedField.ReplaceAll(schema, []byte(`"name":"$1","type":["null","bytes"]`))
	header := appendHeader(nil, corrected, outputSync)
	counter, err := newItemCounter(corrected["avro.schema"])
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

// withASCIINames escapes the non-ASCII characters in a schema's names. Java and PyIceberg write
// them in partition field names, but the Avro spec and our decoder reject them. Renaming is safe
// because readers find these fields by ID.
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
