//go:build interop

package differential

import (
	"bytes"
	"os"
	"regexp"
	"testing"
)

// harmless lists the differences where the server accepts more requests than Java or stores a
// different result. Each value describes the server's behavior.
var harmless = map[string]string{
	"Null and omitted members":     "Treats null as absent and does not store it. Fills in the time and summary of a view version.",
	"IDs that the catalog assigns": "Does not need the IDs of new schemas, specs, partition fields and sort orders.",
	"Whole numbers as defaults":    "Stores the default 1 of a float or double as 1.0. Go and JavaScript write both alike.",
	"Adding an existing item":      "Resolves the ID -1 to an existing equal schema, spec, sort order or view version.",
	"Removing unknown snapshots":   "Ignores them. Java fails if they outnumber the table's snapshots.",
	"Counters never decrease": "Accepts a snapshot without a parent that has an old sequence number, and keeps " +
		"last-sequence-number. Sets next-row-id and last-partition-id to cover all IDs in use.",
	"From date to timestamp":       "Accepts a change between these types for a column with a time transform.",
	"Unknown view representations": "Keeps them in a commit. Java reads them, but cannot write them.",
	"Commits without a change":     "Writes no file, so it neither checks properties nor removes old view versions.",
	"Unknown members": "Keeps them. Two schemas, specs, sort orders or view versions that differ in such a member get " +
		"different IDs.",
	"A missing main": "Adds the ref if a registered file has only current-snapshot-id.",
	"Missing IDs in version 1": "Registers a file without current-schema-id, default-spec-id or default-sort-order-id, and adds " +
		"them to each response. The next commit stores them.",
}

// deliberate lists the intended differences from Java. The rejections appear under the same names
// in package metadata's documentation, and the rest in harmless. Each pattern matches a description
// of the input's corruption, a colon, and the error. Producing metadata that Java cannot read is
// never deliberate.
var deliberate = []struct {
	name, kind string
	pattern    *regexp.Regexp
}{
	{"Null and omitted members", onlyJavaRejects, regexp.MustCompile(`^[\w-]+=null: .*Cannot parse|literal from null|Literal.*null|because "value" is null`)},
	{"IDs that the catalog assigns", onlyJavaRejects, regexp.MustCompile(`^(schema|spec|order|field|version)-id=.*Cannot parse to an integer`)},
	{"Whole numbers as defaults", onlyJavaRejects, regexp.MustCompile(`default as a (float|double) value: -?\d+( |$)`)},
	{"Adding an existing item", onlyJavaRejects, regexp.MustCompile(`Cannot set last (added|version id)`)},
	{"Removing unknown snapshots", onlyJavaRejects, regexp.MustCompile(`arraySize cannot be negative`)},
	{"Counters never decrease", onlyJavaRejects, regexp.MustCompile(`sequence number \d+ greater than last sequence number`)},
	{"Counters never decrease", otherResult, regexp.MustCompile(`: (last-sequence-number|next-row-id|last-partition-id)\n`)},
	{"From date to timestamp", onlyJavaRejects, regexp.MustCompile(`Invalid source type (timestamp\w*|date) for transform: (year|month|day|hour)`)},
	{"Unknown view representations", onlyJavaRejects, regexp.MustCompile(`unsupported view representation`)},
	{"Commits without a change", noChange, regexp.MustCompile(`NumberFormatException|: (versions|version-log)\n`)},
	{"Unknown members", otherResult, regexp.MustCompile(`differs in an unknown member\n`)},
	{"A missing main", otherResult, regexp.MustCompile(`: refs without main\n`)},

	{"Format version 4", onlyWeReject, regexp.MustCompile(`format version: v4`)},
	{"Format version 4", notRegistered, regexp.MustCompile(`unsupported format-version 4`)},
	{"Expiry of a referenced snapshot", onlyWeReject, regexp.MustCompile(`Cannot remove snapshot .* refers to it`)},
	{"An outdated append", onlyWeReject, regexp.MustCompile(`is based on an earlier state`)},
	{"A new UUID", onlyWeReject, regexp.MustCompile(`Cannot reassign uuid|Invalid uuid`)},
	{"A dropped column's ID", onlyWeReject, regexp.MustCompile(`of a dropped column|and then dropped`)},
	{"Another writer's ID", onlyWeReject, regexp.MustCompile(`was added by another commit`)},
	{"A new master key", onlyWeReject, regexp.MustCompile(`Cannot add, change or remove encryption.key-id`)},
	{"A reserved property", onlyWeReject, regexp.MustCompile(`Cannot set the reserved property`)},
	{"Against the spec", onlyWeReject, regexp.MustCompile(`Cannot set main to a tag|Encryption keys are not supported|no representations|` +
		`Invalid location: empty|too many rows|Invalid sequence number|reserved to mean no snapshot|version-id must be positive|Cannot assign an ID|` +
		`format version: v(0|-)|name: must not be empty|without assert-create|to unknown (spec|schema)`)},
	{"Unreadable for iceberg-go", onlyWeReject, regexp.MustCompile(`only Java can read it|has an empty name|has id -|too large for a double|` +
		`redundant partition field|duplicate field ID|spec-id must be 0 or|either source-id or source-ids|must not be negative|` +
		`transform must not be empty|expected lower case|must be spelled|empty operation|Invalid view metadata: `)},
	{"Wrong JSON types", onlyWeReject, wrongType},
	{"Wrong JSON types", notRegistered, wrongType},
	{"Unusable files", notRegistered, regexp.MustCompile(`location: must not be empty|to unknown (spec|sort order)|` +
		`unsupported format-version (0|-)|is before 1970|ref main: snapshot -\d+ does not exist`)},
}

var wrongType = regexp.MustCompile(`^[^:]*=.*expected (a string|an array)`)

// deliberateDifference returns the name of a deliberate difference, or "" if it is a bug.
func deliberateDifference(kind, message string) string {
	for _, difference := range deliberate {
		if difference.kind == kind && difference.pattern.MatchString(message) {
			return difference.name
		}
	}
	return ""
}

func TestDifferencesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../metadata/metadata.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, difference := range deliberate {
		isRefusal := difference.kind == onlyWeReject || difference.kind == notRegistered
		if isRefusal && !bytes.Contains(page, []byte("//   - "+difference.name+": ")) {
			t.Errorf("the documentation lacks %q", difference.name)
		}
		if !isRefusal && harmless[difference.name] == "" {
			t.Errorf("harmless lacks %q", difference.name)
		}
	}
}
