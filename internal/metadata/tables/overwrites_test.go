package tables_test

import (
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

func TestFirstAppendKeepsConcurrentWritersRows(t *testing.T) {
	t.Parallel()
	const (
		replace = `{"action":"set-current-schema","schema-id":0},{"action":"set-default-spec","spec-id":0},` +
			`{"action":"set-default-sort-order","sort-order-id":0}`
		removeMain      = `{"action":"remove-snapshot-ref","ref-name":"main"}`
		seenOtherWriter = `{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":1}`
	)
	for version := 1; version <= 3; version++ {
		add := func(id, parent, sequence int64) string {
			switch version {
			case 1:
				return snapshot(id, parent, 0, start)
			case 2:
				return snapshot(id, parent, sequence, start)
			}
			return snapshotV3(id, parent, sequence, start, 0, 0)
		}
		base := apply(t, create(t, version), join(add(1, 0, 1), setRef("main", 1, ""), setRef("audit", 1, "")))
		late := join(add(2, 0, 1), setRef("main", 2, ""))
		for name, c := range map[string]struct {
			requirements, updates string
			isRefused             bool
		}{
			"no requirement":        {"", late, true},
			"parent -1":             {"", join(add(2, -1, 1), setRef("main", 2, "")), true},
			"other requirement":     {`{"type":"assert-current-schema-id","current-schema-id":0}`, late, true},
			"other branch":          {seenOtherWriter, join(add(2, 0, 1), setRef("audit", 2, "")), true},
			"two appends":           {"", join(add(2, 0, 1), add(3, 2, 2), setRef("main", 3, "")), true},
			"with a schema":         {"", join(`{"action":"set-current-schema","schema-id":0}`, late), true},
			"replacement":           {"", join(removeMain, late), false},
			"replaced while empty":  {"", join(replace, late), false},
			"writer has seen rival": {seenOtherWriter, late, false},
			"new branch":            {"", join(add(2, 0, 1), setRef("new", 2, ""), add(3, 2, 2), setRef("new", 3, "")), false},
			"ordinary append":       {"", join(add(2, 1, 2), setRef("main", 2, "")), false},
		} {
			_, err := tryApply(base, fmt.Sprintf(`{"requirements":[%s],"updates":[%s]}`, c.requirements, c.updates))
			if c.isRefused && !fault.Is(err, fault.CommitFailed) {
				t.Errorf("version %d, %s: got %v, want a conflict", version, name, err)
			}
			if !c.isRefused && err != nil {
				t.Errorf("version %d, %s: %v", version, name, err)
			}
		}
		later := apply(t, base, join(add(2, 1, 2), setRef("main", 2, "")))
		checkRejected(t, later, join(add(3, 1, 2), setRef("main", 3, "")), fault.CommitFailed, "Validation failed, please retry")
		checkUnchanged(t, base, join(add(1, 0, 1), setRef("main", 1, ""))) // the concurrent writer's own retry
	}
}
