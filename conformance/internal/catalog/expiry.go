package catalog

import "github.com/onceberg/onceberg/conformance/internal/rest"

// expiryCases cover a writer that holds a table while maintenance expires snapshots. The spec
// allows "state unknown" for its conflict, but PyIceberg doesn't reload after a 500, so it keeps
// failing.
var expiryCases = []definition{
	newCase("updateTable/conflict-after-expiry", quality, "response 409", "a stale append returns 409 after snapshots have expired", func(r *caseRun) {
		const outdatedID = 99
		o := r.newTableWithSnapshots(1)
		requirements := join(uuidRequirement(rest.Tables).met, assertMain(1))
		outdated := o.commitRequest(requirements, join(addSnapshot(outdatedID, 1, 2), setMain(outdatedID)))
		for id := int64(2); id <= 4; id++ {
			o.update(r.prepare(o.appendRequest(id)))
		}
		// One at a time, so that the case does not depend on support for a list of IDs.
		for _, id := range []string{"1", "2", "3"} {
			o.update(r.tryFeature("snapshot expiration", o.commitRequest("", `{"action":"remove-snapshots","snapshot-ids":[`+id+`]}`)))
		}

		conflict := commitFailed
		conflict.typeLevel = quality
		r.expectRejected(outdated, conflict, o)
	}),
}
