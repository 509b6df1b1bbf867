package main

import (
	"strings"
	"testing"
)

func TestTablesFollowNamespaceLocation(t *testing.T) {
	t.Parallel()
	e, db := newTestApp(t, false)
	dir := t.TempDir()
	closeCatalog, err := mountCatalog(t.Context(), e, e.Group("/api", authenticate(secret)), db, dir)
	if err != nil {
		t.Fatal(err)
	}
	defer closeCatalog()
	for _, step := range []struct{ request, want string }{
		{` {"namespace":["sales"],"properties":{"location":"` + dir + `2"}}`, "must be below"},
		{` {"namespace":["sales"],"properties":{"location":"` + dir + `/own"}}`, `["sales"]`},
		{`/sales/properties {"updates":{"location":"` + dir + `2"}}`, "must be below"},
		{`/sales/tables {"name":"orders","schema":{"type":"struct","fields":[]}}`, `"location":"` + dir + "/own/"},
	} {
		if w := send(e, "POST /api/v1/namespaces"+step.request, tokenOf(t, "ana")); !strings.Contains(w.Body.String(), step.want) {
			t.Errorf("POST /api/v1/namespaces%s returned %s, want a body containing %q", step.request, describe(w), step.want)
		}
	}
}
