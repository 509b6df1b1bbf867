package catalog

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

var loadCases = []definition{
	newCase("loadTable/snapshots-all", must, "", "all snapshots are the default", func(r *caseRun) {
		o := r.newTableWithSnapshots(2)
		want := snapshotIDs(o.metadata) // of the last commit
		r.expectNames("the list of snapshots by default", snapshotIDs(r.load(o)), want...)
		r.expectNames("the list with snapshots=all", snapshotIDs(o.update(r.succeed(o.snapshotsRequest("all")))), want...)
	}),
	newCase("loadTable/snapshots-refs", must, "", "snapshots=refs returns the snapshots of branches and tags", func(r *caseRun) {
		o := r.newTableWithSnapshots(3)
		r.send(o.commitRequest("", setRef("v1", "tag", 1))) // tags are optional
		refs := rest.AsObject(r.load(o)["refs"])
		file := o.file
		metadata := o.update(r.succeed(o.snapshotsRequest("refs")))
		r.expectContent("the metadata", metadata, isAtSnapshot(3))
		if o.file != file {
			r.notef(should, "metadata-location is %q, but %q without the parameter", o.file, file)
		}
		if refs["v1"] != nil {
			r.expectContent("the metadata", metadata, `{"snapshots":[{"snapshot-id":1}]}`)
		}
		if slices.Contains(snapshotIDs(metadata), "2") {
			r.notef(quality, "the response also has a snapshot without a branch or tag")
		}
	}),
	newCase("loadTable/etag-current", quality, "response 304", "the current ETag gets 304", func(r *caseRun) {
		q := rest.Get(r.newObject(rest.Tables).path())
		if got := r.send(r.conditional(q, q)); got.Status != http.StatusNotModified {
			r.end(runner.Failf("with the current ETag, loadTable gets %d; want 304", got.Status).WantStatus(http.StatusNotModified))
		}
	}),
	newCase("loadTable/etag-from-commit", quality, "response 304", "the ETag of a creation or a commit gets 304", func(r *caseRun) {
		o := r.newName(rest.Tables)
		for _, q := range []rest.Request{o.createRequest(""), o.commitRequest("", setProperty)} {
			if got := r.send(r.conditional(rest.Get(o.path()), q)); got.Status != http.StatusNotModified {
				r.end(runner.Failf("with the ETag from %s, loadTable gets %d; want 304", q.Operation().ID, got.Status).WantStatus(http.StatusNotModified))
			}
		}
	}),
	newCase("loadTable/etag-after-commit", must, "response 304", "an ETag from before a commit gets the new metadata", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		q := r.conditional(rest.Get(o.path()), rest.Get(o.path()))
		r.prepare(o.commitRequest("", setProperty))
		r.expectContent("the metadata", o.update(r.succeed(q)), hasProperty)
	}),
	newCase("loadTable/etag-after-drop", must, "parameter etag", "the ETag of a dropped table does not match a new table", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		q := r.conditional(rest.Get(o.path()), rest.Get(o.path()))
		r.prepare(o.dropRequest())
		want := r.create(o).identity()
		r.expectContent("the metadata", o.update(r.succeed(q)), want)
	}),
	newCase("loadTable/etag-of-refs", should, "parameter etag", "the ETag for snapshots=refs does not match all snapshots", func(r *caseRun) {
		o := r.newTableWithSnapshots(2)
		q := r.conditional(o.snapshotsRequest("all"), o.snapshotsRequest("refs"))
		if all := snapshotIDs(o.metadata); len(all) == len(snapshotIDs(o.update(r.prepare(o.snapshotsRequest("refs"))))) {
			r.skipf("the server returns the same snapshots for refs and all")
		}
		r.succeed(q)
	}),
}

func (o *object) snapshotsRequest(mode string) rest.Request {
	return withQuery(rest.Get(o.path()), "snapshots="+mode)
}

func snapshotIDs(metadata members) []string {
	return rest.Map(rest.AsList(metadata["snapshots"]), func(snapshot any) string { return encode(rest.AsObject(snapshot)["snapshot-id"]) })
}

// conditional sends the request source, and returns q with the ETag of the response in If-None-Match.
func (r *caseRun) conditional(q, source rest.Request) rest.Request {
	if q.IfNoneMatch = r.prepare(source).Header.Get("ETag"); q.IfNoneMatch == "" {
		r.skipf("the server sends no ETag")
	}
	return q
}
