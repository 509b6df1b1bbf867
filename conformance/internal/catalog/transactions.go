package catalog

import (
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

var transactionCases = []definition{
	newCase("commitTransaction/two-tables", must, "", "each table gets its own updates", func(r *caseRun) {
		a, b := r.newTablePair()
		met := assertUUID(rest.Tables, "${table-uuid}")
		r.succeed(transaction(a.commitBody(met, setProperty), b.commitBody(met, setNumbered(1))))
		r.expectStored(a, `{"properties":{"conform.new":"1","conform.1":null}}`)
		r.expectStored(b, `{"properties":{"conform.new":null,"conform.1":"1"}}`)
	}),
	newCase("commitTransaction/two-namespaces", must, "", "a transaction appends to tables in two namespaces", func(r *caseRun) {
		a, b := r.newTableWithSnapshots(1), r.newTableWithSnapshots(0)
		r.succeed(transaction(a.appendRequest(2).Body, b.appendRequest(1).Body))
		r.expectStored(a, isAtSnapshot(2))
		r.expectStored(b, isAtSnapshot(1))
	}),
	newCase("commitTransaction/same-table", must, "", "two changes to the same table are either both applied or rejected", func(r *caseRun) {
		a, b := r.newTransactionTables()
		findChange := r.watch(a, b)
		if got := r.send(transaction(a.commitBody("", setNumbered(1)), b.commitBody("", setProperty), a.commitBody("", setNumbered(2)))); got.OK() {
			r.expectStored(a, `{"properties":{"conform.1":"1","conform.2":"1"}}`)
		} else if got.Refused() {
			r.expectNoChange(got, findChange())
		} else {
			r.noteFailure(got, "the server may reject the transaction, but only with a 4xx")
		}
	}),
	newCase("commitTransaction/refusal-keeps-files", must, "", "a rejected transaction deletes no current metadata file", func(r *caseRun) {
		a, b := r.newTransactionTables()
		r.tryFeature("deleting old metadata files", a.commitRequest("", `{"action":"set-properties","updates":`+
			`{"write.metadata.delete-after-commit.enabled":"true","write.metadata.previous-versions-max":"1"}}`))
		for _, failing := range []jsonObject{b.commitBody(unmetRequirement, setProperty), b.commitBody("", invalidUpdate)} {
			r.send(transaction(a.commitBody("", setProperty), failing))
			r.expectStored(a, a.identity())
		}
	}),
	newCase("commitTransaction/requirement-unmet", must, "response 409", "an unmet requirement returns 409, and no table changes",
		func(r *caseRun) { r.expectTransactionRejected(unmetRequirement, setProperty, commitFailed) }),
	newCase("commitTransaction/unknown-update", must, "", "an unknown update returns 400, and no table changes",
		func(r *caseRun) { r.expectTransactionRejected("", unknownUpdate, badRequest) }),
	newCase("commitTransaction/unknown-requirement", must, "", "an unknown requirement returns 400, and no table changes",
		func(r *caseRun) { r.expectTransactionRejected(unknownRequirement, setProperty, badRequest) }),
	newCase("commitTransaction/invalid-update", should, "", "an invalid update to the last table changes no table", func(r *caseRun) {
		a, b := r.newTransactionTables()
		r.expectInvalidRejected(transaction(a.commitBody("", setProperty), b.commitBody("", invalidUpdate)), a, b)
	}),
	newCase("commitTransaction/missing-table", must, "response 404", "a missing table returns 404, and no table changes", func(r *caseRun) {
		a, _ := r.newTransactionTables()
		r.expectRejected(transaction(a.commitBody("", setProperty), a.sibling(rest.Tables, "unknown").commitBody("", setProperty)), notFound("Table"), a)
	}),
	newCase("commitTransaction/no-identifier", should, "schema CommitTransactionRequest", "a change without an identifier returns 400", func(r *caseRun) {
		a, b := r.newTransactionTables()
		nameless := b.commitBody("", setProperty)
		delete(nameless, "identifier")
		r.expectRejected(transaction(a.commitBody("", setProperty), nameless), badRequest, a, b)
	}),
}

func transaction(changes ...any) rest.Request {
	return rest.Post("/transactions/commit", jsonObject{"table-changes": changes})
}

// setNumbered returns an update that sets the property conform.N.
func setNumbered(n int) string {
	return fmt.Sprintf(`{"action":"set-properties","updates":{"conform.%d":"1"}}`, n)
}

func (r *caseRun) newTablePair() (a, b *object) {
	a = r.newTableWithSnapshots(0)
	return a, r.create(a.sibling(rest.Tables, "two"))
}

// newTransactionTables creates two tables and verifies that a valid transaction on them succeeds.
func (r *caseRun) newTransactionTables() (a, b *object) {
	a, b = r.newTablePair()
	r.prepare(transaction(a.commitBody("", setNumbered(0)), b.commitBody("", setNumbered(0))))
	return a, b
}

// expectTransactionRejected sends transactions that pair a valid change with one that the server
// must reject. Each table gets the bad change once, because a server may process the tables in any
// order.
func (r *caseRun) expectTransactionRejected(requirements, updates string, want rejection) {
	a, b := r.newTransactionTables()
	r.expectRejected(transaction(a.commitBody("", setProperty), b.commitBody(requirements, updates)), want, a, b)
	r.expectRejected(transaction(a.commitBody(requirements, updates), b.commitBody("", setProperty)), want, a, b)
}
