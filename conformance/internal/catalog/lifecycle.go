package catalog

import (
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
)

// objectCases returns the cases that are the same for tables and views.
func objectCases(k rest.Kind) []definition {
	name, noun, other := kindName(k), string(k), string(otherKind(k))
	return []definition{
		newCase("create"+name+"/create", must, "", "a new "+noun+" has its schema, its properties and a metadata file", func(r *caseRun) {
			o := r.newName(k)
			r.expectApplied(o, r.succeed(o.createRequest("")),
				`{"properties":{"conform.old":"1"},"current-schema":{"fields":[{"name":"id","type":"long","required":true},{"name":"text"}]}}`)
			if o.file == "" {
				r.notef(should, "the loaded %s had no metadata-location", k)
			}
		}),
		newCase("create"+name+"/exists", must, "response 409", "reusing the name of an existing "+noun+" returns 409", func(r *caseRun) {
			o := r.newObject(k)
			r.expectRejected(o.createRequest(`"properties":{"conform.new":"1"}`), alreadyExists, o)
		}),
		newCase("create"+name+"/exists-as-"+other, must, "response 409", "reusing the name of an existing "+other+" returns 409", func(r *caseRun) {
			o := r.newObject(otherKind(k))
			r.expectRejected(o.sibling(k, o.name).createRequest(""), alreadyExists, o)
		}),
		newCase("create"+name+"/no-schema", should, "response 400", "a request without a schema returns 400", func(r *caseRun) {
			o := r.newName(k)
			r.expectRejected(o.createRequest(`"schema":null`), badRequest, o)
		}),
		newCase("load"+name+"/load", must, "", noun+"s with the same name in two namespaces are separate", func(r *caseRun) {
			for _, o := range []*object{r.newObject(k), r.newObject(k)} {
				r.expectStored(o, o.identity())
			}
		}),
		newCase("load"+name+"/is-"+other, must, "response 404", "passing the name of a "+other+" returns 404", func(r *caseRun) {
			o := r.newObject(otherKind(k))
			r.expectRejected(rest.Get(o.sibling(k, o.name).path()), notFound(name))
		}),
		newCase(noun+"Exists/exists", must, "response 204", "HEAD finds an existing "+noun, func(r *caseRun) {
			r.succeed(head(r.newObject(k).path()))
		}),
		newCase("list"+name+"s/list", must, "", "the list contains only the "+noun+"s in the namespace", func(r *caseRun) {
			o := r.newObject(k)
			r.newObject(k)
			if r.Client.Advertises(generated.FindOperation("create" + kindName(otherKind(k)))) {
				r.create(o.sibling(otherKind(k), "other"))
			}
			r.expectNames("the list", r.listAll(o.listRequest()), o.fullName())
		}),
		newCase("list"+name+"s/empty", must, "", "an empty namespace returns an empty list", func(r *caseRun) {
			r.expectNames("the list", r.listAll(r.newName(k).listRequest()))
		}),
		newCase("drop"+name+"/drop", must, "", "a dropped "+noun+" is gone, and no others are", func(r *caseRun) {
			o := r.newObject(k)
			kept := r.create(o.sibling(k, o.name+"2"))
			r.succeed(rest.DeleteRequest(o.path()))
			r.expectAbsent(o.path(), "after it was dropped")
			r.expectStored(kept, kept.identity())
		}),
		newCase("drop"+name+"/create-again", should, "", "a new "+noun+" that reuses a dropped one's name gets a new UUID", func(r *caseRun) {
			o := r.newObject(k)
			dropped := o.identity()
			r.prepare(o.dropRequest())
			r.succeed(o.createRequest(""))
			if r.load(o); o.identity() == dropped {
				r.failf("the new %s had the dropped one's UUID: %s", k, dropped)
			}
		}),
		newCase("drop"+name+"/is-"+other, must, "response 404", "passing the name of a "+other+" returns 404", func(r *caseRun) {
			o := r.newObject(otherKind(k))
			r.expectRejected(o.sibling(k, o.name).dropRequest(), notFound(name), o)
		}),
		newCase("dropNamespace/has-"+noun, must, "response 409", "dropping a namespace that contains a "+noun+" returns 409", func(r *caseRun) {
			o := r.newObject(k)
			r.expectRejected(rest.DeleteRequest(rest.NamespacePath(o.namespace)), notEmpty, o)
		}),
	}
}

func renameCases(k rest.Kind) []definition {
	operation, noun, other := "rename"+kindName(k), string(k), string(otherKind(k))
	const moves = "renames across namespaces"
	rejectsExisting := func(existing rest.Kind) func(*caseRun) {
		return func(r *caseRun) {
			o := r.newObject(k)
			to := r.create(o.sibling(existing, "two"))
			r.expectRejected(o.renameRequest(to), alreadyExists, o, to)
		}
	}
	return []definition{
		newCase(operation+"/rename", must, "", "the "+noun+" exists only under the new name, and keeps its UUID", func(r *caseRun) {
			o := r.newObject(k)
			r.rename("", o, o.sibling(k, "two"))
		}),
		newCase(operation+"/move", must, "", "a rename across namespaces either works or is rejected", func(r *caseRun) {
			r.rename(moves, r.newObject(k), r.newName(k))
		}),
		newCase(operation+"/commit-afterwards", must, "", "a renamed "+noun+" accepts commits", func(r *caseRun) {
			o := r.newObject(k)
			to := o.sibling(k, "two")
			r.prepare(o.renameRequest(to))
			r.expectApplied(to, r.succeed(to.commitRequest("", setProperty)), hasProperty)
		}),
		newCase(operation+"/exists", must, "response 409", "reusing the name of an existing "+noun+" returns 409", rejectsExisting(k)),
		newCase(operation+"/exists-as-"+other, must, "response 409", "reusing the name of an existing "+other+" returns 409", rejectsExisting(otherKind(k))),
		newCase(operation+"/missing-namespace", must, "response 404", "a missing destination namespace returns 404", func(r *caseRun) {
			o := r.newName(k)
			r.tryFeature(moves, r.newObject(k).renameRequest(o))
			r.expectRejected(o.renameRequest(r.inMissingNamespace(k)), notFound("Namespace"), o)
		}),
	}
}

// rename renames an object and checks the old and new names. See tryFeature for the meaning of
// feature.
func (r *caseRun) rename(feature string, from, to *object) {
	r.tryFeature(feature, from.renameRequest(to))
	r.expectStored(to, from.identity())
	r.expectAbsent(from.path(), "after it was renamed")
}
