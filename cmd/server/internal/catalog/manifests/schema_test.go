package manifests_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/avro/ocf"
)

// withPartition returns a manifest whose only entry has a partition of the given type and content.
func withPartition(partitionType, content string) []byte {
	withLength := func(text string) string { return string(binary.AppendVarint(nil, int64(len(text)))) + text }
	const sync, one = "0123456789abcdef", "\x02"
	schema := `{"type":"record","name":"manifest_entry","fields":[{"name":"data_file","type":{"type":"record","name":"r2","fields":[` +
		`{"name":"partition","type":` + partitionType + `}]}}]}`
	return []byte("Obj\x01" + one + withLength("avro.schema") + withLength(schema) + "\x00" + sync + one + withLength(content) + sync)
}

func record(name string, types ...string) string {
	fields := make([]string, len(types))
	for i, fieldType := range types {
		fields[i] = fmt.Sprintf(`{"name":"f%d","type":%s}`, i, fieldType)
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

// A null value takes no bytes, so a small block could expand to gigabytes.
func TestZeroByteValuesAreLimited(t *testing.T) {
	t.Parallel()
	const nulls = `{"type":"array","items":"null"}`
	doubled := record("d0", `"null"`)
	for i := range 30 {
		doubled = record(fmt.Sprint("d", i+1), doubled, fmt.Sprintf(`"d%d"`, i))
	}
	for name, c := range map[string]struct {
		file    []byte
		message string
	}{
		"no partition":     {withPartition(record("r102"), ""), ""},
		"primitive values": {withPartition(record("r102", `"null"`, `["null",{"type":"fixed","name":"f","size":1}]`, `"f"`), "\x00a"), ""},
		"lists of nulls": {
			withPartition(record("r102", `{"type":"array","items":`+nulls+`}`), "\x80\x40"+strings.Repeat("\x80\x40\x00", 4096)+"\x00"),
			"non-primitive",
		},
		"too many converted items": {withPartition(`["null",`+record("r102")+`]},{"name":"other","type":`+nulls, "\x00\x82\x89\x7a\x00"), "list items"},
		"a map of records":         {withPartition(`{"type":"map","values":`+record("r", `"null"`)+`}`, "\x00"), "non-primitive"},
		"records that double":      {withPartition(`"null"},{"name":"other","type":`+doubled, ""), "twice"},
	} {
		_, err := unpack(c.file)
		if (err == nil) != (c.message == "") || !strings.Contains(fmt.Sprint(err), c.message) {
			t.Errorf("%s: got error %v, want %q (empty for none)", name, err, c.message)
		}
	}
}

func TestOnlyOtherFormsAreCorrected(t *testing.T) {
	t.Parallel()
	offsets := func(items string) string {
		return record("r102") + `},{"name":"split_offsets","type":{"type":"array","items":` + items + `}`
	}
	const fixed = `{"type":"fixed","name":"long","size":1}`
	outputSync := strings.Repeat("\x00", 16)
	for name, c := range map[string]struct{ partition, content, wantSchema, wantBlock string }{
		"Java's form":              {offsets(`"long"`), "\x03\x04ab\x00", offsets(`"long"`), "\x0a\x03\x04ab\x00"},
		"items with a size":        {offsets(`["null","long"]`), "\x03\x08\x02a\x02b\x00", `"items":"long"`, "\x08\x04ab\x00"},
		"a partition of type null": {`"null"`, "", `"type":"null"`, "\x00"},
		"a reserved name, twice":   {record("r102", fixed, fixed, `"long"`), "abc", `{"name":"f2","type":"long"}`, "\x06abc"},
	} {
		plain, err := unpack(withPartition(c.partition, c.content))
		if err == nil {
			_, err = ocf.NewReader(bytes.NewReader(plain))
		}
		if err != nil || !bytes.Contains(plain, []byte(c.wantSchema)) || !bytes.HasSuffix(plain, []byte(c.wantBlock+outputSync)) {
			t.Errorf("%s: unpack = %q, %v, want %s in the schema and the block %q", name, plain, err, c.wantSchema, c.wantBlock)
		}
	}
}
