package catalog

import "github.com/onceberg/onceberg/conformance/internal/rest"

// reuseCases reuse the name of an earlier table or view, or use names that a server might confuse.
func reuseCases(k rest.Kind) []definition {
	name, noun := kindName(k), string(k)
	return []definition{
		newCase("rename"+name+"/reuse-name", must, "", "a renamed "+noun+" is unaffected by creating and dropping a new "+noun+" under its old name", func(r *caseRun) {
			o := r.newObject(k)
			renamed, identity := o.sibling(k, "two"), o.identity()
			r.prepare(o.renameRequest(renamed))
			o.update(r.tryFeature("reusing the old name of a renamed "+noun, o.createRequest("")))
			r.expectStored(renamed, identity)
			r.expectStored(o, o.identity())
			r.purge(o)
			r.expectStored(renamed, identity)
		}),
		newCase("rename"+name+"/onto-dropped", should, "", "the name of a dropped "+noun+" can be the destination of a rename", func(r *caseRun) {
			o := r.newObject(k)
			dropped := r.create(o.sibling(k, "two"))
			r.prepare(dropped.dropRequest())
			r.rename("", o, dropped)
		}),
		newCase("drop"+name+"/similar-names", must, "", "a drop keeps other "+noun+"s with similar names", func(r *caseRun) {
			o := r.create(r.newName(k).sibling(k, "a_b"))
			others := []*object{r.create(o.sibling(k, "a_b2")), r.create(o.sibling(k, "axb"))}
			r.purge(o)
			for _, other := range others {
				r.expectStored(other, other.identity())
			}
		}),
		newCase("create"+name+"/letter-case", should, "", "names that differ only in case are either two "+noun+"s or a conflict", func(r *caseRun) {
			lower := r.newObject(k)
			upper := lower.sibling(k, "One")
			got := r.send(upper.createRequest(""))
			if r.expectStored(lower, lower.identity()); got.OK() {
				upper.update(got)
				r.expectStored(upper, upper.identity())
				r.succeed(upper.dropRequest())
				r.expectStored(lower, lower.identity())
			} else if !got.Refused() {
				r.noteFailure(got, "the server may reject the name, but only with a 4xx")
			}
		}),
		newCase("list"+name+"s/nested", must, "", "a nested namespace's list has full identifiers, and is separate from its parent's", func(r *caseRun) {
			outer := r.newObject(k)
			inner := &object{kind: k, namespace: r.newChild(outer.namespace, "child"), name: "two"}
			r.tryFeature(noun+"s in nested namespaces", inner.createRequest(""))
			r.expectContent("in the list", bodyOf(r.succeed(inner.listRequest())), `{"identifiers":[`+encode(inner.identifier())+`]}`)
			r.expectNames("the parent's list", r.listAll(outer.listRequest()), outer.fullName())
		}),
	}
}

// purge drops an object, along with its files if the server allows it.
func (r *caseRun) purge(o *object) {
	if o.kind == rest.Views || !r.send(withQuery(o.dropRequest(), rest.Purge)).OK() {
		r.prepare(o.dropRequest())
	}
}

// neighborCases test how an object interacts with its namespace and with nearby objects.
var neighborCases = []definition{
	// The spec doesn't forbid a shared directory, but orphan file removal would then delete the
	// other table's data.
	newCase("renameTable/own-location", quality, "", "a new table does not share the directory of a renamed table", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		renamed := o.sibling(rest.Tables, "two")
		r.prepare(o.renameRequest(renamed))
		o.update(r.tryFeature("reusing the old name of a renamed table", o.createRequest("")))
		if location := show(r.load(renamed)["location"]); encode(renamed.metadata["location"]) == encode(o.metadata["location"]) {
			r.lostf("both tables had location %s, so removing orphan files from one would delete the other's files", location)
		}
	}),
	newCase("dropNamespace/with-staged", quality, "", "a staged table does not keep its namespace from being dropped", func(r *caseRun) {
		o := r.stage(r.newName(rest.Tables))
		r.succeed(rest.DeleteRequest(rest.NamespacePath(o.namespace)))
		if r.send(o.stagedCommit("")).OK() {
			r.expectStored(o, hasColumns)
			r.succeed(rest.Get(rest.NamespacePath(o.namespace)))
		}
	}),
	newCase("dropNamespace/nested-table", must, "", "a drop does not remove the tables of a nested namespace", func(r *caseRun) {
		parent := r.newNamespace()
		o := &object{kind: rest.Tables, namespace: r.newChild(parent, "child"), name: "one"}
		o.update(r.tryFeature("tables in nested namespaces", o.createRequest("")))
		r.send(rest.DeleteRequest(rest.NamespacePath(parent)))
		r.expectStored(o, o.identity())
	}),
	newCase("dropNamespace/forgets-properties", should, "", "a re-created namespace does not inherit the dropped one's properties", func(r *caseRun) {
		name := r.newNamespaceWithProperties()
		r.prepare(rest.DeleteRequest(rest.NamespacePath(name)))
		r.prepare(rest.CreateNamespaceRequest(name, nil))
		r.expectProperties(name, `{"conform.old":null}`)
	}),
}
