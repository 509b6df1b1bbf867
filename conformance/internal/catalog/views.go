package catalog

import (
	"fmt"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

const (
	sparkSQL       = `{"type":"sql","sql":"select 2","dialect":"spark"}`
	trinoSQL       = `{"type":"sql","sql":"select 'ü'\nfrom t","dialect":"trino"}`
	useLastVersion = `{"action":"set-current-view-version","view-version-id":-1}`
	hasNewVersion  = `{"current-version":{"representations":[` + sparkSQL + `]}}`
)

func viewVersion(id, schemaID int, representations ...string) string {
	return fmt.Sprintf(`{"version-id":%d,"timestamp-ms":${now},"schema-id":%d,"summary":{"engine-name":"conform"},`+
		`"default-catalog":"lake","default-namespace":["sales"],"representations":[%s]}`, id, schemaID, join(representations...))
}

// addVersion returns the update that adds a version with the last added schema.
func addVersion(id int, representations ...string) string {
	return `{"action":"add-view-version","view-version":` + viewVersion(id, -1, representations...) + `}`
}

// replaceVersion returns the updates that add a schema and a version, and make the version current.
func replaceVersion(schemaID int, representations ...string) string {
	return join(addSchema(columns, newColumn),
		`{"action":"add-view-version","view-version":`+viewVersion(2, schemaID, representations...)+`}`, useLastVersion)
}

var createViewCases = []definition{
	newCase("createView/dialects", must, "schema ViewVersion", "a view keeps the SQL of two dialects, and its defaults", func(r *caseRun) {
		o := r.newName(rest.Views)
		r.expectApplied(o, r.tryFeature("several dialects", o.createRequest(o.expand(`"view-version":`+viewVersion(1, 0, sparkSQL, trinoSQL)))),
			`{"current-version":{"default-catalog":"lake","default-namespace":["sales"],"representations":[`+join(sparkSQL, trinoSQL)+`]}}`)
	}),
	newCase("createView/schema-id", must, "schema CreateViewRequest", "the server reassigns the view version's schema ID", func(r *caseRun) {
		o := r.newName(rest.Views)
		r.expectApplied(o, r.succeed(o.createRequest(o.expand(`"view-version":`+viewVersion(1, 7, sparkSQL)))), hasColumns)
	}),
	newCase("createView/no-properties", quality, "schema CreateViewRequest", "properties can be omitted, as the Java client does", func(r *caseRun) {
		r.succeed(r.newName(rest.Views).createRequest(`"properties":null`))
	}),
}

var viewUpdates = []commitCase{
	{
		covers: "add-view-version", title: "version ID -1 makes the new view version current", source: "schema AddViewVersionUpdate",
		updates: replaceVersion(-1, sparkSQL), want: hasNewVersion,
	},
	{
		covers: "add-schema", title: "schema ID -1 gives a view version the last added schema", source: "schema ViewVersion",
		updates: replaceVersion(-1, sparkSQL), want: columnsPattern(newColumn),
	},
	{
		covers: "set-current-view-version", title: "an earlier view version can be selected by ID", source: "schema SetCurrentViewVersionUpdate",
		before: replaceVersion(-1, sparkSQL), updates: `{"action":"set-current-view-version","view-version-id":${first:current-version-id}}`,
		want: `{"current-version":{"representations":[{"sql":"select 1"}]}}`,
		gone: `{"current-version":{"representations":[{"sql":"select 2"}]},"versions":[{"representations":[{"sql":"select 1"}]}]}`,
	},
	{
		id: "invalid-version-id", title: "a missing version cannot become current, and nothing changes", source: viewSpec + "View Metadata",
		updates: join(setProperty, `{"action":"set-current-view-version","view-version-id":99}`),
	},
	{id: "invalid-schema-id", title: "a version with a missing schema is rejected", source: viewSpec + "Versions", updates: replaceVersion(99, sparkSQL)},
	{
		id: "invalid-dialects", title: "two SQL representations with the same dialect are rejected", source: viewSpec + "SQL representation",
		updates: replaceVersion(-1, sparkSQL, `{"type":"sql","sql":"select 3","dialect":"spark"}`),
	},
}
