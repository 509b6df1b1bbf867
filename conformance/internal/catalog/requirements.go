package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// requirement holds the JSON of a commit requirement in a form that is met and a form that is not.
type requirement struct{ met, unmet string }

func uuidRequirement(k rest.Kind) requirement {
	return requirement{assertUUID(k, "${"+string(k)+"-uuid}"), assertUUID(k, otherUUID)}
}

// idRequirement is a requirement on an ID field of the metadata. The updates in change give that
// field a new value.
type idRequirement struct{ name, schema, field, change string }

var idRequirements = []idRequirement{
	{"last-assigned-field-id", "AssertLastAssignedFieldId", "last-column-id", evolveSchema},
	{"current-schema-id", "AssertCurrentSchemaId", "current-schema-id", evolveSchema},
	{"last-assigned-partition-id", "AssertLastAssignedPartitionId", "last-partition-id", evolveSpec},
	{"default-spec-id", "AssertDefaultSpecId", "default-spec-id", evolveSpec},
	{"default-sort-order-id", "AssertDefaultSortOrderId", "default-sort-order-id", evolveOrder},
}

// forms returns the met and unmet forms for a table that r.change has been applied to.
func (r idRequirement) forms() requirement {
	const format = `{"type":"assert-%s",%[1]q:${%s}}`
	return requirement{fmt.Sprintf(format, r.name, r.field), fmt.Sprintf(format, r.name, "first:"+r.field)}
}

// requirementCases returns a met and an unmet case for each requirement type, except for
// assert-create, which stagedCases covers.
func requirementCases() []definition {
	var tables []commitCase
	for _, r := range idRequirements {
		forms := r.forms()
		tables = append(tables, metAndUnmet(commitCase{covers: "assert-" + r.name, source: "schema " + r.schema, before: r.change}, forms.met, forms.unmet)...)
	}
	return slices.Concat(
		defineCommits(rest.Tables, commonRequirements(rest.Tables), tables, refRequirements()),
		defineCommits(rest.Views, commonRequirements(rest.Views)))
}

// metAndUnmet returns two variants of a case, with a requirement that is met and one that is not.
func metAndUnmet(c commitCase, met, unmet string) []commitCase {
	id, subject := cmp.Or(c.id, c.covers), cmp.Or(c.title, c.covers)
	c.updates = setProperty
	a, b := c, c
	a.id, a.title, a.requirements, a.want = id+"-met", subject+" is met, so the commit is applied", met, hasProperty
	b.id, b.title, b.requirements, b.rejection = id+"-unmet", subject+" is not met, so the commit returns 409 and changes nothing", unmet, &commitFailed
	return []commitCase{a, b}
}

func assertUUID(k rest.Kind, id string) string {
	return fmt.Sprintf(`{"type":"assert-%s-uuid","uuid":%q}`, k, id)
}

func commonRequirements(k rest.Kind) []commitCase {
	c := commitCase{covers: "assert-" + string(k) + "-uuid", source: "schema Assert" + kindName(k) + "UUID"}
	forms := uuidRequirement(k)
	return metAndUnmet(c, forms.met, forms.unmet)
}

func refRequirements() []commitCase {
	const name, source = "assert-ref-snapshot-id", "schema AssertRefSnapshotId"
	return slices.Concat(
		metAndUnmet(commitCase{covers: name, source: source, snapshots: 2}, assertMain(2), assertMain(1)),
		[]commitCase{
			{
				id: "assert-ref-null-met", title: "asserting a null snapshot ID succeeds if the branch does not exist", covers: name, source: source,
				requirements: assertMain(0), updates: setProperty, want: hasProperty,
			},
			{
				id: "assert-ref-null-unmet", title: "asserting a null snapshot ID returns 409 if the branch exists", covers: name, source: source, snapshots: 1,
				requirements: assertMain(0), updates: join(addSnapshot(2, 0, 2), setMain(2)), rejection: &commitFailed,
			},
			{
				id: "assert-ref-missing-unmet", title: "asserting a snapshot ID returns 409 if the branch does not exist", covers: name, source: source,
				requirements: assertMain(1), updates: setProperty, rejection: &commitFailed,
			},
			{
				id: "second-requirement-unmet", title: "a commit returns 409 if only its first requirement is met", source: "response 409",
				requirements: join(assertUUID(rest.Tables, "${table-uuid}"), unmetRequirement), updates: setProperty, rejection: &commitFailed,
			},
		})
}

const (
	unmetRequirement   = `{"type":"assert-current-schema-id","current-schema-id":99}`
	unknownRequirement = `{"type":"assert-conform-unknown"}`
	unknownUpdate      = `{"action":"conform-unknown"}`
	invalidUpdate      = `{"action":"set-current-schema","schema-id":99}`
)
