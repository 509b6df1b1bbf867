package catalog

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const assertCreate = `{"type":"assert-create"}`

var stagedCases = []definition{
	newCase("createTable/staged", must, "", "stage-create returns metadata without creating the table", func(r *caseRun) {
		o := r.newName(rest.Tables)
		r.expectContent("in the response's metadata", o.update(r.succeed(o.stageRequest())), hasColumns)
		r.expectFormat(o)
		r.expectAbsent(o.path(), "although it was only staged")
	}),
	// A server may also defer detecting the conflict until the commit.
	newCase("createTable/staged-exists", quality, "response 409", "staging the name of an existing table returns 409", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		r.expectRejected(o.stageRequest(), alreadyExists, o)
	}),
	newCase("updateTable/assert-create-met", must, "schema AssertCreate", "a commit creates a staged table", func(r *caseRun) {
		o := r.stage(r.newName(rest.Tables))
		r.expectApplied(o, r.succeed(o.stagedCommit("")), hasColumns)
	}).covering("assert-create"),
	newCase("updateTable/assert-create-unmet", must, "schema AssertCreate", "a staged table's commit returns 409 if the table exists", func(r *caseRun) {
		o := r.stage(r.newName(rest.Tables))
		r.tryFeature("creating a table with the name of a staged one", o.createRequest(""))
		r.prepare(rest.Get(o.path())) // the requirement is met unless the table was created
		r.expectRejected(o.stagedCommit(""), rejection{http.StatusConflict, slices.Concat(commitFailed.types, alreadyExists.types), should}, o)
	}).covering("assert-create"),
	newCase("updateTable/assign-uuid", must, "schema AssignUUIDUpdate", "a staged table gets the UUID that its commit assigns", func(r *caseRun) {
		o := r.stage(r.newName(rest.Tables))
		r.expectApplied(o, r.prepare(o.stagedCommit("")), o.identity())
	}).covering("assign-uuid"),
	newCase("updateTable/staged-properties", must, "", "one commit creates a staged table and changes its properties", func(r *caseRun) {
		o := r.stage(r.newName(rest.Tables))
		r.expectApplied(o, r.succeed(o.stagedCommit(setProperty)), hasProperty)
	}),
	newCase("updateTable/staged-snapshot", must, "", "one commit creates a staged table and its first snapshot", func(r *caseRun) {
		o := r.stage(r.newTableWithSnapshots(1).sibling(rest.Tables, "two"))
		r.expectApplied(o, r.succeed(o.stagedCommit(appendSnapshot(1))), isAtSnapshot(1))
	}),
	newCase("updateTable/staged-layout", must, "", "a staged table keeps its partition spec and sort order, and accepts later commits", func(r *caseRun) {
		o := r.newName(rest.Tables)
		staging := o.createRequest(fullTable + `,"stage-create":true`)
		o.update(r.prepare(staging))
		r.expectCreated(o, staging, r.succeed(o.stagedCommitWithLayout()))
		r.commit("", o, appendSnapshot(1))
	}),
}

func (o *object) stageRequest() rest.Request { return o.createRequest(`"stage-create":true`) }

// stage starts the creation of a table, and returns o.
func (r *caseRun) stage(o *object) *object {
	o.update(r.prepare(o.stageRequest()))
	return o
}

// stagedCommit returns the commit that creates a staged table, with any extra updates appended.
func (o *object) stagedCommit(updates string) rest.Request {
	body := o.commitBody(assertCreate, updates)
	body["updates"] = append(rest.CreationUpdates(o.metadata), rest.AsList(body["updates"])...)
	return rest.Post(o.path(), body)
}

// stagedCommitWithLayout is like stagedCommit, but includes the staged table's partition spec and
// sort order.
func (o *object) stagedCommitWithLayout() rest.Request {
	q := o.stagedCommit("")
	for _, update := range rest.AsList(rest.AsObject(q.Body)["updates"]) {
		if part := selectedParts[fmt.Sprint(rest.AsObject(update)["action"])]; o.metadata[part[1]] != nil {
			rest.AsObject(update)[part[0]] = o.metadata[part[1]]
		}
	}
	return q
}
