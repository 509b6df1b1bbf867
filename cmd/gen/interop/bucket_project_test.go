//go:build interop

package interop_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/manual"
	"github.com/onceberg/onceberg/internal/testkit/minioproc"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

const bucketPage = "use-a-bucket.md"

// bucketProject is the tutorial's server after following bucketPage. It accepts the tokens
// alice-token and bob-token.
type bucketProject struct {
	// reader has a running server.
	reader *reader
	binary string
	// minio is the URL of the store that holds the "lake" bucket.
	minio string
}

// buildBucketProject starts MinIO, then follows the tutorial and bucketPage until the server runs
// on the bucket.
func buildBucketProject(t *testing.T) *bucketProject {
	t.Helper()
	r := newReader(t)
	r.prepareTutorial()
	tutorial := readFile(t, filepath.Join(interop.Root, "docs", "tutorial.md"))
	r.Follow(manual.Between(t, tutorial, "## 1.", "## 6. Test the server"))
	return addBucket(t, r)
}

// addBucket starts MinIO and follows bucketPage until the reader's server runs on the bucket.
func addBucket(t *testing.T, r *reader) *bucketProject {
	t.Helper()
	p := &bucketProject{reader: r, minio: minioproc.Start(t)}
	callS3(t, "PUT", p.minio+"/lake")
	settings := strings.NewReplacer("http://127.0.0.1:9000", p.minio, "us-east-1", minioproc.Region,
		"YOUR-ACCESS-KEY", minioproc.AccessKey, "YOUR-SECRET-KEY", minioproc.SecretKey)
	p.reader.Follow(settings.Replace(bucketSteps(t, "## Add the bucket", "## Try it")))
	p.binary = testproc.Build(t, p.reader.Folder, ".")
	return p
}

// tryBucket follows the section of bucketPage that exercises the bucket with PyIceberg and both
// suites.
func (p *bucketProject) tryBucket(t *testing.T) {
	t.Helper()
	// Without the endpoint and the region, PyIceberg would contact AWS.
	expect(t, "GET "+p.reader.URL+"/v1/config", "", "", 200, `"client.region":"`+minioproc.Region+`","s3.endpoint":"`+p.minio+`"`)
	bin := t.TempDir()
	runShell(t, interop.Root, `go build -o "$1" -ldflags=-s ./cmd/conform`, bin)
	p.reader.AddToPath(bin)
	p.reader.Follow(bucketSteps(t, "## Try it", "## In your own application"))
}

// startNode starts another server on the same database and bucket. The variables, in NAME=VALUE
// form, override those from the pages.
func (p *bucketProject) startNode(t *testing.T, variables ...string) string {
	t.Helper()
	url, _ := testproc.Serve(t, p.command(t, p.binary, variables...))
	return url
}

// command returns a command that runs a server in an empty directory with the pages' variables.
func (p *bucketProject) command(t *testing.T, binary string, variables ...string) *exec.Cmd {
	script := p.reader.Exports + `exec env "$@" "$0" -listen 127.0.0.1:0`
	cmd := exec.Command("bash", append([]string{"-c", script, binary}, variables...)...)
	cmd.Dir = t.TempDir()
	return cmd
}

// callS3 sends MinIO a request without a body and returns the response. It uses curl because this
// module doesn't depend on the SDK.
func callS3(t *testing.T, method, url string) string {
	t.Helper()
	return testproc.Output(t, exec.CommandContext(t.Context(), "curl", "-fsS", "-X", method, url,
		"--aws-sigv4", "aws:amz:"+minioproc.Region+":s3", "--user", minioproc.AccessKey+":"+minioproc.SecretKey))
}

// bucketSteps returns the part of bucketPage between two headings.
func bucketSteps(t *testing.T, from, to string) string {
	t.Helper()
	return manual.Between(t, readFile(t, filepath.Join(interop.Root, "docs", "tasks", bucketPage)), from, to)
}
