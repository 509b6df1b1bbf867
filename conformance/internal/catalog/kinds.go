package catalog

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// This file tests name collisions between namespaces, tables and views. A server may keep both
// objects or reject the second, but it must not return a 500 or damage the first.

// namespaceKind is the kind of an object that represents a nested namespace.
const namespaceKind rest.Kind = "namespace"

// naming is one way for an object to acquire a name, such as a create or a rename.
type naming struct {
	// prefix is the start of the case names.
	prefix, title string
	kind          rest.Kind
	// needs409 is true if the spec requires a 409 when a table and a view collide. The exists-as-*
	// cases test that.
	needs409 bool
	// prepare returns the request that claims target's name and, for a rename, the object being
	// renamed.
	prepare func(r *caseRun, target *object) (q rest.Request, source *object)
}

func namings() []naming {
	all := []naming{
		{prefix: "createNamespace/", title: "a namespace", kind: namespaceKind, prepare: nameNamespace},
		{prefix: stagingPrefix, title: "a staged table", kind: rest.Tables, prepare: nameByStaging},
		{prefix: "updateTable/staged-", title: "a staged table's commit", kind: rest.Tables, prepare: nameByCommit},
		{prefix: "commitTransaction/staged-", title: "a staged table's commit", kind: rest.Tables, prepare: nameByTransaction},
		{prefix: "registerTable/overwrite-", title: "a table registered with overwrite", kind: rest.Tables, prepare: nameByOverwrite},
	}
	for _, k := range []rest.Kind{rest.Tables, rest.Views} {
		name := kindName(k)
		all = append(all,
			naming{prefix: "create" + name + "/", title: "a new " + string(k), kind: k, needs409: true, prepare: nameByCreation},
			naming{prefix: "register" + name + "/", title: "a registered " + string(k), kind: k, needs409: true, prepare: nameByRegistration},
			naming{prefix: "rename" + name + "/", title: "a renamed " + string(k), kind: k, needs409: true, prepare: nameByRename},
			naming{prefix: "rename" + name + "/move-", title: "a moved " + string(k), kind: k, prepare: nameByMove})
	}
	return all
}

// stagingPrefix identifies the only naming that succeeds without creating an object.
const stagingPrefix = "createTable/staged-"

func nameNamespace(r *caseRun, target *object) (rest.Request, *object) {
	return rest.CreateNamespaceRequest(r.TrackNamespace(target.fullName()), nil), nil
}

func nameByCreation(_ *caseRun, target *object) (rest.Request, *object) {
	return target.createRequest(""), nil
}

func nameByStaging(_ *caseRun, target *object) (rest.Request, *object) {
	return target.stageRequest(), nil
}

func nameByCommit(r *caseRun, target *object) (rest.Request, *object) {
	return r.stage(target).stagedCommit(""), nil
}

func nameByTransaction(r *caseRun, target *object) (rest.Request, *object) {
	return transaction(r.stage(target).stagedCommit("").Body), nil
}

func nameByRegistration(r *caseRun, target *object) (rest.Request, *object) {
	source := r.newRegistrable(target.kind)
	// A server may require the file to be in the namespace's directory.
	target.namespace = source.namespace
	return target.registerRequest(source.file), nil
}

func nameByOverwrite(r *caseRun, target *object) (rest.Request, *object) {
	q, _ := nameByRegistration(r, target)
	rest.AsObject(q.Body)["overwrite"] = true
	return q, nil
}

func nameByRename(r *caseRun, target *object) (rest.Request, *object) {
	source := r.create(target.sibling(target.kind, "source"))
	return source.renameRequest(target), source
}

func nameByMove(r *caseRun, target *object) (rest.Request, *object) {
	source := r.newObject(target.kind)
	return source.renameRequest(target), source
}

func sharedNameCases() (cases []definition) {
	for _, n := range namings() {
		for _, held := range []rest.Kind{namespaceKind, rest.Tables, rest.Views} {
			hasOwnCase := n.needs409 && held != namespaceKind
			if held == n.kind || hasOwnCase {
				continue
			}
			title := fmt.Sprintf("%s that has the name of a %s either works or is rejected", n.title, held)
			cases = append(cases, newCase(n.prefix+"named-like-"+string(held), should, "", title, func(r *caseRun) { n.test(r, held) }))
		}
	}
	return cases
}

func (n naming) test(r *caseRun, held rest.Kind) {
	target := r.newName(n.kind)
	q, source := n.prepare(r, target)
	kept := r.occupy(target.sibling(held, target.name))

	got := r.send(q)
	r.expectKept(kept...)
	switch {
	case !got.OK():
		n.checkRejection(r, got, target, source)
	case n.prefix == stagingPrefix:
	case n.kind == namespaceKind:
		r.expectKept(target)
		r.succeed(rest.DeleteRequest(target.path()))
		r.expectKept(kept...)
	default:
		r.expectStored(target, hasColumns)
		r.purge(target)
		r.expectKept(kept...)
	}
}

func (n naming) checkRejection(r *caseRun, got rest.Response, target, source *object) {
	if got.Refused() && source != nil {
		r.expectKept(source)
	}
	// Some servers treat every directory as a namespace, so only check tables and views.
	if got.Refused() && target.kind != namespaceKind {
		r.expectAbsent(target.path(), "although the request to create it was rejected")
	}
	if got.Status == http.StatusConflict || r.Err != nil {
		return
	}
	calls := slices.Clone(r.Calls)
	q, _ := n.prepare(r, r.newName(n.kind))
	control := r.send(q)
	if !control.OK() {
		r.skipf("the request also failed with an unused name (%d)", control.Status)
	}
	r.Calls = calls
	if !got.Refused() {
		r.noteFailure(got, "the server may reject a name that another kind of object uses, but should return 409")
	}
}

// occupy creates o and, if it is a namespace, tries to create a table in it. It returns the objects
// that it created.
func (r *caseRun) occupy(o *object) []*object {
	if o.kind != namespaceKind {
		// A staged table may have reserved the name.
		o.update(r.tryFeature("a "+string(o.kind)+" with this name", o.createRequest("")))
		return []*object{o}
	}
	inner := &object{kind: rest.Tables, namespace: r.newChild(o.namespace, o.name), name: "inner"}
	got := r.send(inner.createRequest(""))
	if !got.OK() {
		return []*object{o}
	}
	inner.update(got)
	return []*object{o, inner}
}

// expectKept fails the case unless the objects still exist and, for tables and views, still have
// the same UUIDs.
func (r *caseRun) expectKept(objects ...*object) {
	for _, o := range objects {
		if o.kind != namespaceKind {
			r.expectStored(o, o.identity())
			continue
		}
		q := rest.Get(o.path())
		got := r.send(q)
		if got.Status == http.StatusNotFound {
			r.lostf("namespace %q could no longer be loaded: %v", o.name, got)
		}
		r.expectSuccess(q, got)
	}
}
