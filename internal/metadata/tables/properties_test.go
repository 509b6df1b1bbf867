package tables_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/internal/metadata/tables"
)

func setProperty(key, value string) string {
	return fmt.Sprintf(`{"action":"set-properties","updates":{%q:%q}}`, key, value)
}

func TestMasterKey(t *testing.T) {
	t.Parallel()
	const key, remove = "encryption.key-id", `{"action":"remove-properties","removals":["encryption.key-id"]}`
	checkUnchanged(t, create(t, 3), remove)
	checkRejected(t, create(t, 3), setProperty(key, "first"), fault.Invalid, key)
	encrypted := build(t, `{"name":"t","schema":`+structOf(column(1, "id", "long"))+`,"properties":{"format-version":"3","`+key+`":"first"}}`)
	for _, updates := range []string{remove, setProperty(key, ""), setProperty(key, "second"), join(remove, setProperty(key, "second"))} {
		checkRejected(t, encrypted, updates, fault.Invalid, key)
	}
	checkUnchanged(t, encrypted, setProperty(key, "first"))
	apply(t, encrypted, join(remove, setProperty(key, "first"), setProperty("owner", "me")))

	const addKey = `{"action":"add-encryption-key","encryption-key":{"key-id":"k","encrypted-key-metadata":"AA=="}}`
	plain := apply(t, encrypted, snapshotV3(5, 0, 1, start, 0, 1))
	checkUnchanged(t, apply(t, plain, remove), remove)
	checkRejected(t, plain, setProperty(key, "second"), fault.Invalid, key)
	checkRejected(t, plain, join(addKey, remove), fault.Invalid, key)
	checkRejected(t, apply(t, plain, addKey), join(`{"action":"remove-encryption-key","key-id":"k"}`, remove), fault.Invalid, key)
	withKeyID := strings.Replace(snapshotV3(5, 0, 1, start, 0, 1), `"added-rows"`, `"key-id":"k","added-rows"`, 1)
	checkRejected(t, apply(t, encrypted, withKeyID), remove, fault.Invalid, key)

	// A registered file can have the property before version 3, where it has no effect.
	withProperty := strings.Replace(string(apply(t, create(t, 2), setProperty("k", "first")).Metadata), `"k":`, `"`+key+`":`, 1)
	emptyV2 := tables.NewTable("x", []byte(withProperty))
	checkRejected(t, emptyV2, setProperty(key, "second"), fault.Invalid, key)
	checkRejected(t, apply(t, emptyV2, remove), setProperty(key, "first"), fault.Invalid, key)
}

func TestReservedProperties(t *testing.T) {
	t.Parallel()
	empty := build(t, `{"name":"t","schema":`+structOf(column(1, "id", "long"))+`,"properties":{"current-snapshot-id":"7"}}`)
	checkUnchanged(t, empty, setProperty("current-snapshot-id", "none"))
	base := apply(t, empty, join(snapshot(5, 0, 1, start), setRef("main", 5, "")))
	for key, value := range map[string]string{
		"format-version":                "2",
		"uuid":                          "00000000-0000-4000-8000-000000000001",
		"snapshot-count":                "1",
		"current-snapshot-id":           "5",
		"current-snapshot-summary":      `{"operation": "append"}`,
		"current-snapshot-timestamp-ms": fmt.Sprint(start),
		"current-schema":                `{"type":"struct","schema-id":0,"fields":[` + column(1, "id", "long") + `]}`,
		"default-partition-spec":        `{"fields":[],"spec-id":0}`,
		"default-sort-order":            `{"order-id":0,"fields":[]}`,
	} {
		checkUnchanged(t, base, setProperty(key, value))
		checkRejected(t, base, setProperty(key, "3"), fault.Invalid, "reserved property "+key)
		checkRejected(t, empty, setProperty(key, ""), fault.Invalid, "reserved property "+key)
	}
	checkRejected(t, base, setProperty("format-version", "1"), fault.Invalid, "upgrade-format-version")
	apply(t, base, join(setProperty("format-version", "3"), `{"action":"upgrade-format-version","format-version":3}`))

	if _, err := createByCommit(`{` + createRequired + `,` + createUpdates(setProperty("current-snapshot-id", "7")) + `}`); err != nil {
		t.Errorf("creating a table with copied properties: %v", err)
	}
	_, err := createByCommit(`{` + createRequired + `,` + createUpdates(setProperty("format-version", "2")) + `}`)
	metadatatest.CheckError(t, err, fault.Invalid, "format-version")
}
