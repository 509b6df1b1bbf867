package sequence

import (
	"fmt"
	"slices"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// addVersion returns a commit that adds a view version. It also adds a schema if schemaID is
// lastAdded.
func addVersion(v *entry, s step, id, schemaID int) *commit {
	schema, sql := v.Metadata.schema(schemaID), fmt.Sprint("select ", s.id)
	version, c := rest.ViewVersion(id, "sales", sql), &commit{}
	if version["schema-id"] = schemaID; schemaID == lastAdded {
		schema = structOf(1, fmt.Sprint(addedPrefix, s.id))
		c.updates = []jsonObject{{"action": "add-schema", "schema": schema.asSchema(nextID(v.Metadata.Schemas)), "last-column-id": 1}}
	}
	c.updates = append(c.updates, jsonObject{"action": "add-view-version", "view-version": version})
	c.apply = func(f facts) {
		f.setColumns(schema)
		f["sql"] = sql
	}
	return c
}

func makeCurrent(c *commit) *commit {
	c.updates = append(c.updates, jsonObject{"action": "set-current-view-version", "view-version-id": lastAdded})
	return c
}

func replaceView(v *entry, s step) *commit {
	return makeCurrent(addVersion(v, s, nextID(v.Metadata.Versions), lastAdded))
}

// replaceWithUsedID commits like a client that missed the latest version. The server must assign a
// different ID.
func replaceWithUsedID(v *entry, s step) *commit {
	return makeCurrent(addVersion(v, s, v.Metadata.VersionID, lastAdded))
}

// replaceWithHighID leaves a gap in the IDs. The server may keep the ID, or assign another one.
func replaceWithHighID(v *entry, s step) *commit {
	return makeCurrent(addVersion(v, s, nextID(v.Metadata.Versions)+s.id, lastAdded))
}

// replaceQuery replaces the view's SQL but keeps its schema.
func replaceQuery(v *entry, s step) *commit {
	i := slices.IndexFunc(v.Metadata.Versions, func(version viewVersion) bool { return version.ID == v.Metadata.VersionID })
	if i < 0 {
		return nil
	}
	return makeCurrent(addVersion(v, s, nextID(v.Metadata.Versions), v.Metadata.Versions[i].SchemaID))
}

// addUnusedVersion adds a version that does not become current.
func addUnusedVersion(v *entry, s step) *commit {
	c := addVersion(v, s, nextID(v.Metadata.Versions), lastAdded)
	c.apply = func(facts) {}
	return c
}

func useEarlierVersion(v *entry, s step) *commit {
	return withOther(s, v.Metadata.Versions, v.Metadata.VersionID, func(version viewVersion) *commit {
		return &commit{updates: []jsonObject{{"action": "set-current-view-version", "view-version-id": version.ID}}, apply: func(f facts) {
			f.setColumns(v.Metadata.schema(version.SchemaID))
			f["sql"] = version.sql()
		}}
	})
}
