package manifests_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/catalog/metadata/manifests"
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
		"a map of records":    {withPartition(`{"type":"map","values":`+record("r", `"null"`)+`}`, "\x00"), "non-primitive"},
		"records that double": {withPartition(`"null"},{"name":"other","type":`+doubled, ""), "twice"},
	} {
		_, _, err := manifests.Unpack(c.file)
		if (err == nil) != (c.message == "") || !strings.Contains(fmt.Sprint(err), c.message) {
			t.Errorf("%s: got error %v, want %q (empty for none)", name, err, c.message)
		}
	}
}
