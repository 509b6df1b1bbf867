package agreement

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

func TestMain(m *testing.M) { os.Exit(testproc.Main(testdb.Main(m)).Run()) }

const (
	warehouse = "s3://lake/w"
	// crowd is a number of requests that exceeds the connection pool of either server.
	crowd = 24
)

var buildServer = testproc.Program("server")

// node is a running server whose warehouse is in a bucket.
type node struct {
	url     string
	bucket  *bucket
	command func() *exec.Cmd
}

// start runs a new process with the database and the bucket of n.
func (n node) start(t *testing.T) node {
	url, process := testproc.Serve(t, n.command())
	t.Cleanup(func() { testproc.CheckUsesTransactions(t, process) })
	n.url = url
	return n
}

// launcher starts a server on a database.
type launcher func(t *testing.T, dsn string) node

func forBothServers(t *testing.T, test func(*testing.T, launcher)) {
	t.Run("starter", func(t *testing.T) { test(t, buildStarter(t, nil)) })
	t.Run("server", func(t *testing.T) { test(t, launchServer) })
}

func forEachDatabase(t *testing.T, launch launcher, test func(*testing.T, node)) {
	t.Run("sqlite", func(t *testing.T) { test(t, launch(t, "sqlite:"+filepath.Join(t.TempDir(), "catalog.db"))) })
	t.Run("postgres", func(t *testing.T) { test(t, launch(t, testdb.Postgres(t).Database(t))) })
}

// buildStarter builds the starter with a bucket, after applying diffs to the named files.
func buildStarter(t *testing.T, diffs map[string]string) launcher {
	source, err := filepath.Abs("../../../../examples/catalog")
	check(t, err)
	project := manual.NewReader(t)
	replaced := map[string]string{}
	add := func(directory, name string) {
		project.Save(name, manual.Read(t, directory, name))
		replaced[filepath.Join(source, name)] = filepath.Join(project.Folder, name)
	}
	add("testdata", "bucket.go")
	add(source, "main.go")
	project.Edit("main.go", ` 	defer s.Close()
+	if s.files, err = metadata.OpenBucket("`+warehouse+`", httpBucket(os.Getenv("BUCKET")), nil); err != nil {
+		return err
+	}
`)
	for name, diff := range diffs {
		add(source, name)
		project.Edit(name, diff)
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replaced})
	check(t, err)
	project.Save("overlay.json", string(overlay))
	project.Run(`go run -C ` + testkit.ShellQuote(source) + ` -overlay "$PWD/overlay.json" -exec cp . "$PWD/starter"`)

	return func(t *testing.T, dsn string) node {
		b, endpoint := startBucket(t)
		command := func() *exec.Cmd {
			cmd := exec.Command(filepath.Join(project.Folder, "starter"), "-listen=127.0.0.1:0", "-folder", t.TempDir(), "-dsn", dsn)
			cmd.Env = []string{"BUCKET=" + endpoint}
			return cmd
		}
		return node{bucket: b, command: command}.start(t)
	}
}

func launchServer(t *testing.T, dsn string) node {
	b, endpoint := startBucket(t)
	home := t.TempDir()
	command := func(args ...string) *exec.Cmd {
		cmd := exec.Command(buildServer(t), append(args,
			"--listen=127.0.0.1:0", "--idempotency.enabled", "--idempotency.store-type=sql",
			"--catalog.dsn", dsn, "--catalog.warehouse", warehouse, testminio.Endpoint(endpoint).Flag())...)
		cmd.Dir = home
		cmd.Env = []string{"HOME=" + home, "AWS_EC2_METADATA_DISABLED=true"}
		return cmd
	}
	testproc.Output(t, command("migrate"))
	return node{bucket: b, command: func() *exec.Cmd { return command() }}.start(t)
}

func startBucket(t *testing.T) (b *bucket, endpoint string) {
	b = new(bucket)
	server := httptest.NewServer(b)
	t.Cleanup(server.Close)
	return b, server.URL
}

// begin sends a POST in the background. The returned function waits for the response, checks its
// status, and returns its body.
func (n node) begin(t *testing.T, path, body, key string) (expect func(status int) string) {
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url+"/v1"+path, strings.NewReader(body))
	check(t, err)
	r.Header.Set("Content-Type", "application/json")
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}

	var response *http.Response
	var text []byte
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		response, err = http.DefaultClient.Do(r)
		if err == nil {
			defer response.Body.Close()
			text, err = io.ReadAll(response.Body)
		}
	}()
	return func(status int) string {
		t.Helper()
		<-done
		check(t, err)
		if response.StatusCode != status {
			t.Fatalf("POST %s: got %d %s, want %d", path, response.StatusCode, text, status)
		}
		return string(text)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
