package metadata_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/metadatatest"
	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

func ExampleRegister() {
	metadata.Register(metadata.TableUpdate, "set-owners", func(update, table metadata.Fields) error {
		if update["owners"] == nil {
			return errors.New("missing field owners")
		}
		table["owners"] = update["owners"]
		return nil
	})

	table := must(metadata.CreateTable([]byte(`{"name": "events", `+schema+`}`), "s3://lake/events"))
	commit := must(metadata.ParseCommit([]byte(`{"updates": [{"action": "set-owners", "owners": ["ann"]}]}`)))
	table = must(commit.Apply(context.Background(), table))

	var stored struct{ Owners []string }
	err := json.Unmarshal(table.JSON(), &stored)
	fmt.Println(stored.Owners, err)
	// Output: [ann] <nil>
}

// misbehaviors are updates that must fail with an internal error that contains want.
var misbehaviors = map[string]struct {
	run  func(step, object metadata.Fields)
	want string
}{
	"panic": {func(_, object metadata.Fields) { clear(object); panic("a bug") }, "registered for panic panicked: a bug"},
	"overwrite-in-place": {func(step, object metadata.Fields) {
		clear(step["action"])
		copy(object["location"], `"s4`)
	}, "may change field location"},
	"inject-a-field": {func(_, object metadata.Fields) { object["label"] = []byte(`1,"location":"s3://other"`) }, "field label: invalid JSON"},
	"other-case":     {func(_, object metadata.Fields) { object["Location"] = []byte(`"s3://other"`) }, "must be spelled location"},
	"long-s":         {func(_, object metadata.Fields) { object["ſchemas"] = []byte(`[]`) }, "must be spelled schemas"},
	"set-to-null":    {func(_, object metadata.Fields) { object["location"] = []byte(` null`) }, "may change field location"},
	"change-a-schema": {func(_, object metadata.Fields) {
		object["schemas"] = bytes.Replace(object["schemas"], []byte(`"int"`), []byte(`"date"`), 1)
	}, "may add or change a schema"},
}

func init() {
	// put copies the properties of "fields" into the metadata.
	put := func(step, object metadata.Fields) error { return json.Unmarshal(step["fields"], &object) }
	assertLabel := func(step, object metadata.Fields) error {
		defer clear(object) // must have no effect
		if string(object["label"]) != string(step["label"]) {
			return errors.New("the label changed")
		}
		return nil
	}
	metadata.Register(metadata.TableUpdate, "put", put)
	metadata.Register(metadata.ViewUpdate, "put-in-view", put)
	metadata.Register(metadata.TableRequirement, "assert-label", assertLabel)
	metadata.Register(metadata.ViewRequirement, "assert-label", assertLabel)
	for name, misbehavior := range misbehaviors {
		run := func(step, object metadata.Fields) error {
			misbehavior.run(step, object)
			return nil
		}
		metadata.Register(metadata.TableUpdate, name, run)
		metadata.Register(metadata.ViewUpdate, name, run)
	}
	metadata.Register(metadata.ViewUpdate, "return-404", func(_, _ metadata.Fields) error { return runtime.Errorf(404, "", "No label") })
	metadata.Register(metadata.TableUpdate, "keep-last-schema", func(_, table metadata.Fields) (err error) {
		var schemas []json.RawMessage
		_ = json.Unmarshal(table["schemas"], &schemas)
		table["schemas"], err = json.Marshal(schemas[len(schemas)-1:])
		return err
	})
}

func TestRegisteredTableSteps(t *testing.T) {
	t.Parallel()
	put := func(fields string) string { return `{"action":"put","fields":{` + fields + `}}` }
	const (
		addSchema = `{"action":"add-schema","schema":{"type":"struct","fields":[{"id":2,"name":"b","type":"int","required":false}]}},`
		setSchema = `{"action":"set-current-schema","schema-id":-1}`
		setOwner  = `{"action":"set-properties","updates":{"owner":"ann"}}`
	)
	for format := 1; format <= 3; format++ {
		apply := func(current *metadata.Table, requirements, updates string) (*metadata.Table, error) {
			commit, err := metadata.ParseCommit([]byte(`{"requirements":[` + requirements + `],"updates":[` + updates + `]}`))
			if err != nil {
				return nil, err
			}
			return commit.Apply(t.Context(), current)
		}
		base := must(apply(nil, `{"type":"assert-create"}`, put(`"label":"a","other":{"n":1.0}`)+fmt.Sprintf(`,
			{"action":"upgrade-format-version","format-version":%d},{"action":"set-location","location":"s3://lake/t"},
			{"action":"add-schema",%s},%s`, format, schema, setSchema)))
		for _, c := range []struct {
			requirements, updates string
			status                int
			has, lacks            string
		}{
			{`{"type":"assert-label","label":"a"}`, put(`"label":"b"`), 200, `"label":"b"`, ""},
			{`{"type":"assert-label","label":"b"}`, put(`"label":"b"`), 409, "", ""},
			{"", put(`"label":null`), 200, "", `"label"`},
			{"", setOwner + "," + put(`"properties":{"owner":"bob"}`), 200, `"owner":"bob"`, ""},
			{"", put(`"properties":{"owner":"bob"}`) + "," + setOwner, 200, `"owner":"ann"`, ""},
			{"", addSchema + setSchema + `,{"action":"keep-last-schema"}`, 200, `"name":"b"`, `"name":"a"`},
			{"", addSchema + `{"action":"keep-last-schema"}`, 500, "", ""},
			{"", put(`"partition-specs":[]`), 500, "", ""},
			{"", put(`"encryption-keys":[{"key-id":"k","encrypted-key-metadata":"AA==","x":1}]`), 200, `"x":1`, ""},
			{"", put(`"encryption-keys":[{"key-id":"k","encrypted-key-metadata":"?"}]`), 400, "", ""},
			{"", put(`"properties":{"owner":1}`), 400, "", ""},
			{"", put(`"properties":{"encryption.key-id":"k"}`), 400, "", ""},
			{"", `{"action":"put"}`, 400, "", ""},
			{"", `{"action":"put-in-view","fields":{}}`, 400, "", ""},
			{"", put(`"table-uuid":null`), 500, "", ""},
			{"", put(`"sort-orders":[{"order-id":5,"fields":[]}]`), 500, "", ""},
		} {
			next, err := apply(base, c.requirements, c.updates)
			if got := status(next, err); got != c.status {
				t.Errorf("v%d, %s: got %d (%v), want %d", format, c.updates, got, err, c.status)
			} else if err == nil {
				text := string(next.JSON())
				if !strings.Contains(text, c.has) || c.lacks != "" && strings.Contains(text, c.lacks) || !strings.Contains(text, `{"n":1.0}`) {
					t.Errorf("v%d, %s: got %s", format, c.updates, text)
				}
			}
		}
		if next, err := apply(base, "", put(`"label": "a"`)); next != base {
			t.Errorf("v%d: a repeated update changed the table or failed: %v", format, err)
		}
	}
}

func TestRegisteredUpdateKeepsKeysAndReservedProperties(t *testing.T) {
	t.Parallel()
	const (
		key      = `{"key-id":"k","encrypted-key-metadata":"b2xk"}`
		replaced = `{"key-id":"k","encrypted-key-metadata":"bmV3"}`
		added    = `{"key-id":"l","encrypted-key-metadata":"bmV3"}`
	)
	table := must(metadata.CreateTable([]byte(`{"name":"t","properties":{"format-version":"3"},`+schema+`}`), "s3://lake/t"))
	table = must(commitOf(`{"action":"add-encryption-key","encryption-key":%s}`, key).Apply(t.Context(), table))
	// A registered file may store a reserved property.
	file := strings.Replace(string(table.JSON()), `"properties":{`, `"properties":{"snapshot-count":"7",`, 1)
	table = must(readerOf([]byte(file)).ParseTable(t.Context(), "f"))
	for fields, want := range map[string]int{
		`"encryption-keys":[` + added + `,` + key + `]`:       200,
		`"encryption-keys":[` + replaced + `]`:                500,
		`"encryption-keys":[` + key + `,` + replaced + `]`:    500,
		`"encryption-keys":[` + replaced + `,` + key + `]`:    500,
		`"encryption-keys":[` + added + `]`:                   500,
		`"encryption-keys":null`:                              500,
		`"properties":{"snapshot-count":"7","owner":"ann"}`:   200,
		`"properties":{}`:                                     200,
		`"properties":{"snapshot-count":"8"}`:                 500,
		`"properties":{"format-version":"2"}`:                 500,
		`"properties":{"format\u002dversion":"3"}`:            500,
		`"properties":{"uuid":"","current-snapshot-id":"12"}`: 500,
	} {
		if got := status(commitOf(`{"action":"put","fields":{%s}}`, fields).Apply(t.Context(), table)); got != want {
			t.Errorf("%s: got %d, want %d", fields, got, want)
		}
	}
}

func TestRegisteredViewSteps(t *testing.T) {
	t.Parallel()
	view := newView()
	replace := func(fields string) (*metadata.View, error) {
		return view.Replace(t.Context(), []byte(`{"requirements":[{"type":"assert-label"}],"updates":[
			{"action":"set-location","location":"s3://lake/w"},{"action":"put-in-view","fields":{`+fields+`}}]}`))
	}
	for fields, want := range map[string]int{`"properties":{"owner":1}`: 400, `"versions":[]`: 500} {
		if got := status(replace(fields)); got != want {
			t.Errorf("%s: got %d, want %d", fields, got, want)
		}
	}
	if got := status(view.Replace(t.Context(), []byte(`{"updates":[{"action":"return-404"}]}`))); got != 400 {
		t.Errorf("a function's own status: got %d, want 400", got)
	}
	view = must(replace(`"label":"a"`))
	if !strings.Contains(string(view.JSON()), `"label":"a"`) || view.Location() != "s3://lake/w" || status(replace("")) != 409 {
		t.Errorf("got %s", view.JSON())
	}
}

func newView() *metadata.View {
	return must(metadata.CreateView([]byte(`{"name":"v",`+schema+`,"view-version":{"version-id":1,"schema-id":0,"summary":{},
		"default-namespace":[],"representations":[{"type":"sql","sql":"SELECT 1","dialect":"spark"}]}}`), "s3://lake/v"))
}

func tableWithSnapshots(ctx context.Context, snapshots int) *metadata.Table {
	return must(readerOf(metadatatest.WithSnapshots("s3://lake/t", 2, snapshots)).LoadTable(ctx, "f"))
}

func TestMisbehavingFunctionChangesNothing(t *testing.T) {
	t.Parallel()
	table, view := must(metadata.CreateTable([]byte(`{"name":"t",`+schema+`}`), "s3://lake/t")), newView()
	before := string(table.JSON()) + string(view.JSON())
	for name, misbehavior := range misbehaviors {
		commit := commitOf(`{"action":%q}`, name)
		_, first := commit.Apply(t.Context(), table)
		_, second := commit.Apply(t.Context(), table)
		_, ofView := view.Replace(t.Context(), fmt.Appendf(nil, `{"updates":[{"action":%q}]}`, name))
		for _, err := range []error{first, second, ofView} {
			if status(0, err) != 500 || !strings.Contains(err.Error(), misbehavior.want) {
				t.Errorf("%s: got %v, want an internal error with %q", name, err, misbehavior.want)
			}
		}
	}
	if after := string(table.JSON()) + string(view.JSON()); after != before {
		t.Errorf("the metadata changed from %s to %s", before, after)
	}
}

// The test takes its fields from real metadata, so it also covers those that a later release adds.
func TestRegisteredUpdateCannotChangeHistory(t *testing.T) {
	t.Parallel()
	table := must(commitOf(`{"action":"upgrade-format-version","format-version":3}`).Apply(t.Context(), tableWithSnapshots(t.Context(), 2)))
	view := newView()
	editable := strings.Fields("properties schemas partition-specs sort-orders statistics partition-statistics")
	for action, text := range map[string][]byte{"put": table.JSON(), "put-in-view": view.JSON()} {
		var fields metadata.Fields
		must(0, json.Unmarshal(text, &fields))
		for name := range fields {
			for _, change := range []string{`"` + name + `":null`, `"` + name + `":7`, `"` + strings.ToUpper(name) + `":7`} {
				update := `{"action":"` + action + `","fields":{` + change + `}}`
				_, err := view.Replace(t.Context(), []byte(`{"updates":[`+update+`]}`))
				if action == "put" {
					_, err = commitOf("%s", update).Apply(t.Context(), table)
				}
				if !slices.Contains(editable, name) && status(0, err) != 500 {
					t.Errorf("%s: got %v, want an internal error", update, err)
				}
			}
		}
	}
}

func TestResentCommitWithRegisteredStepsGetsNo4xx(t *testing.T) {
	t.Parallel()
	commit := must(metadata.ParseCommit([]byte(`{"requirements":[{"type":"assert-label","snapshot-id":"any"}],"updates":[
		{"action":"put","fields":{"label":"a"},"snapshot":"latest"},
		{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":3,"timestamp-ms":1,"manifest-list":"7.avro"}}]}`)))
	table := must(commit.Apply(t.Context(), tableWithSnapshots(t.Context(), 2)))
	if next, err := commit.Apply(t.Context(), table); !isStateUnknown(next, err) {
		t.Errorf("got %v, want state unknown", err)
	}
}

func TestRegisterRejectsInvalidCalls(t *testing.T) {
	t.Parallel()
	reject := func(_, _ metadata.Fields) error { return errors.New("the wrong function") }
	for _, c := range []struct {
		kind metadata.Kind
		name string
		run  func(step, object metadata.Fields) error
		want string
	}{
		{metadata.TableUpdate, "PUT", reject, `TableUpdate "PUT": it is already registered`},
		{metadata.TableUpdate, "Add-Snapshot", reject, "onceberg implements it; remove the call"},
		{metadata.ViewRequirement, "assert-view-uuid", reject, "onceberg implements it"},
		{"IndexUpdate", "new", reject, "needs a known kind"},
		{metadata.TableUpdate, "", reject, "a name"},
		{metadata.TableUpdate, "new", nil, "a function"},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, c.want) {
					t.Errorf("Register(%s, %q) panicked with %s, want %q", c.kind, c.name, got, c.want)
				}
			}()
			metadata.Register(c.kind, c.name, c.run)
		}()
	}
	if _, err := commitOf(`{"action":"put","fields":{}}`).Apply(t.Context(), tableWithSnapshots(t.Context(), 1)); err != nil {
		t.Errorf("the first registration no longer works: %v", err)
	}
}

// BenchmarkRegisteredUpdate compares a registered update with a standard one, on 1 MB of metadata.
// On a cached table, it takes about 3 times as long. The first one after a node has read the file
// validates every snapshot, and takes about 5 times as long as a standard one that reads it.
//
//	go test ./metadata -run '^$' -bench RegisteredUpdate -cpu 1
func BenchmarkRegisteredUpdate(b *testing.B) {
	table := tableWithSnapshots(b.Context(), 1600)
	for _, c := range [][2]string{
		{"standard", `{"action":"set-properties","updates":{"label":"a"}}`},
		{"registered", `{"action":"put","fields":{"label":"a"}}`},
	} {
		b.Run("cached/"+c[0], func(b *testing.B) {
			b.ReportAllocs()
			must(commitOf("%s", c[1]).Apply(b.Context(), table))
			for b.Loop() {
				must(commitOf("%s", c[1]).Apply(b.Context(), table))
			}
			b.ReportMetric(float64(len(table.JSON())), "metadata-bytes")
		})
		b.Run("read/"+c[0], func(b *testing.B) {
			for b.Loop() {
				must(commitOf("%s", c[1]).Apply(b.Context(), must(readerOf(table.JSON()).LoadTable(b.Context(), "f"))))
			}
		})
	}
}
