//go:build interop

package gocatalog_test

import (
	"errors"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"
	"github.com/apache/iceberg-go/view"
)

func newView(t *testing.T, c *rest.Catalog, ident table.Identifier) *view.View {
	t.Helper()
	v, err := c.CreateView(t.Context(), ident, version(t, 1, ident, "select 1 id"), people,
		// The metadata of a dropped view stays, so that it can be registered again.
		catalog.WithViewProperties(iceberg.Properties{"owner": "Ada", "gc.enabled": "false"}))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func version(t *testing.T, id int64, ident table.Identifier, sql string) *view.Version {
	t.Helper()
	v, err := view.NewVersion(id, 0, view.Representations{view.NewRepresentation(sql, "spark")}, ident[:1])
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func wantSQL(t *testing.T, v *view.View, want string) {
	t.Helper()
	if got := v.CurrentVersion().Representations[0].Sql; got != want {
		t.Errorf("the view has the SQL %q, want %q", got, want)
	}
}

func TestViews(t *testing.T) {
	t.Parallel()
	c := connect(t)
	ns := newNamespace(t, c)
	created := newView(t, c, identifier(ns, "v"))
	loaded, err := c.LoadView(t.Context(), identifier(ns, "v"))
	if err != nil {
		t.Fatal(err)
	}
	wantSQL(t, loaded, "select 1 id")
	if loaded.Properties()["owner"] != "Ada" || loaded.MetadataLocation() != created.MetadataLocation() {
		t.Errorf("got properties %v and location %s, want owner Ada and the created location", loaded.Properties(), loaded.MetadataLocation())
	}
	replaced := replaceView(t, c, loaded)
	wantSQL(t, replaced, "select 2 id")
	if len(replaced.Versions()) != 2 {
		t.Errorf("the view has %d versions, want 2", len(replaced.Versions()))
	}
	renamed, err := c.RenameView(t.Context(), identifier(ns, "v"), identifier(ns, "w"))
	if err != nil {
		t.Fatal(err)
	}
	if renamed.MetadataLocation() != replaced.MetadataLocation() {
		t.Errorf("the renamed view has location %s, want it unchanged", renamed.MetadataLocation())
	}
	if err := c.DropView(t.Context(), identifier(ns, "w")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.LoadView(t.Context(), identifier(ns, "w")); !errors.Is(err, catalog.ErrNoSuchView) {
		t.Errorf("LoadView after the drop = %v, want ErrNoSuchView", err)
	}
	again, err := c.RegisterView(t.Context(), identifier(ns, "again"), replaced.MetadataLocation())
	if err != nil {
		t.Fatal(err)
	}
	wantSQL(t, again, "select 2 id")
}

func replaceView(t *testing.T, c *rest.Catalog, v *view.View) *view.View {
	t.Helper()
	replaced, err := c.UpdateView(t.Context(), v.Identifier(),
		[]view.Requirement{view.AssertViewUUID(v.Metadata().ViewUUID())},
		[]view.Update{
			view.NewAddViewVersionUpdate(version(t, 2, v.Identifier(), "select 2 id")),
			view.NewSetCurrentVersionUpdate(-1),
		})
	if err != nil {
		t.Fatal(err)
	}
	return replaced
}

// TestViewAndTableNameConflicts checks that a view and a table cannot have the same name.
func TestViewAndTableNameConflicts(t *testing.T) {
	t.Parallel()
	c := connect(t)
	ns := newNamespace(t, c)
	newView(t, c, identifier(ns, "v"))
	newTable(t, c, identifier(ns, "t"))
	if _, err := c.CreateTable(t.Context(), identifier(ns, "v"), people); !errors.Is(err, catalog.ErrTableAlreadyExists) {
		t.Errorf("CreateTable with a view's name = %v, want ErrTableAlreadyExists", err)
	}
	if _, err := c.CreateView(t.Context(), identifier(ns, "t"), version(t, 1, identifier(ns, "t"), "select 1"), people); !errors.Is(err, catalog.ErrViewAlreadyExists) {
		t.Errorf("CreateView with a table's name = %v, want ErrViewAlreadyExists", err)
	}
	if exists, err := c.CheckViewExists(t.Context(), identifier(ns, "t")); err != nil || exists {
		t.Errorf("CheckViewExists for a table = %v, %v, want false", exists, err)
	}
	if exists, err := c.CheckTableExists(t.Context(), identifier(ns, "v")); err != nil || exists {
		t.Errorf("CheckTableExists for a view = %v, %v, want false", exists, err)
	}
}
