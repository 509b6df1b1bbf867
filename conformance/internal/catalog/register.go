package catalog

import (
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// registration is an attempt to register the metadata file of source under the name of target.
type registration struct {
	source, target *object
	response       rest.Response
	// afterDrop is the response to registering a dropped object's file.
	afterDrop rest.Response
}

// register registers a metadata file that the server wrote. Some servers reject the file of a live
// object and others delete the file of a dropped one, so it tries both.
func (r *caseRun) register(k rest.Kind) registration {
	g := registration{source: r.newObject(k)}
	g.target = g.source.sibling(k, "registered")
	r.prepare(g.source.dropRequest())
	g.afterDrop = r.send(g.target.registerRequest(g.source.file))
	if g.response = g.afterDrop; !g.response.OK() {
		g.source = r.create(g.source.sibling(k, "kept"))
		g.response = r.send(g.target.registerRequest(g.source.file))
	}
	r.skipUnsupported(g.target.registerRequest(g.source.file), g.response)
	if k == rest.Views && g.response.Refused() { // dropView may delete the file
		r.skipf("the server rejected the metadata files of both a dropped view and an existing one")
	}
	return g
}

// prepareRegistration is like register, but makes the case inconclusive if the registration fails.
func (r *caseRun) prepareRegistration(k rest.Kind) registration {
	g := r.register(k)
	if !g.response.OK() {
		r.end(runner.PrerequisiteFailed("register"+kindName(k), g.afterDrop))
	}
	return g
}

// newRegistrable returns an object whose metadata file the server would register.
func (r *caseRun) newRegistrable(k rest.Kind) *object {
	g := r.prepareRegistration(k)
	if g.afterDrop.OK() {
		r.prepare(g.target.dropRequest())
	}
	return g.source
}

func registerCases(k rest.Kind) []definition {
	operation, noun, other := "register"+kindName(k), string(k), string(otherKind(k))
	rejectsExisting := func(existing rest.Kind) func(*caseRun) {
		return func(r *caseRun) {
			source := r.newRegistrable(k)
			o := r.create(source.sibling(existing, "two"))
			r.expectRejected(o.sibling(k, o.name).registerRequest(source.file), alreadyExists, o)
		}
	}
	return []definition{
		newCase(operation+"/register", must, "", "a registered "+noun+" has the metadata from its file", func(r *caseRun) {
			g := r.register(k)
			r.expectSuccess(g.target.registerRequest(g.source.file), g.response)
			r.expectApplied(g.target, g.response, g.source.identity())
			r.expectStored(g.target, hasColumns)
		}),
		newCase(operation+"/commit-afterwards", must, "", "a registered "+noun+" accepts commits", func(r *caseRun) {
			o := r.prepareRegistration(k).target
			r.expectApplied(o, r.succeed(o.commitRequest("", setProperty)), hasProperty)
		}),
		newCase(operation+"/exists", must, "response 409", "reusing the name of an existing "+noun+" returns 409", rejectsExisting(k)),
		newCase(operation+"/exists-as-"+other, must, "response 409", "reusing the name of an existing "+other+" returns 409", rejectsExisting(otherKind(k))),
		newCase(operation+"/missing-namespace", must, "response 404", "a missing namespace returns 404", func(r *caseRun) {
			r.expectRejected(r.inMissingNamespace(k).registerRequest(r.newRegistrable(k).file), noNamespace)
		}),
		newCase(operation+"/invalid-file", should, "", "a missing metadata file is rejected", func(r *caseRun) {
			g := r.prepareRegistration(k)
			o := g.source.sibling(k, "two")
			r.expectInvalidRejected(o.registerRequest(g.source.file+".missing.metadata.json"), o)
		}),
	}
}

// fileCases test the operations that keep, replace or delete the metadata files of a table.
var fileCases = []definition{
	newCase("registerTable/overwrite", must, "schema RegisterTableRequest", "overwrite either replaces the metadata or is rejected", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		q := o.registerRequest(o.file)
		rest.AsObject(q.Body)["overwrite"] = true
		r.prepare(o.commitRequest("", setProperty))
		r.expectApplied(o, r.tryFeature("overwrite", q), `{"properties":{"conform.old":"1","conform.new":null}}`)
	}),
	newCase("dropTable/keeps-files", should, "", "a drop without purge keeps the metadata file", func(r *caseRun) {
		if g := r.prepareRegistration(rest.Tables); !g.afterDrop.OK() {
			r.lostf("a table's metadata file could be registered while the table existed, but not after a drop with purgeRequested=false: %v", g.afterDrop)
		}
	}),
	newCase("dropTable/purge", must, "", "a drop with purge either removes the table or is rejected", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		r.tryFeature("purges", withQuery(o.dropRequest(), rest.Purge))
		r.expectAbsent(o.path(), "after it was dropped")
	}),
	// OpenAPI allows only true and false.
	newCase("dropTable/capital-false", quality, "", "purgeRequested=False is accepted, as PyIceberg sends it", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		r.succeed(withQuery(o.dropRequest(), "purgeRequested=False"))
		r.expectAbsent(o.path(), "after it was dropped")
	}),
	newCase("unregisterTable/unregister", must, "", "the response reflects the last commit, and later commits fail", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		r.prepare(o.commitRequest("", setProperty))
		r.expectContent("in the response's metadata", o.update(r.succeed(rest.Post(o.path()+"/unregister", nil))), hasProperty)
		r.expectAbsent(o.path(), "after unregisterTable")
		if r.send(o.commitRequest("", setProperty)).OK() {
			r.failf("a commit succeeded after unregisterTable")
		}
	}),
	newCase("unregisterTable/keeps-files", must, "", "an unregistered table can be registered again", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		want := o.identity()
		o.update(r.prepare(rest.Post(o.path()+"/unregister", nil)))
		r.expectApplied(o, r.succeed(o.registerRequest(o.file)), want)
	}),
}
