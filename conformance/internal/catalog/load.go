package catalog

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

var loadCases = []definition{
	newCase("loadTable/snapshots-all", must, "", "all snapshots are returned by default", func(r *caseRun) {
		o := r.newTableWithSnapshots(2)
		want := snapshotIDs(o.metadata) // from the last commit
		r.expectNames("the default snapshot list", snapshotIDs(r.load(o)), want...)
		r.expectNames("the snapshot list with snapshots=all", snapshotIDs(o.update(r.succeed(o.snapshotsRequest("all")))), want...)
	}),
	newCase("loadTable/snapshots-refs", must, "", "snapshots=refs returns the snapshots of branches and tags", func(r *caseRun) {
		o := r.newTableWithSnapshots(3)
		r.send(o.commitRequest("", setRef("v1", "tag", 1))) // tags are optional
		refs := rest.AsObject(r.load(o)["refs"])
		file := o.file
		metadata := o.update(r.succeed(o.snapshotsRequest("refs")))
		r.expectContent("in the metadata", metadata, isAtSnapshot(3))
		if o.file != file {
			r.notef(should, "metadata-location was %q with snapshots=refs, but %q without it", o.file, file)
		}
		if refs["v1"] != nil {
			r.expectContent("in the metadata", metadata, `{"snapshots":[{"snapshot-id":1}]}`)
		}
		if slices.Contains(snapshotIDs(metadata), "2") {
			r.notef(quality, "the response included a snapshot that no branch or tag references")
		}
	}),
	newCase("loadTable/etag-current", quality, "response 304", "a load with the current ETag returns 304", func(r *caseRun) {
		q := rest.Get(r.newObject(rest.Tables).path())
		if got := r.send(r.conditional(q, q)); got.Status != http.StatusNotModified {
			r.end(runner.Failf("with the current ETag, loadTable returned %d; expected 304", got.Status).WantStatus(http.StatusNotModified))
		}
	}),
	newCase("loadTable/etag-from-commit", quality, "response 304", "a load with the ETag from a create or a commit returns 304", func(r *caseRun) {
		o := r.newName(rest.Tables)
		for _, q := range []rest.Request{o.createRequest(""), o.commitRequest("", setProperty)} {
			if got := r.send(r.conditional(rest.Get(o.path()), q)); got.Status != http.StatusNotModified {
				r.end(runner.Failf("with the ETag from %s, loadTable returned %d; expected 304", q.Operation().ID, got.Status).WantStatus(http.StatusNotModified))
			}
		}
	}),
	newCase("loadTable/etag-after-commit", must, "response 304", "a load with an ETag from before a commit returns the new metadata", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		q := r.conditional(rest.Get(o.path()), rest.Get(o.path()))
		o.update(r.prepare(o.commitRequest("", setProperty)))
		r.requireSetup(o, hasProperty)
		r.expectContent("in the metadata", o.update(r.succeed(q)), hasProperty)
	}),
	newCase("loadTable/etag-after-drop", must, "parameter etag", "the ETag of a dropped table does not match a new table", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		q := r.conditional(rest.Get(o.path()), rest.Get(o.path()))
		r.prepare(o.dropRequest())
		want := r.create(o).identity()
		r.expectContent("in the metadata", o.update(r.succeed(q)), want)
	}),
	newCase("loadTable/etag-of-refs", should, "parameter etag", "the ETag for snapshots=refs does not match a load with snapshots=all", func(r *caseRun) {
		o := r.newTableWithSnapshots(2)
		q := r.conditional(o.snapshotsRequest("all"), o.snapshotsRequest("refs"))
		if all := snapshotIDs(o.metadata); len(all) == len(snapshotIDs(o.update(r.prepare(o.snapshotsRequest("refs"))))) {
			r.skipf("the server returned the same snapshots for snapshots=refs and snapshots=all")
		}
		r.succeed(q)
	}),
}

func (o *object) snapshotsRequest(mode string) rest.Request {
	return withQuery(rest.Get(o.path()), "snapshots="+mode)
}

func snapshotIDs(metadata jsonObject) []string {
	return rest.Map(rest.AsList(metadata["snapshots"]), func(snapshot any) string { return encode(rest.AsObject(snapshot)["snapshot-id"]) })
}

// conditional sends source, and returns q with If-None-Match set to the response's ETag.
func (r *caseRun) conditional(q, source rest.Request) rest.Request {
	if q.IfNoneMatch = r.prepare(source).Header.Get("ETag"); q.IfNoneMatch == "" {
		r.skipf("the server sent no ETag")
	}
	return q
}
