//go:build interop

package interop_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/faultproxy"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/minioproc"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// TestS3PageIsShort counts all lines that a user adds, also imports and empty lines.
func TestS3PageIsShort(t *testing.T) {
	lines := 0
	for _, block := range manual.Step.FindAllStringSubmatch(bucketSteps(t, "## Add the bucket", "## Try it"), -1) {
		switch block[2] {
		case "go":
			lines += strings.Count(block[3], "\n")
		case "diff":
			lines += strings.Count("\n"+block[3], "\n+")
		}
	}
	t.Logf("a team writes %d lines", lines)
	if lines == 0 || lines > 60 {
		t.Errorf("the page has %d lines of Go, want 1 to 60", lines)
	}
}

// With the versions of the catalog server, the SDK is compiled only once.
func TestS3PageUsesServerSDKVersions(t *testing.T) {
	required := readFile(t, filepath.Join(interop.Root, "cmd", "server", "go.mod"))
	for _, module := range regexp.MustCompile(`\S+@v\S+`).FindAllString(bucketSteps(t, "go get", "```"), -1) {
		if !strings.Contains(required, strings.Replace(module, "@", " ", 1)) {
			t.Errorf("cmd/server does not require %s", module)
		}
	}
}

// TestS3Starter follows bucketPage on MinIO, with PyIceberg and both suites. Then it causes the failures that the page lists.
func TestS3Starter(t *testing.T) {
	interop.SkipIfShort(t) // ".ci/run storage" runs it
	p := buildBucketProject(t)
	r := p.reader
	p.tryBucket(t)

	t.Run("pyiceberg", func(t *testing.T) {
		suite := everydayPyIceberg
		suite.Env = []string{
			"PYICEBERG_CATALOG__INTEROP__TOKEN=alice-token", "AWS_ACCESS_KEY_ID=" + minioproc.AccessKey, "AWS_SECRET_ACCESS_KEY=" + minioproc.SecretKey,
		}
		start := func(*testing.T, interop.Run) interop.Server { return interop.Server{URL: r.URL} }
		interop.RunSuite(t, interop.Subject{Name: "starter-bucket", Dots: true, Start: start}, suite)
	})
	t.Run("faults", p.checkFaults)
	t.Run("wrong settings", p.checkWrongSettings)
	t.Run("locations", p.checkLocations)
	t.Run("own application", p.checkApp)
}

const salesTables = "/v1/namespaces/sales/tables"

func tableRequest(name, location string) string {
	return fmt.Sprintf(`{"name": %q, "location": %q, "schema": {"type": "struct", "fields": []}}`, name, location)
}

// expect sends a request such as "GET URL" as Alice, and fails the test unless the response has the
// given status and contains text.
func expect(t *testing.T, target, key, body string, status int, text string) {
	t.Helper()
	method, url, _ := strings.Cut(target, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header = http.Header{"Authorization": {"Bearer alice-token"}, "Content-Type": {"application/json"}}
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.Contains(string(got), text) {
		t.Fatalf("%s %s: got %d %s (%v), want %d with %s", target, body, response.StatusCode, got, err, status, text)
	}
}

func (p *bucketProject) checkFaults(t *testing.T) {
	store := testkit.StartHTTPProxy(t, p.minio)
	url := p.startNode(t, "AWS_ENDPOINT_URL="+store.URL)
	table := url + salesTables + "/faults"
	wantCalls := func(want string) {
		t.Helper()
		if got := strings.Join(store.TakeMethods(), " "); got != want {
			t.Errorf("the object store received %q, want %q", got, want)
		}
	}
	const commit = `{"requirements": [], "updates": [{"action": "set-properties", "updates": {"n": "%d"}}]}`

	var calls atomic.Int32
	store.SetFaultFor(func(*http.Request) bool { return calls.Add(1) == 1 }, faultproxy.DropResponse)
	expect(t, "POST "+url+salesTables, "", tableRequest("faults", "s3://lake/warehouse/faults"), 200, "")
	wantCalls("PUT PUT GET")

	for n := range 2 {
		expect(t, "POST "+table, "", fmt.Sprintf(commit, n), 200, "")
		expect(t, "GET "+table, "", "", 200, "")
	}
	wantCalls("GET PUT PUT")

	key := uuid.Must(uuid.NewV7()).String()
	store.SetFaultFor(func(r *http.Request) bool { return r.Method == http.MethodPut }, faultproxy.DropResponse)
	expect(t, "POST "+table, key, fmt.Sprintf(commit, 2), 503, "storage is unavailable")
	expect(t, "GET "+table, "", "", 200, `"n":"1"`)
	store.Restore()
	expect(t, "POST "+table, key, fmt.Sprintf(commit, 2), 200, "")
	expect(t, "GET "+p.reader.URL+salesTables+"/faults", "", "", 200, `"n":"2"`)

	testkit.Wait(t, "only the files of one creation and three commits", func() bool {
		return strings.Count(callS3(t, "GET", p.minio+"/lake?prefix=warehouse%2Ffaults"), "<Key>") == 4
	})
}

func (p *bucketProject) checkWrongSettings(t *testing.T) {
	for variable, message := range map[string]string{
		"CATALOG_BUCKET=missing":      "The bucket does not exist: s3://missing",
		"AWS_SECRET_ACCESS_KEY=wrong": "the server was denied access",
		"AWS_REGION=eu-test-2":        "the server was denied access",
	} {
		url := p.startNode(t, variable)
		request := `{"name": "new", "schema": {"type": "struct", "fields": []}}`
		expect(t, "POST "+url+salesTables, "", request, 500, message+`","type":"InternalServerException"`)
	}
}

func (p *bucketProject) checkLocations(t *testing.T) {
	url := p.reader.URL
	expect(t, "POST "+url+salesTables, "", tableRequest("percent", "s3a://lake/warehouse/percent%20 é+/"), 200, "")
	expect(t, "GET "+url+salesTables+"/percent", "", "", 200, "s3a://lake/")
	if list := callS3(t, "GET", p.minio+"/lake?prefix=warehouse%2Fpercent"); !strings.Contains(list, "<Key>warehouse/percent%20 é+/metadata/") {
		t.Errorf("the key differs from the location: %s", list)
	}
	expect(t, "POST "+url+salesTables, "", tableRequest("long", "s3://lake/warehouse/"+strings.Repeat("x", 300)), 400, "rejects this name")
	missing := `{"name": "missing", "metadata-location": "s3://lake/warehouse/missing.json"}`
	expect(t, "POST "+url+"/v1/namespaces/sales/register", "", missing, 404, "NotFoundException")
}

// checkApp changes examples/app as the page says. The workspace has the SDK, because cmd/server requires it.
func (p *bucketProject) checkApp(t *testing.T) {
	app, err := filepath.Abs(filepath.Join(interop.Root, "examples", "app"))
	if err != nil {
		t.Fatal(err)
	}
	r := manual.NewReader(t)
	r.Exports = p.reader.Exports
	writeFile(t, r.Folder+"/catalog.go", readFile(t, app+"/catalog.go"))
	r.Follow(bucketSteps(t, "## In your own application", "## What to watch for"))
	writeFile(t, r.Folder+"/overlay.json", fmt.Sprintf(`{"Replace": {%q: %q, %q: %q}}`,
		app+"/catalog.go", r.Folder+"/catalog.go", app+"/s3.go", p.reader.Folder+"/s3.go"))
	testproc.Output(t, interop.Command(t.Context(), app, "go", "build", "-ldflags=-s", "-overlay", r.Folder+"/overlay.json", "-o", r.Folder))

	callS3(t, "PUT", p.minio+"/app")
	url, _ := testproc.Serve(t, p.command(t, r.Folder+"/app", "CATALOG_BUCKET=app", "APP_SECRET=test", "APP_DSN="+testdb.Postgres(t).Database(t)))
	r.Run(`token=$(APP_SECRET=test ./app -token-for ana)
		conform --strict --pause 1s --token "$token" ` + url + "/api\n")
	if list := callS3(t, "GET", p.minio+"/app?max-keys=1"); !strings.Contains(list, ".metadata.json</Key>") {
		t.Errorf("the bucket contains no metadata file from the application: %s", list)
	}
}
