package keys

import (
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// mutation is a request that changes the catalog.
type mutation struct {
	request rest.Request
	// state reads the objects that the request changes. Nil if the effect is not visible.
	state func() catalogState
	// subject is the object that events change before the retry.
	subject subject
}

// preparedRequest is a mutation that the server can execute, with variants for the cases.
type preparedRequest struct {
	mutation
	// undo sends requests that revert the mutation, so that it could take effect again. If the
	// mutation was rejected or changed nothing, undo removes the reason instead. Nil if the effect
	// is not visible.
	undo func()
	// addsFiles is true if a client would delete its data files when the request is rejected.
	addsFiles bool
	// otherBody returns a request for the same operation with a different body or query, and
	// otherResource one with a different path. Each is nil if there is no such request.
	otherBody, otherResource func() mutation
	// rejected returns a request that fails until fix is called. Optional.
	rejected func() (m mutation, fix func())
}

// preparations maps each operationId to a function that creates the objects it needs and returns
// its request. fetchScanTasks is omitted, because only a plan with many data files has tasks.
var preparations = map[string]func(*caseRun) *preparedRequest{
	"createNamespace":  prepareCreateNamespace,
	"dropNamespace":    prepareDropNamespace,
	"updateProperties": prepareUpdateProperties,
	"createTable": func(r *caseRun) *preparedRequest {
		return r.prepareNewObject(rest.Tables, r.CreateNamespace(nil), rest.Tables.CreateRequest)
	},
	"registerTable":     func(r *caseRun) *preparedRequest { return r.prepareRegister(rest.Tables) },
	"updateTable":       prepareUpdateTable,
	"dropTable":         func(r *caseRun) *preparedRequest { return r.prepareDrop(rest.Tables) },
	"unregisterTable":   prepareUnregisterTable,
	"renameTable":       func(r *caseRun) *preparedRequest { return r.prepareRename(rest.Tables) },
	"commitTransaction": prepareCommitTransaction,
	"createView": func(r *caseRun) *preparedRequest {
		return r.prepareNewObject(rest.Views, r.CreateNamespace(nil), rest.Views.CreateRequest)
	},
	"replaceView":    prepareReplaceView,
	"dropView":       func(r *caseRun) *preparedRequest { return r.prepareDrop(rest.Views) },
	"renameView":     func(r *caseRun) *preparedRequest { return r.prepareRename(rest.Views) },
	"registerView":   func(r *caseRun) *preparedRequest { return r.prepareRegister(rest.Views) },
	"planTableScan":  preparePlanTableScan,
	"cancelPlanning": prepareCancelPlanning,
}

// newSender returns a function that sends the requests in order with SendOrSetError.
func (r *caseRun) newSender(requests ...rest.Request) func() {
	return func() {
		for _, q := range requests {
			r.SendOrSetError(q)
		}
	}
}

func prepareCreateNamespace(r *caseRun) *preparedRequest {
	name, other := r.NewNamespaceName(), r.NewNamespaceName()
	create := func(name string) mutation {
		return r.onNamespace(rest.CreateNamespaceRequest(name, map[string]string{"conform.step": "1"}), name)
	}
	return &preparedRequest{
		mutation:  create(name),
		undo:      r.newSender(rest.DeleteRequest(rest.NamespacePath(name))),
		otherBody: func() mutation { return create(other) },
		rejected: func() (mutation, func()) {
			r.SendOrSetError(rest.CreateNamespaceRequest(other, nil))
			return create(other), r.newSender(rest.DeleteRequest(rest.NamespacePath(other)))
		},
	}
}

func prepareDropNamespace(r *caseRun) *preparedRequest {
	name := r.CreateNamespace(nil)
	drop := func(name string) mutation {
		return r.onNamespace(rest.DeleteRequest(rest.NamespacePath(name)), name)
	}
	return &preparedRequest{
		mutation:      drop(name),
		undo:          r.newSender(rest.CreateNamespaceRequest(name, nil)),
		otherResource: func() mutation { return drop(r.CreateNamespace(nil)) },
		rejected: func() (mutation, func()) {
			missing := r.NewNamespaceName()
			return drop(missing), r.newSender(rest.CreateNamespaceRequest(missing, nil))
		},
	}
}

// prepareUpdateProperties prepares a request that removes a property. If the server executes the
// request twice, the second response reports the property as missing.
func prepareUpdateProperties(r *caseRun) *preparedRequest {
	before := map[string]string{"conform.step": "0", "conform.removed": "not yet"}
	update := func(name, step string) mutation {
		body := map[string]any{"removals": []string{"conform.removed"}, "updates": map[string]string{"conform.step": step}}
		return r.onNamespace(rest.Post(rest.NamespacePath(name)+"/properties", body), name)
	}
	name := r.CreateNamespace(before)
	return &preparedRequest{
		mutation:      update(name, "1"),
		undo:          r.newSender(rest.Post(rest.NamespacePath(name)+"/properties", map[string]any{"updates": before})),
		otherBody:     func() mutation { return update(name, "2") },
		otherResource: func() mutation { return update(r.CreateNamespace(before), "1") },
		rejected: func() (mutation, func()) {
			missing := r.NewNamespaceName()
			return update(missing, "1"), r.newSender(rest.CreateNamespaceRequest(missing, before))
		},
	}
}

// object is a table or a view.
type object struct {
	kind                            rest.Kind
	namespace, name, uuid, location string
}

func (o object) path() string { return o.kind.Path(o.namespace) + "/" + o.name }

func (o object) identifier() map[string]any {
	return map[string]any{"namespace": rest.SplitNamespace(o.namespace), "name": o.name}
}

func (r *caseRun) createObject(k rest.Kind, namespace, name string) object {
	got := r.SendOrSetError(k.CreateRequest(namespace, name))
	o := object{k, namespace, name, got.Field("metadata", string(k)+"-uuid"), got.Field("metadata-location")}
	if r.Err == nil && (o.uuid == "" || o.location == "") {
		r.Err = fmt.Errorf("the response to creating a %s lacks its UUID or metadata-location: %v", k, got)
	}
	return o
}

// prepareNewObject prepares a request that creates or registers a table or view.
func (r *caseRun) prepareNewObject(k rest.Kind, namespace string, create func(namespace, name string) rest.Request) *preparedRequest {
	newObject := func(namespace, name string) mutation {
		return r.onObject(create(namespace, name), object{kind: k, namespace: namespace, name: name})
	}
	return &preparedRequest{
		mutation:      newObject(namespace, "new"),
		undo:          r.newSender(k.DropRequest(namespace, "new")),
		otherBody:     func() mutation { return newObject(namespace, "other") },
		otherResource: func() mutation { return newObject(r.CreateNamespace(nil), "new") },
		rejected: func() (mutation, func()) {
			r.SendOrSetError(k.CreateRequest(namespace, "existing"))
			return newObject(namespace, "existing"), r.newSender(k.DropRequest(namespace, "existing"))
		},
	}
}

// prepareRegister prepares a request that registers the metadata file of an existing table or view
// under another name. It drops the table first. It keeps the view, because many catalogs delete
// the metadata file of a dropped view.
func (r *caseRun) prepareRegister(k rest.Kind) *preparedRequest {
	source := r.createObject(k, r.CreateNamespace(nil), "source")
	if k == rest.Tables {
		r.SendOrSetError(k.DropRequest(source.namespace, source.name))
	}
	return r.prepareNewObject(k, source.namespace, func(namespace, name string) rest.Request {
		return rest.RegisterRequest(k, namespace, name, source.location)
	})
}

// prepareRemoval prepares a request that removes o from the catalog. The restore request undoes it.
func (r *caseRun) prepareRemoval(o object, remove func(object) rest.Request, restore rest.Request) *preparedRequest {
	removal := func(name string) mutation {
		target := object{kind: o.kind, namespace: o.namespace, name: name}
		return r.onObject(remove(target), target)
	}
	return &preparedRequest{
		mutation: removal(o.name),
		undo:     r.newSender(restore),
		otherResource: func() mutation {
			r.SendOrSetError(o.kind.CreateRequest(o.namespace, "other"))
			return removal("other")
		},
		rejected: func() (mutation, func()) {
			return removal("missing"), r.newSender(o.kind.CreateRequest(o.namespace, "missing"))
		},
	}
}

func (r *caseRun) prepareDrop(k rest.Kind) *preparedRequest {
	o := r.createObject(k, r.CreateNamespace(nil), "dropped")
	p := r.prepareRemoval(o, func(o object) rest.Request { return k.DropRequest(o.namespace, o.name) }, k.CreateRequest(o.namespace, o.name))
	if k == rest.Tables {
		p.otherBody = func() mutation {
			m := p.mutation
			m.request.Query = rest.Purge
			return m
		}
	}
	return p
}

func prepareUnregisterTable(r *caseRun) *preparedRequest {
	o := r.createObject(rest.Tables, r.CreateNamespace(nil), "unregistered")
	unregister := func(o object) rest.Request { return rest.Post(o.path()+"/unregister", nil) }
	return r.prepareRemoval(o, unregister, rest.RegisterRequest(rest.Tables, o.namespace, o.name, o.location))
}

func (r *caseRun) prepareRename(k rest.Kind) *preparedRequest {
	namespace := r.createObject(k, r.CreateNamespace(nil), "old").namespace
	rename := func(from, to string) mutation {
		return r.newRename(object{kind: k, namespace: namespace, name: from}, object{kind: k, namespace: namespace, name: to})
	}
	return &preparedRequest{
		mutation: rename("old", "new"),
		undo:     r.newSender(rename("new", "old").request),
		otherBody: func() mutation {
			r.SendOrSetError(k.CreateRequest(namespace, "other"))
			return rename("other", "another")
		},
		rejected: func() (mutation, func()) {
			m := rename("missing", "found")
			m.subject = object{kind: k, namespace: namespace, name: "missing"}
			return m, r.newSender(k.CreateRequest(namespace, "missing"))
		},
	}
}

func (r *caseRun) newRename(from, to object) mutation {
	body := map[string]any{"source": from.identifier(), "destination": to.identifier()}
	return mutation{
		rest.Post("/"+string(from.kind)+"s/rename", body),
		func() catalogState {
			return r.stateReader(from)().join(r.stateReader(to)())
		},
		to,
	}
}
