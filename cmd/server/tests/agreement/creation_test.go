package agreement

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/testkit"
)

// creation is a request that creates the table or view $NAME.
type creation struct {
	name, path, body string
	// collection is "tables" or "views".
	collection string
	// file is the content of $FILE, for a registration.
	file   string
	status int
}

const (
	// maxRegistrations is the number of tables that the starter registers at once.
	maxRegistrations = 4

	// stagedCommit is the commit that completes a CREATE TABLE AS SELECT.
	stagedCommit = `"requirements":[{"type":"assert-create"}],"updates":[{"action":"assign-uuid","uuid":"$UUID"},
		{"action":"add-schema","schema":` + schema + `},{"action":"set-current-schema","schema-id":-1},
		{"action":"add-spec","spec":` + spec + `},{"action":"set-default-spec","spec-id":-1},
		{"action":"add-sort-order","sort-order":` + order + `},{"action":"set-default-sort-order","sort-order-id":-1},
		{"action":"set-location","location":"$LOCATION"},
		{"action":"add-snapshot","snapshot":{"snapshot-id":7,"sequence-number":1,"timestamp-ms":` + timestamp + `,
			"manifest-list":"$LOCATION/m.avro","summary":{"operation":"append"}}},
		{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":7}]`
	stagedTransaction = `{"table-changes":[{"identifier":{"namespace":["$NS"],"name":"$NAME"},` + stagedCommit + `}]}`

	tableBody    = `{"name":"$NAME","schema":` + schema + `}`
	viewBody     = `{"name":"$NAME","schema":` + schema + `,"view-version":` + version + `,"properties":{}}`
	registration = `{"name":"$NAME","metadata-location":"$FILE"}`
	tableFile    = `{"format-version":1,"table-uuid":"$UUID","location":"$LOCATION","last-updated-ms":1,"last-column-id":1,
		"schema":` + schema + `,"partition-spec":[]}`
	viewFile = `{"format-version":1,"view-uuid":"$UUID","location":"$LOCATION","schemas":[` + schema + `],
		"current-version-id":1,"versions":[` + version + `],"version-log":[]}`
)

var (
	createTable   = creation{"createTable", tables, tableBody, "tables", "", 200}
	createView    = creation{"createView", views, viewBody, "views", "", 200}
	commitStaged  = creation{"updateTable", tables + "/$NAME", "{" + stagedCommit + "}", "tables", "", 200}
	registerTable = creation{"registerTable", "/namespaces/$NS/register", registration, "tables", tableFile, 200}
	creations     = []creation{
		createTable, createView, commitStaged, registerTable,
		{"commitTransaction", "/transactions/commit", stagedTransaction, "tables", "", 204},
		{"registerView", "/namespaces/$NS/register-view", registration, "views", viewFile, 200},
	}
)

// prepare returns the request for a name, and stores the file that it registers.
func (c creation) prepare(n node, namespace, name string) (path, body string) {
	id := uuid.NewString()
	location := warehouse + "/" + namespace + "/" + id
	file := location + "/metadata/v1.metadata.json"
	fill := strings.NewReplacer("$NS", namespace, "$NAME", name, "$UUID", id, "$LOCATION", location, "$FILE", file,
		timestamp, strconv.FormatInt(time.Now().UnixMilli(), 10)).Replace
	if c.file != "" {
		n.bucket.objects.Store(strings.TrimPrefix(file, "s3:/"), []byte(fill(c.file)))
	}
	return fill(c.path), fill(c.body)
}

// begin sends the request with a new key; see node.begin.
func (c creation) begin(t *testing.T, n node, namespace, name string) (expect func(status int) string) {
	path, body := c.prepare(n, namespace, name)
	return n.begin(t, path, body, uuid.Must(uuid.NewV7()).String())
}

// race creates the name "t", and runs concurrent while the server is waiting for the bucket.
func (c creation) race(t *testing.T, n node, namespace string, concurrent func()) (expect func(status int) string) {
	resume := n.bucket.suspend(t, 1, func() { expect = c.begin(t, n, namespace, "t") })
	concurrent()
	resume()
	return expect
}

func (n node) addNamespace(t *testing.T) (name, url string) {
	name = uuid.NewString()
	n.begin(t, "/namespaces", `{"namespace":["`+name+`"]}`, "")(http.StatusOK)
	return name, n.url + "/v1/namespaces/" + name
}

func metadataLocation(t *testing.T, response string) string {
	return testkit.Decode[struct {
		Location string `json:"metadata-location"`
	}](t, response).Location
}

// TestCreation checks that a creation holds no lock and no connection while it waits for storage,
// and that it notices what changed in the meantime.
func TestCreation(t *testing.T) {
	forBothServers(t, func(t *testing.T, launch launcher) {
		forEachDatabase(t, launch, func(t *testing.T, n node) {
			for _, c := range creations {
				t.Run(c.name+"/bulk", func(t *testing.T) { testBulk(t, n, c) })
				t.Run(c.name+"/rejected", func(t *testing.T) { testRejected(t, n, c) })
				t.Run(c.name+"/name taken", func(t *testing.T) { testNameTaken(t, n, c) })
				t.Run(c.name+"/namespace dropped", func(t *testing.T) { testNamespaceDropped(t, n, c) })
			}
			for _, c := range []creation{createTable, createView} {
				t.Run(c.name+"/namespace moved", func(t *testing.T) { testNamespaceMoved(t, n, c) })
			}
			t.Run("overwrite", func(t *testing.T) { testOverwrite(t, n) })
			t.Run("low last-column-id", func(t *testing.T) { testLowLastColumnID(t, n) })
			t.Run("overtaken by retry", func(t *testing.T) { testOvertakenByRetry(t, n) })
		})
	})
}

func testBulk(t *testing.T, n node, c creation) {
	namespace, url := n.addNamespace(t)
	createTable.begin(t, n, namespace, "existing")(http.StatusOK)
	var pending []func(int) string
	concurrent := int64(crowd)
	if c == registerTable {
		concurrent = maxRegistrations
	}
	resume := n.bucket.suspend(t, concurrent, func() {
		for i := range crowd {
			pending = append(pending, c.begin(t, n, namespace, strconv.Itoa(i)))
		}
	})
	testkit.CallOK(t, "GET", url+"/tables/existing", "")
	testkit.CallOK(t, "POST", url+"/properties", `{"updates":{"owner":"ana"}}`)
	n.awaitReadiness(t, http.StatusOK)

	resume()
	for i, expect := range pending {
		expect(c.status)
		testkit.CallOK(t, "GET", fmt.Sprint(url, "/", c.collection, "/", i), "")
	}
}

func testRejected(t *testing.T, n node, c creation) {
	namespace, _ := n.addNamespace(t)
	createTable.begin(t, n, namespace, "table")(http.StatusOK)
	createView.begin(t, n, namespace, "view")(http.StatusOK)
	n.bucket.uploads.Store(0)

	c.begin(t, n, "missing", "t")(http.StatusNotFound)
	c.begin(t, n, namespace, "table")(http.StatusConflict)
	c.begin(t, n, namespace, "view")(http.StatusConflict)
	if got := n.bucket.uploads.Load(); got != 0 {
		t.Errorf("rejected requests wrote %d files, want 0", got)
	}
	c.begin(t, n, namespace, "free")(c.status)
	if got := n.bucket.uploads.Load(); got > 1 {
		t.Errorf("one create wrote %d files, want at most 1", got)
	}
}

func testNameTaken(t *testing.T, n node, c creation) {
	for _, winner := range []creation{createTable, createView} {
		namespace, url := n.addNamespace(t)
		var created string
		expect := c.race(t, n, namespace, func() { created = winner.begin(t, n, namespace, "t")(http.StatusOK) })
		expect(http.StatusConflict)
		checkCurrent(t, url+"/"+winner.collection+"/t", created)
	}
}

func testNamespaceDropped(t *testing.T, n node, c creation) {
	namespace, url := n.addNamespace(t)
	expect := c.race(t, n, namespace, func() { testkit.CallOK(t, "DELETE", url, "") })
	expect(http.StatusNotFound)
}

func testNamespaceMoved(t *testing.T, n node, c creation) {
	namespace, url := n.addNamespace(t)
	location := warehouse + "/moved-" + namespace
	expect := c.race(t, n, namespace, func() {
		testkit.CallOK(t, "POST", url+"/properties", `{"updates":{"location":"`+location+`"}}`)
	})
	created := expect(http.StatusOK)
	checkCurrent(t, url+"/"+c.collection+"/t", created)
	if got := metadataLocation(t, created); !strings.HasPrefix(got, location+"/") {
		t.Errorf("%s is outside the namespace's location %s", got, location)
	}
}

func testOverwrite(t *testing.T, n node) {
	const body = `{"name":"$NAME","metadata-location":"$FILE","overwrite":true}`
	overwrite := creation{path: "/namespaces/$NS/register", body: body, file: tableFile}
	namespace, url := n.addNamespace(t)
	createTable.begin(t, n, namespace, "t")(http.StatusOK)
	expect := overwrite.race(t, n, namespace, func() { createView.begin(t, n, namespace, "view")(http.StatusOK) })
	checkCurrent(t, url+"/tables/t", expect(http.StatusOK))
	overwrite.begin(t, n, namespace, "view")(http.StatusConflict)
}

// testLowLastColumnID registers files whose counter omits a list's element, as ClickHouse 25.8's
// does, before and after that list was dropped.
func testLowLastColumnID(t *testing.T, n node) {
	const schemas = `"schemas":[{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]},
		{"type":"struct","schema-id":1,"fields":[{"id":1,"name":"id","type":"long","required":true},
			{"id":2,"name":"tags","required":false,"type":{"type":"list","element-id":3,"element":"string","element-required":false}}]}]`
	namespace, url := n.addNamespace(t)
	for _, current := range []string{"0", "1"} {
		register := registerTable
		register.file = `{"format-version":1,"table-uuid":"$UUID","location":"$LOCATION","last-updated-ms":1,"last-column-id":2,
			"current-schema-id":` + current + `,` + schemas + `,"partition-spec":[]}`
		register.begin(t, n, namespace, "t"+current)(http.StatusOK)
		if got := testkit.CallOK(t, "GET", url+"/tables/t"+current, ""); !strings.Contains(got, `"last-column-id":3`) {
			t.Errorf("loaded %s, want last-column-id 3", got)
		}

		// A client that read the file itself would number its column from 2.
		n.begin(t, "/namespaces/"+namespace+"/tables/t"+current, `{"requirements":[],"updates":[{"action":"add-schema",
			"schema":{"type":"struct","fields":[{"id":3,"name":"bonus","type":"long","required":false}]}}]}`, "")(http.StatusConflict)
	}
}

// testOvertakenByRetry lets a keyless retry create the table first. A 409 for the original request
// would make its client delete files that the table uses.
func testOvertakenByRetry(t *testing.T, n node) {
	other := n.start(t) // within one process, the catalog server queues the commits of a table
	namespace, url := n.addNamespace(t)
	path, body := commitStaged.prepare(n, namespace, "t")
	var expect func(int) string
	resume := n.bucket.suspend(t, 1, func() { expect = n.begin(t, path, body, "") })
	created := other.begin(t, path, body, "")(http.StatusOK)
	resume()
	checkCurrent(t, url+"/tables/t", expect(http.StatusOK))
	checkCurrent(t, url+"/tables/t", created)
}

// checkCurrent checks that the table or view at url has the metadata file of a response.
func checkCurrent(t *testing.T, url, response string) {
	t.Helper()
	got := metadataLocation(t, testkit.CallOK(t, "GET", url, ""))
	if want := metadataLocation(t, response); got != want {
		t.Errorf("the metadata file is %s, want %s", got, want)
	}
}

// TestRegistrationsQueue checks that a bulk import waits before it downloads. Otherwise its files
// would pile up in memory behind the namespace lock, and requests would get 503.
func TestRegistrationsQueue(t *testing.T) {
	forEachDatabase(t, buildStarter(t, nil), func(t *testing.T, n node) {
		namespace, _ := n.addNamespace(t)
		var pending []func(int) string
		resume := n.bucket.suspend(t, maxRegistrations, func() {
			for i := range crowd {
				pending = append(pending, registerTable.begin(t, n, namespace, strconv.Itoa(i)))
			}
		})
		createTable.begin(t, n, namespace, "other")(http.StatusOK)
		if got := n.bucket.downloads.Load(); got != maxRegistrations {
			t.Errorf("%d downloads have started, want %d", got, maxRegistrations)
		}
		resume()
		for _, expect := range pending {
			expect(http.StatusOK)
		}
	})
}

// TestCreationInOpenTransaction covers a starter whose owner runs SQL at the top of createTable.
// The unlocked check cannot see that change, and must not wait for a connection of the same pool.
func TestCreationInOpenTransaction(t *testing.T) {
	launch := buildStarter(t, map[string]string{"tables.go": `+	if err := s.exec(ctx, "INSERT INTO namespaces VALUES (?, '{}') ON CONFLICT DO NOTHING", e.namespace); err != nil {
+		return nil, err
+	}
 	var table *metadata.Table
`})
	test := func(t *testing.T, n node) {
		var pending []func(int) string
		for i := range crowd {
			pending = append(pending, createTable.begin(t, n, "implicit", strconv.Itoa(i)))
		}
		for _, expect := range pending {
			expect(http.StatusOK)
		}
	}
	forEachDatabase(t, launch, test)
	t.Run("memory", func(t *testing.T) { test(t, launch(t, ":memory:")) })
}
