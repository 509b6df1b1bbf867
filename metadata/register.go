package metadata

import (
	"encoding/json"
	"fmt"

	engine "github.com/onceberg/onceberg/internal/metadata"
	"github.com/onceberg/onceberg/internal/metadata/tables"
	"github.com/onceberg/onceberg/internal/metadata/views"
)

// Kind is a kind of step in a commit.
type Kind string

// Each kind has the name of its schema in the spec.
const (
	TableRequirement Kind = "TableRequirement"
	TableUpdate      Kind = "TableUpdate"
	ViewRequirement  Kind = "ViewRequirement"
	ViewUpdate       Kind = "ViewUpdate"
)

// Fields holds the top-level fields of a JSON object. A null or nil field counts as absent.
type Fields = map[string]json.RawMessage

// Register implements an update action or a requirement type for all commits in this process. Call
// it from an init function, once for each kind that has the step. Generated handlers accept the step
// only if your spec declares it too.
//
// Register panics if name, in any letter case, is already registered for kind or implemented by this
// package. Remove the call when you upgrade to a release that implements the step, because retry
// detection then relies on its standard meaning.
//
// run receives copies of the step and of the metadata as earlier updates left it, which is
// incomplete in a commit that creates a table. Its error rejects the commit, with 409 for a
// requirement and 400 for an update, and clients see the message. A requirement can change nothing,
// and like the standard ones, it can't accompany assert-create.
//
// An update may set and delete fields of metadata, and the commit gets 400 unless Iceberg's Java
// library can read the result. It may remove schemas, partition specs and sort orders other than the
// current ones, but not add, change or select any. Nor may it change snapshots, refs, view versions,
// logs, the UUID, counters, the format version or the location, because retry detection reads those.
// It may add encryption keys, but not change or remove any, and it may not set a table's reserved
// properties, such as format-version. If it breaks one of these rules or run panics, the commit gets
// 500 and changes nothing, and the log has the cause.
//
// run may be called concurrently and repeatedly, so it must have no other effect. Applying an update
// twice should change nothing, because clients may resend a commit without a key.
func Register(kind Kind, name string, run func(step, metadata Fields) error) {
	register := map[Kind]func(string, engine.Extension) error{
		TableRequirement: tables.Requirements.Register,
		TableUpdate:      tables.Updates.Register,
		ViewRequirement:  views.Requirements.Register,
		ViewUpdate:       views.Updates.Register,
	}[kind]
	if register == nil || name == "" || run == nil {
		panic(fmt.Sprintf("metadata: cannot register %s %q: it needs a known kind, a name and a function", kind, name))
	}
	if err := register(name, run); err != nil {
		panic(fmt.Sprintf("metadata: cannot register %s %q: %v", kind, name, err))
	}
}
