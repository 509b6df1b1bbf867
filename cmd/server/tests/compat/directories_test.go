//go:build compat && interop

package compat

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// Release 865bd0a has accepted any write.data.path. After the upgrade, such a path neither gives a user the files of another user,
// nor takes that user's credentials away. "server migrate" lists these paths.
// The same holds if release 86d6441 has run in between, and has trusted them.
func TestOldDataPaths(t *testing.T) {
	t.Parallel()
	old := releaseOf(t, "865bd0a")
	minio := testminio.Start(t)
	for _, kind := range []string{"sqlite", "postgres"} {
		t.Run(kind, func(t *testing.T) { testOldDataPaths(t, old, newTeamLake(t, minio, kind), kind, false) })
		t.Run(kind+" through 86d6441", func(t *testing.T) { testOldDataPaths(t, old, newTeamLake(t, minio, kind), kind, true) })
	}
}

func testOldDataPaths(t *testing.T, old release, l *teamLake, kind string, hasTrusted bool) {
	w := l.warehouse
	l.migrate(old)
	oldNode := l.start(old)
	for _, team := range []string{"sales", "hr"} {
		l.send(team, "POST", "", `{"namespace":["`+team+`"]}`)
	}
	live, dropped, own := w+"/gold/pay/data/1", w+"/archive/leavers/data/1", w+"/own/1"
	for name, dir := range map[string]string{"pay": "/gold/pay", "leavers": "/archive/leavers"} {
		l.send("hr", "POST", "/hr/tables", fmt.Sprintf(`{"name":%q,"location":%q,%s}`, name, w+dir, schema))
	}
	l.send("hr", "DELETE", "/hr/tables/leavers", "")
	for _, name := range []string{"gold", "archive", "own"} {
		l.send("sales", "POST", "/sales/tables", fmt.Sprintf(`{"name":%q,"properties":{"write.data.path":%q},%s}`, name, w+"/"+name, schema))
	}
	for _, file := range []string{live, dropped, own} {
		l.put(file)
	}
	l.send("sales", "POST", "/sales/tables/own", fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-statistics","snapshot-id":1,`+
		`"statistics":{"snapshot-id":1,"statistics-path":%q,"file-size-in-bytes":4,"file-footer-size-in-bytes":1,"blob-metadata":[]}}]}`, own))
	expectAccess := func(when string, hasOwn bool) {
		t.Helper()
		got := []bool{l.reaches("hr", "pay", live), l.reaches("sales", "gold", live), l.reaches("sales", "archive", dropped), l.reaches("sales", "own", own)}
		if want := []bool{true, false, false, hasOwn}; !slices.Equal(got, want) {
			t.Errorf("%s: access = %v, want %v", when, got, want)
		}
	}
	expectListed := func() {
		t.Helper()
		if out := l.migrate(current); strings.Count("\n"+out, "\nno credentials for") != 2 ||
			!strings.Contains(out, w+`/gold" of "sales.gold"`) || !strings.Contains(out, w+`/archive" of "sales.archive"`) {
			t.Errorf("want server migrate to list sales.gold and sales.archive, got:\n%s", out)
		}
	}
	expectAccess("before the upgrade", false)
	if hasTrusted {
		check(t, oldNode.Stop(syscall.SIGTERM))
		l.migrate(releaseOf(t, "86d6441"))
		oldNode = l.start(releaseOf(t, "86d6441"))
		if !l.reaches("sales", "archive", dropped) {
			t.Fatal("release 86d6441 did not trust the path")
		}
		l.send("hr", "POST", "/hr/tables", fmt.Sprintf(`{"name":"new","properties":{"write.data.path":%q},%s}`, w+"/new", schema))
		l.put(w + "/new/1")
	}
	oldURL := l.url

	if kind == "sqlite" { // the server migrates SQLite at startup
		check(t, oldNode.Stop(syscall.SIGTERM))
	} else if expectListed(); !hasTrusted {
		expectAccess("on the old node", false)
	}
	l.start(current)
	expectAccess("after the upgrade", true)
	if hasTrusted && !l.reaches("hr", "new", w+"/new/1") {
		t.Error("a table created by release 86d6441 lost its data path")
	}
	commit := func(node *teamLake, update string) {
		for _, name := range []string{"gold", "archive", "own"} {
			node.send("sales", "POST", "/sales/tables/"+name, `{"requirements":[],"updates":[`+strings.ReplaceAll(update, "NAME", name)+`]}`)
		}
	}
	// After a move, the old node rewrites all of a table's claims.
	if hasTrusted && kind != "sqlite" {
		onOldNode := *l
		onOldNode.url = oldURL
		commit(&onOldNode, `{"action":"set-location","location":"`+w+`/sales/NAME"}`)
		expectAccess("after a commit on the old node", true)
	}
	commit(l, `{"action":"set-properties","updates":{"a":"b"}}`)
	expectAccess("after a commit", true)
	expectListed()
	expectAccess("after another check", true)
}

// teamLake is a catalog on MinIO that vends credentials. The principals sales and hr each have full
// access to the namespace of the same name.
type teamLake struct {
	t                   *testing.T
	minio               *testminio.Server
	warehouse, dir, url string
	flags               []string
}

func newTeamLake(t *testing.T, minio *testminio.Server, kind string) *teamLake {
	l := &teamLake{t: t, minio: minio, warehouse: minio.Bucket(t) + "/w", dir: t.TempDir()}
	writeFile(t, filepath.Join(l.dir, "tokens"), fmt.Sprintf("%x sales\n%x hr\n", sha256.Sum256([]byte("sales")), sha256.Sum256([]byte("hr"))))
	writeFile(t, filepath.Join(l.dir, "rules"),
		`rules: [{principal: sales, actions: ["*"], namespace: sales}, {principal: hr, actions: ["*"], namespace: hr}]`)
	l.flags = []string{
		"--listen=127.0.0.1:0", "--catalog.dsn", newDatabase(t, kind), "--catalog.warehouse", l.warehouse, minio.Flag(),
		"--catalog.vending.role", testminio.Role, "--auth.type=tokens", "--auth.tokens-file=tokens", "--auth.rules-file=rules",
	}
	return l
}

func (l *teamLake) command(r release, args ...string) *exec.Cmd {
	cmd := command(l.dir, r.binary(l.t, "server"), append(args, l.flags...)...)
	cmd.Env = []string{"HOME=" + l.dir, "AWS_EC2_METADATA_DISABLED=true"}
	return cmd
}

func (l *teamLake) migrate(r release) string { return testproc.Output(l.t, l.command(r, "migrate")) }

// start starts a node and directs all later requests to it.
func (l *teamLake) start(r release) (process *testproc.Process) {
	l.url, process = testproc.Serve(l.t, l.command(r))
	return process
}

func (l *teamLake) put(file string) {
	bucket, key := testminio.Split(file)
	_, err := l.minio.Client.PutObject(l.t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader("rows")})
	check(l.t, err)
}

// send sends a request under /v1/namespaces that must succeed, and returns the response body.
func (l *teamLake) send(team, method, path, body string) []byte {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), method, l.url+"/v1/namespaces"+path, strings.NewReader(body))
	check(l.t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+team)
	response, err := http.DefaultClient.Do(request)
	check(l.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		l.t.Fatalf("%s %s returned %d %s, %v, want success", method, path, response.StatusCode, text, err)
	}
	return text
}

// reaches reports whether MinIO lets a table's vended credentials read file. The catalog must vend
// credentials for the table.
func (l *teamLake) reaches(team, table, file string) bool {
	l.t.Helper()
	var issued generated.LoadCredentialsResponse
	check(l.t, json.Unmarshal(l.send(team, "GET", "/"+team+"/tables/"+table+"/credentials", ""), &issued))
	config := issued.StorageCredentials[0].Config
	client := l.minio.ClientWith(config["s3.access-key-id"], config["s3.secret-access-key"], config["s3.session-token"])
	bucket, key := testminio.Split(file)
	_, err := client.HeadObject(l.t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	if err != nil && !strings.Contains(err.Error(), "StatusCode: 403") {
		l.t.Fatal(err)
	}
	return err == nil
}
