package runtime_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
)

// tableOf returns a loadTable response with extra metadata fields.
func tableOf(uuid string, updated int64, members string) string {
	return fmt.Sprintf(`{"metadata-location":"m.json","metadata":{"format-version":2,"table-uuid":%q,"last-updated-ms":%d%s}}`, uuid, updated, members)
}

// chainUpTo returns a table with the snapshots 1 to last, each the parent of the next.
func chainUpTo(last int) string {
	var snapshots []string
	for id := 1; id <= last; id++ {
		snapshots = append(snapshots, chainedSnapshot(id))
	}
	return tableOf("u", int64(last), fmt.Sprintf(`,"current-snapshot-id":%d,"snapshots":[%s]`, last, strings.Join(snapshots, ",")))
}

func chainedSnapshot(id int) string {
	return fmt.Sprintf(`{"snapshot-id":%d,"parent-snapshot-id":%d,"sequence-number":%[1]d,"timestamp-ms":%[1]d,"manifest-list":"%[1]d.avro"}`, id, id-1)
}

var thirdAppend = `{"requirements":[{"type":"assert-table-uuid","uuid":"u"},{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":2}],
	"updates":[{"action":"add-snapshot","snapshot":` + chainedSnapshot(3) + `},{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":3}]}`

func protectedCatalog(t *testing.T, table string, options ...func(*runtime.Config)) (operator, *smallCatalog) {
	o, catalog := newOperator(t, newMemory(t), nil, options...), &smallCatalog{status: 500, readStatus: 200, table: table}
	o.http = runtime.Protect(catalog, o.guard)
	return o, catalog
}

// The commit is applied and gets 500, so its second run conflicts with it.
func TestStaleTableDoesNotProveConflict(t *testing.T) {
	t.Parallel()
	for _, shown := range []int{1, 2} {
		for key, rule := range map[bool]string{true: "rerun-refused", false: "other-run-may-apply"} {
			synctest.Test(t, func(t *testing.T) {
				o, catalog := protectedCatalog(t, chainUpTo(shown))
				commit, status, event := request{path: tablePath, body: thirdAppend}, 500, runtime.EventUnknown
				if key {
					commit.key = newKey()
				} else if shown == 1 {
					status, rule, event = 503, "table-behind", runtime.EventRefused
				}
				o.send(commit).want(500, "{}")
				catalog.status = 409
				o.wantReport(commit, status, rule, event)
				catalog.table = chainUpTo(3)
				if got := o.send(commit); got.Code != 200 {
					t.Errorf("retry after the replica caught up returned %d %s, want 200", got.Code, got.Body)
				}
			})
		}
	}
}

// Only a schema that is newer than the client's shows that the conflict is with a rival.
func TestSchemaConflictRequiresNewerTable(t *testing.T) {
	t.Parallel()
	for schema, want := range map[int]int{0: 500, 1: 500, 2: 409} {
		synctest.Test(t, func(t *testing.T) {
			o, catalog := protectedCatalog(t, tableOf("u", 1, fmt.Sprintf(`,"current-schema-id":%d`, schema)))
			commit := request{path: tablePath, key: newKey(), body: `{"requirements":[{"type":"assert-table-uuid","uuid":"u"},
				{"type":"assert-current-schema-id","current-schema-id":1}],"updates":[{"action":"set-current-schema","schema-id":5}]}`}
			o.send(commit).want(500, "{}")
			if catalog.status = 409; want == 500 {
				o.wantReport(commit, 500, "rerun-refused", runtime.EventUnknown)
			} else {
				o.send(commit).want(409, "{}")
			}
		})
	}
}

// An unchanged object may hide both the first attempt and a newer value of a rival.
func TestUnchangedObjectAllowsOverwriteOnlyWithConsistentReads(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ path, body, object string }{
		{tablePath, `{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`, tableOf("u", 1, "")},
		{"/v1/namespaces/n/properties", `{"updates":{"a":"1"}}`, `{"namespace":["n"],"properties":{}}`},
		{
			"/v1/namespaces/n/views/v", `{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`,
			`{"metadata-location":"m.json","metadata":{"format-version":1,"view-uuid":"u"}}`,
		},
		{"/v1/tables/rename", `{"source":{"namespace":["n"],"name":"t"},"destination":{"namespace":["n"],"name":"u"}}`, tableOf("u", 1, "")},
		{tablePath + "/unregister", "{}", tableOf("u", 1, "")},
		{"/v1/namespaces/n/register", `{"name":"t","metadata-location":"new.json","overwrite":true}`, tableOf("u", 1, "")},
	} {
		for _, isConsistent := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				o, catalog := protectedCatalog(t, c.object, func(cfg *runtime.Config) { cfg.ConsistentReads = isConsistent })
				update := request{path: c.path, key: newKey(), body: c.body}
				o.send(update).want(500, "{}")
				if catalog.status = 200; isConsistent {
					o.send(update).want(200, "{}")
				} else {
					o.wantReport(update, 500, "read-may-lag", runtime.EventUnknown)
				}
			})
		}
	}
}

// Without a load before a drop, nothing shows which table the client meant. Another client may have
// renamed an older table to its name since.
func TestDropAfterFailedReadDoesNotRunAgain(t *testing.T) {
	t.Parallel()
	for _, readStatus := range []int{200, 404, 500} {
		synctest.Test(t, func(t *testing.T) {
			o, catalog := protectedCatalog(t, tableOf("u", 1, ""))
			catalog.readStatus = 500
			drop := request{method: http.MethodDelete, path: tablePath + "?purgeRequested=true", key: newKey()}
			o.send(drop).want(500, "{}")
			sleep(3 * time.Second)
			catalog.table = tableOf("other", 1, "")
			catalog.status, catalog.readStatus = 204, readStatus
			if got := o.send(drop); got.Code != 500 || catalog.runs != 1 {
				t.Errorf("load returns %d: retry returned %d %s after %d runs, want 500 after 1", readStatus, got.Code, got.Body, catalog.runs)
			}
			drop.key = newKey() // a corrupt table can still be dropped
			o.send(drop).want(204, "")
		})
	}
}

// A handler that writes nothing reports a success, which the guard checks even if its first load
// failed.
func TestSilentDropAfterFailedRead(t *testing.T) {
	t.Parallel()
	for readStatus, want := range map[int]int{200: 500, 404: 200, 500: 500} {
		synctest.Test(t, func(t *testing.T) {
			o, catalog := protectedCatalog(t, tableOf("u", 1, ""))
			catalog.readStatus = 500
			o.http = runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					catalog.readStatus = readStatus
					return
				}
				catalog.ServeHTTP(w, r)
			}), o.guard)
			if got := o.send(request{method: http.MethodDelete, path: tablePath, key: newKey()}); got.Code != want {
				t.Errorf("load returns %d: drop returned %d %s, want %d", readStatus, got.Code, got.Body, want)
			}
		})
	}
}

// Any empty table accepts a first append that requires no UUID.
func TestAppendWithoutUUIDRunsAgainOnlyInSameTable(t *testing.T) {
	t.Parallel()
	const firstAppend = `{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main"}],
		"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1}}]}`
	for _, event := range []string{"nothing", "recreated before the retry", "recreated during the attempt", "crash"} {
		synctest.Test(t, func(t *testing.T) {
			o, catalog := protectedCatalog(t, tableOf("u", 1, ""))
			commit := request{path: tablePath, key: newKey(), body: firstAppend}
			switch event {
			case "crash":
				runAndCrash(t, o.store, commit)
				sleep(30 * time.Second)
			case "recreated during the attempt":
				catalog.table = tableOf("new", time.Now().UnixMilli(), "")
				fallthrough
			default:
				o.send(commit).want(500, "{}")
			}
			if event == "recreated before the retry" {
				catalog.table = tableOf("new", 1, "")
			}
			if catalog.status = 200; event == "nothing" {
				o.send(commit).want(200, "{}")
			} else {
				o.wantReport(commit, 500, "table-may-be-replaced", runtime.EventUnknown)
			}
		})
	}
}
