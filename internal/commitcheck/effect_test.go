package commitcheck_test

import "testing"

func TestRefUpdateIsInEffect(t *testing.T) {
	// Snapshots 10 to 60 were appended in order, and 10, 30 and 50 have expired.
	metadata := with(`"snapshot-log":[{"snapshot-id":40},{"snapshot-id":60}],"refs":{
		"main":{"type":"branch","snapshot-id":60},
		"aging":{"type":"branch","snapshot-id":60,"max-ref-age-ms":5},
		"old":{"type":"branch","snapshot-id":20},
		"v1":{"type":"tag","snapshot-id":60}}`,
		table(6, snapshot(20, 10, 2), snapshot(40, 30, 4), snapshot(60, 50, 6)))
	setRef := func(name, kind, fields string) string {
		return `{"action":"set-snapshot-ref","ref-name":"` + name + `","type":"` + kind + `",` + fields + `}`
	}
	add := addSnapshot(40, 30, 4) + ","
	for name, c := range map[string]struct {
		updates string
		want    bool
	}{
		"main is listed only in refs":   {updates: setRef("main", "branch", `"snapshot-id":60`), want: true},
		"later snapshots have expired":  {updates: add + setRef("main", "branch", `"snapshot-id":40`), want: true},
		"an append omits the retention": {updates: add + setRef("aging", "branch", `"snapshot-id":40`), want: true},
		"the retention wasn't changed":  {updates: add + setRef("aging", "branch", `"snapshot-id":40,"max-ref-age-ms":6`)},
		"the retention wasn't removed":  {updates: setRef("aging", "branch", `"snapshot-id":60`)},
		"rolled back past the parent":   {updates: add + setRef("old", "branch", `"snapshot-id":40`)},
		"a tag has the branch's name":   {updates: setRef("v1", "branch", `"snapshot-id":60`)},
		"the tag moved to a descendant": {updates: add + setRef("v1", "tag", `"snapshot-id":40`)},
		"a new branch has no snapshot":  {updates: setRef("new", "branch", `"snapshot-id":null`)},
	} {
		if got, err := parse(t, c.updates).IsInEffect([]byte(metadata)); err != nil || got != c.want {
			t.Errorf("%s: IsInEffect = %t, %v, want %t", name, got, err, c.want)
		}
	}
}

func TestIsInEffectOnEmptyTable(t *testing.T) {
	const (
		addSchema   = `{"action":"add-schema","schema":{"fields":[{"id":7,"name":"n"}]}}`
		setLocation = `{"action":"set-location","location":"s3://requested"}`
		removeMain  = `{"action":"remove-snapshot-ref","ref-name":"main"}`
		setVersion  = `{"action":"set-current-view-version","view-version-id":-1}`
	)
	addOtherSchema := replace(addSchema, `"n"`, `"other"`)
	metadata := with(`"location":"s3://t","current-snapshot-id":-1,"properties":{"a":"1"},
		"schemas":[{"schema-id":0,"fields":[{"id":1,"name":"n"}]}]`, table(0))
	for name, c := range map[string]struct {
		commit string
		want   bool
	}{
		"the catalog chose the location":   {commit: commitOf(assertCreate, assignUUID, setLocation), want: true},
		"the catalog chose the field IDs":  {commit: commitOf(assertCreate, assignUUID, addSchema), want: true},
		"main was removed":                 {commit: commitOf("", removeMain), want: true},
		"a second schema is missing":       {commit: commitOf(assertCreate, assignUUID, addSchema, addOtherSchema)},
		"another client created the table": {commit: commitOf(assertCreate, addOtherSchema)},
		"a schema change repeats the UUID": {commit: commitOf("", assignUUID, addOtherSchema)},
		"the commit is for another table":  {commit: commitOf(replace(assertUUID, "AB", "CD"), setProperty)},
		"an update has no action":          {commit: commitOf("", `{}`)},
		"an update is for a view":          {commit: commitOf("", setVersion)},
	} {
		commit := parseRequest(t, c.commit).Changes[0].Commit
		if got, err := commit.IsInEffect([]byte(metadata)); err != nil || got != c.want {
			t.Errorf("%s: IsInEffect = %t, %v, want %t", name, got, err, c.want)
		}
	}
}

func TestIsInEffectOnView(t *testing.T) {
	const view = `{"format-version":1,"view-uuid":"ab","properties":{"a":"1"}}`
	commit := parseRequest(t, commitOf(`{"type":"assert-view-uuid","uuid":"AB"}`, setProperty)).Changes[0].Commit
	if got, err := commit.IsInEffect([]byte(view)); err != nil || !got {
		t.Errorf("IsInEffect = %t, %v, want true", got, err)
	}
}
