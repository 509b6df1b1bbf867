package tables_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
)

func addSpec(fields string) string {
	return `{"action":"add-spec","spec":{"spec-id":55,"fields":[` + fields + `]}}`
}

const (
	specIsLast = `{"action":"set-default-spec","spec-id":-1}`
	byDay      = `{"name":"ts_day","transform":"day","source-id":2,"field-id":1000}`
	byBucket   = `{"name":"id_bucket","transform":"bucket[4]","source-id":1,"field-id":1001}`
)

func TestAddSpec(t *testing.T) {
	t.Parallel()
	created := apply(t, create(t, 2), join(addSpec(byDay), specIsLast))
	expect(t, created, "1", "default-spec-id")
	expect(t, created, "1000", "last-partition-id")
	expect(t, created, `{"fields":[{"field-id":1000,"name":"ts_day","source-id":2,"transform":"day"}],"spec-id":1}`, "partition-specs", 1)

	// A spec with equal fields gets the same ID, even if the fields have other IDs.
	checkUnchanged(t, created, join(addSpec(`{"transform":"day","name":"ts_day","source-id":2,"field-id":1007}`), specIsLast))
	back := apply(t, created, join(addSpec(""), specIsLast))
	expect(t, back, "0", "default-spec-id")
	expect(t, back, "1000", "last-partition-id")
}

func TestSpecFieldIDs(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(addSpec(byDay+","+byBucket), specIsLast))
	created := apply(t, base, addSpec(`{"name":"bucket_again","transform":"bucket[4]","source-id":1},
		{"name":"year","transform":"year","source-id":2}`))
	expect(t, created, `[{"field-id":1001,"name":"bucket_again","source-id":1,"transform":"bucket[4]"},`+
		`{"field-id":1002,"name":"year","source-id":2,"transform":"year"}]`, "partition-specs", 2, "fields")
	expect(t, created, "1002", "last-partition-id")
}

// Field IDs are unique even if last-partition-id is too low.
func TestSpecFieldIDsWithLowCounter(t *testing.T) {
	t.Parallel()
	base := register(t, strings.Replace(newest, `"last-partition-id": 1000`, `"last-partition-id": 999`, 1))
	created := apply(t, base, addSpec(`{"name":"t","transform":"truncate[4]","source-id":1}`))
	expect(t, created, "1001", "partition-specs", 1, "fields", 0, "field-id")
	expect(t, created, "1001", "last-partition-id")
}

func TestSpecWithUnknownFields(t *testing.T) {
	t.Parallel()
	base := create(t, 3)
	created := apply(t, base, addSpec(`{"name":"z","transform":"zorder","source-id":1,"field-id":1000,"curve":"hilbert"}`))
	expect(t, created, `{"curve":"hilbert","field-id":1000,"name":"z","source-id":1,"transform":"zorder"}`, "partition-specs", 1, "fields", 0)
	created = apply(t, created, addSpec(`{"name":"z","transform":"zorder","source-id":1,"field-id":1000,"curve":"peano"}`))
	expect(t, created, `"peano"`, "partition-specs", 2, "fields", 0, "curve")
}

func TestVersion1Specs(t *testing.T) {
	t.Parallel()
	base := create(t, 1)
	checkRejected(t, base, addSpec(byBucket), fault.Invalid, "Spec does not use sequential IDs that are required in v1")
	created := apply(t, base, join(addSpec(byDay+","+byBucket), specIsLast))
	if metadatatest.Member(t, created.Metadata, "partition-spec") != metadatatest.Member(t, created.Metadata, "partition-specs", 1, "fields") {
		t.Error("partition-spec does not have the fields of the default spec")
	}
	// last-partition-id does not decrease.
	shorter := apply(t, created, join(addSpec(byDay), specIsLast))
	expect(t, shorter, "1001", "last-partition-id")
	// A removed field has the transform void, and its column may be removed too.
	dropped := apply(t, created, join(addSpec(`{"name":"ts_day","transform":"void","source-id":2,"field-id":1000},`+byBucket), specIsLast,
		addSchema(`{"type":"struct","fields":[{"id":1,"name":"id","type":"long","required":true}]}`), currentIsLast))
	expect(t, dropped, "2", "default-spec-id")
}

func TestInvalidSpecs(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(addSchema(`{"type":"struct","fields":[
		{"id":1,"name":"id","type":"long","required":true},{"id":2,"name":"ts","type":"timestamp","required":false},
		{"id":3,"name":"l","required":true,"type":{"type":"list","element-id":4,"element":"int","element-required":true}},
		{"id":6,"name":"s","required":true,"type":{"type":"struct","fields":[{"id":7,"name":"x","type":"int","required":true}]}}]}`), currentIsLast))
	for fields, c := range map[string]struct {
		kind fault.Kind
		text string
	}{
		`{"name":"p","transform":"identity","source-id":9,"field-id":1000}`:   {fault.Invalid, "Cannot find source column for partition field: 1000: p: identity(9)"},
		`{"name":"p","transform":"identity","source-id":3,"field-id":1000}`:   {fault.Invalid, "Cannot partition by non-primitive source field"},
		`{"name":"p","transform":"identity","source-id":4,"field-id":1000}`:   {fault.Invalid, "Invalid partition field parent"},
		`{"name":"p","transform":"hour","source-id":1,"field-id":1000}`:       {fault.Invalid, "Invalid source type long for transform: hour"},
		`{"name":"id","transform":"bucket[2]","source-id":2,"field-id":1000}`: {fault.IllegalArgument, "Cannot create identity partition sourced from different field in schema: id"},
		`{"name":"","transform":"identity","source-id":1,"field-id":1000}`:    {fault.Invalid, "is empty"},
		byDay + `,` + byDay: {fault.Invalid, "duplicate partition name"},
		`{"name":"p","transform":"bucket[0]","source-id":1,"field-id":1000}`: {fault.Invalid, "Invalid partition spec"},
		`{"name":"p","source-id":1,"field-id":1000}`:                         {fault.Invalid, "missing field transform"},
		`{"name":"p","transform":"identity","field-id":1000}`:                {fault.Invalid, "source-id"},
		`{"name":"p","transform":"identity","source-id":1,"field-id":"x"}`:   {fault.Invalid, "field field-id"},
	} {
		checkRejected(t, base, addSpec(fields), c.kind, c.text)
	}
	// A column in a struct is allowed.
	apply(t, base, addSpec(`{"name":"p","transform":"identity","source-id":7,"field-id":1000}`))
	checkRejected(t, base, specIsLast, fault.Invalid, "Cannot set last added spec: no spec has been added")
	checkRejected(t, base, `{"action":"set-default-spec","spec-id":3}`, fault.IllegalArgument, "unknown spec: 3")
}

func TestRemovePartitionSpecs(t *testing.T) {
	t.Parallel()
	base := apply(t, create(t, 2), join(addSpec(byDay), specIsLast))
	checkRejected(t, base, `{"action":"remove-partition-specs","spec-ids":[1]}`, fault.IllegalArgument, "Cannot remove the default partition spec")
	created := apply(t, base, `{"action":"remove-partition-specs","spec-ids":[0]}`)
	expect(t, created, "1", "partition-specs", 0, "spec-id")
	checkUnchanged(t, created, `{"action":"remove-partition-specs","spec-ids":[0,7]}`)
}

const (
	byID = `{"transform":"identity","source-id":1,"direction":"asc","null-order":"nulls-first"}`
	byTS = `{"transform":"day","source-id":2,"direction":"desc","null-order":"nulls-last","collation":"x"}`
)

func addOrder(fields string) string {
	return `{"action":"add-sort-order","sort-order":{"order-id":8,"fields":[` + fields + `]}}`
}

const orderIsLast = `{"action":"set-default-sort-order","sort-order-id":-1}`

func TestSortOrders(t *testing.T) {
	t.Parallel()
	base := create(t, 2)
	created := apply(t, base, join(addOrder(byID), orderIsLast, addOrder(byTS)))
	expect(t, created, "1", "default-sort-order-id")
	expect(t, created, `{"fields":[{"collation":"x","direction":"desc","null-order":"nulls-last","source-id":2,"transform":"day"}],"order-id":2}`, "sort-orders", 2)
	checkUnchanged(t, created, join(addOrder(byID), orderIsLast))
	back := apply(t, created, join(`{"action":"add-sort-order","sort-order":{"fields":[]}}`, orderIsLast))
	expect(t, back, "0", "default-sort-order-id")
	expect(t, back, "", "sort-orders", 3)

	checkRejected(t, base, orderIsLast, fault.Invalid, "Cannot set last added sort order: no sort order has been added")
	checkRejected(t, base, `{"action":"set-default-sort-order","sort-order-id":5}`, fault.IllegalArgument, "unknown sort order: 5")
	checkRejected(t, base, addOrder(`{"transform":"identity","source-id":9,"direction":"asc","null-order":"nulls-first"}`), fault.Invalid,
		"sort field with source id 9 not found in schema")
	checkRejected(t, base, addOrder(`{"transform":"day","source-id":1,"direction":"asc","null-order":"nulls-first"}`), fault.Invalid,
		"invalid source type long for transform day")
	checkRejected(t, base, addOrder(`{"transform":"day","source-id":1,"direction":"up","null-order":"nulls-first"}`), fault.Invalid, "Invalid sort order")
	checkRejected(t, base, addOrder(""), fault.Invalid, "Invalid sort order")
}
