package catalog

import (
	"bytes"
	"net/http"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// nameCases returns the cases for unusual names. The spec allows any string, but a server may
// reject a name. If it accepts one, the other operations must work with it.
func nameCases() (cases []definition) {
	for _, n := range []struct{ id, feature, name string }{
		{"space", "a space", "a b"},
		{"plus", "a plus sign", "a+b"},
		{"percent", "a percent sign", "a%41b"},
		{"slash", "a slash", "a/b"},
		{"unicode", "non-ASCII letters", "grün雪"},
		{"punctuation", "punctuation", "a-'b'&c=d"},
		{"dot", "a dot", "a.b"},
	} {
		feature, title := "names with "+n.feature, "a name with "+n.feature+" either works or is rejected"
		for _, k := range []rest.Kind{rest.Tables, rest.Views} {
			cases = append(cases, newCase("create"+kindName(k)+"/name-"+n.id, should, "parameter "+string(k), title,
				func(r *caseRun) { r.testObjectName(feature, r.newName(k).sibling(k, n.name)) }))
		}
		if n.id != "dot" { // the suite uses dots to separate namespace levels
			cases = append(cases, newCase("createNamespace/name-"+n.id, should, "parameter namespace", title,
				func(r *caseRun) { r.testNamespaceName(feature, r.NewNamespaceName()+n.name) }))
		}
	}
	return cases
}

// requireAddressable skips the case if the server can't route the request's path, since the run
// would be unable to clean up an object with that name.
func (r *caseRun) requireAddressable(feature string, q rest.Request) {
	observe := r.OnResponse
	r.OnResponse = nil // don't check a router's responses against operation schemas
	got := r.send(q)
	r.OnResponse = observe
	if got.Status != http.StatusNotFound || !bytes.Contains(got.Body, []byte("NoSuch")) {
		r.skipf("the server does not support %s in paths (%d)", feature, got.Status)
	}
}

func (r *caseRun) testObjectName(feature string, o *object) {
	r.requireAddressable(feature, rest.Get(o.path()))
	o.update(r.tryFeature(feature, o.createRequest("")))
	r.expectStored(o, o.identity())
	if r.supports("list" + kindName(o.kind) + "s") {
		r.expectNames("the list", r.listAll(o.listRequest()), o.fullName())
	}
}

func (r *caseRun) testNamespaceName(feature, name string) {
	load := rest.Get(rest.NamespacePath(name))
	if r.requireAddressable(feature, load); r.Err != nil {
		return
	}
	r.tryFeature(feature, rest.CreateNamespaceRequest(r.TrackNamespace(name), nil))
	r.expectNamespace(r.succeed(load), name)
}
