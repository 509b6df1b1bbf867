package runtime_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"go.yaml.in/yaml/v4"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/spec"
)

// Fields of a table, in the order in which a rebuilt response has them.
const (
	signingField = `"config":{"s3.remote-signing-enabled":"true"},`
	annsLabels   = `"labels":{"object-labels":{"team":"ann"}},`
	bobsLabels   = `"labels":{"object-labels":{"team":"bob"}},`
	tableFields  = `"metadata":{"table-uuid":"u"},"metadata-location":"s3://w/1"`
	annsFilter   = `,"read-restrictions":{"required-row-filter":true}`
	bobsFilter   = `,"read-restrictions":{"required-row-filter":false}`
	vendedField  = `,"storage-credentials":[{"config":{"k":"vended"}}]`
)

// serveAndLoad returns a catalog without principals. Its mutations return the fields in written,
// and its loads those in loaded if they ask for the given delegation.
func serveAndLoad(t *testing.T, written, loaded, delegation string, configure func(*runtime.Config)) *testServer {
	t.Helper()
	server := guarded(t, configure, func(w http.ResponseWriter, r *http.Request) error {
		fields := tableFields
		if r.Method == http.MethodPost {
			fields = written
		} else if r.Header.Get("X-Iceberg-Access-Delegation") == delegation {
			fields = loaded
		}
		w.Header().Set("ETag", `"`+r.Method+`"`)
		return respondWith(200, "{"+fields+"}")(w, r)
	}, runtime.IcebergOperations()...)
	server.http = runtime.Protect(server.http, server.guard)
	return server
}

// Ann sends the first request, and Bob the retry unless the test names another user.
func TestReplayHasItsCallersRestrictionsAndLabels(t *testing.T) {
	t.Parallel()
	const namespace = "/v1/namespaces/n"
	for name, test := range map[string]struct {
		path, user, delegation string
		written, loaded        string
		keepsResponse          bool // otherwise the replay must be like the load
	}{
		"only the reader is restricted":  {written: tableFields, loaded: tableFields + bobsFilter},
		"only the creator is restricted": {written: tableFields + annsFilter, loaded: tableFields},
		"both have their own":            {written: annsLabels + tableFields + annsFilter, loaded: bobsLabels + tableFields + bobsFilter},
		"only the creator sees labels":   {written: annsLabels + tableFields, loaded: tableFields},
		"only the reader sees labels":    {written: tableFields, loaded: bobsLabels + tableFields},
		"both are restricted alike":      {written: tableFields + bobsFilter, loaded: tableFields + bobsFilter, keepsResponse: true},
		"a registration":                 {path: namespace + "/register", written: tableFields, loaded: tableFields + bobsFilter},
		"a view":                         {path: namespace + "/views", written: annsLabels + tableFields, loaded: bobsLabels + tableFields},
		"a replaced view":                {path: namespace + "/views/v", written: annsLabels + tableFields, loaded: tableFields},
		"a commit that returns labels":   {path: namespace + "/tables/t", written: annsLabels + tableFields, loaded: bobsLabels + tableFields},
		"a commit that returns neither":  {path: namespace + "/tables/t", written: tableFields, loaded: tableFields + bobsFilter},
		"the writer's own commit": {
			path: namespace + "/tables/t", user: "ann", written: tableFields, loaded: tableFields + annsFilter, keepsResponse: true,
		},
		"the creator is restricted since": {user: "ann", written: tableFields, loaded: tableFields + annsFilter},
		"the creator's load has labels":   {user: "ann", written: tableFields, loaded: annsLabels + tableFields, keepsResponse: true},
		"remote signing": {
			delegation: "remote-signing", written: signingField + tableFields, loaded: signingField + tableFields + bobsFilter,
		},
		"vended credentials": {
			delegation: "vended-credentials", written: annsLabels + tableFields + annsFilter + vendedField, loaded: tableFields + vendedField,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := serveAndLoad(t, test.written, test.loaded, test.delegation, func(*runtime.Config) {})
				key := newKey()
				sendAs := func(user string) *response {
					header := http.Header{"Authorization": {"Bearer " + user}, "X-Iceberg-Access-Delegation": {test.delegation}}
					return server.send(request{path: cmp.Or(test.path, namespace+"/tables"), key: key, header: header})
				}
				sendAs("ann")
				got := sendAs(cmp.Or(test.user, "bob"))

				want := "{" + test.loaded + "}"
				if test.keepsResponse {
					want = "{" + test.written + "}"
				}
				if got.Code != 200 || got.Body.String() != want || got.Header().Get("Idempotency-Replayed") != "true" {
					t.Errorf("the retry got %d %s, want a replay with %s", got.Code, got.Body, want)
				}
				if hasETag := got.Header()["ETag"] != nil; hasETag != test.keepsResponse {
					t.Errorf("the replay has the headers %v, want an ETag only with the first response's body", got.Header())
				}
			})
		})
	}
}

func TestTableWithoutUUIDIsWithheldFromRestrictedReader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const fields = `"metadata":{"format-version":1},"metadata-location":"s3://w/1"`
		server := serveAndLoad(t, fields, fields+bobsFilter, "", func(*runtime.Config) {})
		r := request{key: newKey(), header: http.Header{"Authorization": {"Bearer ann"}}}
		server.send(r)
		r.header.Set("Authorization", "Bearer bob")
		server.send(r).wantError(500, runtime.TypeStateUnknown)
	})
}

func TestLargeCommitIsReplayedWithItsLabels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const fields = annsLabels + tableFields + annsFilter
		server := serveAndLoad(t, fields, fields, "", func(cfg *runtime.Config) { cfg.MaxStoredMetadata = 10 })
		r := request{path: tablePath, key: newKey()}
		server.send(r)
		server.send(r).wantReplay(200, "{"+fields+"}")
		if stored := server.record(r.key).Outcome.Payload; len(stored) > 0 {
			t.Errorf("the record holds %s, want no body", stored)
		}
	})
}

// The first response had no credentials, so its replay needs none.
func TestReplaySurvivesLoadThatRejectsDelegation(t *testing.T) {
	t.Parallel()
	for _, status := range []int{400, 403, 503} {
		synctest.Test(t, func(t *testing.T) {
			server := guarded(t, func(*runtime.Config) {}, func(w http.ResponseWriter, r *http.Request) error {
				if r.Method == http.MethodGet && r.Header.Get("X-Iceberg-Access-Delegation") != "" {
					return respondWith(status, "{}")(w, r)
				}
				return respondWith(200, "{"+tableFields+"}")(w, r)
			}, runtime.IcebergOperations()...)
			server.http = runtime.Protect(server.http, server.guard)
			r := request{key: newKey(), header: http.Header{"Authorization": {"Bearer ann"}, "X-Iceberg-Access-Delegation": {"vended-credentials"}}}
			server.send(r)
			server.send(r).wantReplay(200, "{"+tableFields+"}")
		})
	}
}

// A new field in Apache's spec fails this test until it is in package recovery's loadedFields.
func TestNoLoadedFieldKeepsLargeMetadataInItsRecord(t *testing.T) {
	t.Parallel()
	var document struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := yaml.Unmarshal(spec.Document(), &document); err != nil {
		t.Fatal(err)
	}
	for schema, path := range map[string]string{"LoadTableResult": "/v1/namespaces/n/register", "LoadViewResult": "/v1/namespaces/n/views"} {
		properties := document.Components.Schemas[schema].Properties
		if properties["labels"] == nil {
			t.Fatalf("%s has the properties %v, want labels among them", schema, properties)
		}
		for name := range properties {
			synctest.Test(t, func(t *testing.T) {
				fields := tableFields
				if !strings.HasPrefix(name, "metadata") {
					fields += `,"` + name + `":[]`
				}
				server := serveAndLoad(t, fields, fields, "", func(cfg *runtime.Config) { cfg.MaxStoredMetadata = 10 })
				r := request{path: path, key: newKey()}
				server.send(r)
				if stored := server.record(r.key).Outcome.Payload; len(stored) > 0 {
					t.Errorf("%s.%s: the record holds %s, want no body", schema, name, stored)
				}
				var replay map[string]any
				if got := server.send(r); json.Unmarshal(got.Body.Bytes(), &replay) != nil || replay[name] == nil {
					t.Errorf("%s.%s: the replay %s lacks the field", schema, name, got.Body)
				}
			})
		}
	}
}
