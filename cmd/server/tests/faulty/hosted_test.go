package faulty

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/onceberg/onceberg/conformance"
)

type suite func(context.Context, conformance.Target, conformance.Options) (*conformance.Report, error)

func expectPasses(t *testing.T, run suite, target conformance.Target, only ...string) {
	t.Helper()
	report, err := run(t.Context(), target, conformance.Options{Only: only, Parallel: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Results {
		if r.Status != conformance.Pass || report.Leftovers != nil {
			t.Errorf("%s/%s: %s: %s; leftovers %q", r.Operation, r.Case, r.Status, r.Finding, report.Leftovers)
		}
	}
}

// The server computes each signature again with the signer of the AWS SDK, which the suites do not use.
func TestSigV4(t *testing.T) {
	t.Parallel()
	keys := aws.Credentials{AccessKeyID: "example-id", SecretAccessKey: "example-secret", SessionToken: "example-session"}
	server := startCatalog(t, newFullCatalog(t), when(func(c *call) bool {
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(c.text)))
		again := httptest.NewRequest(c.Method, "http://"+c.Host+c.RequestURI, nil)
		again.Header.Set("X-Amz-Content-Sha256", hash)
		at, _ := time.Parse("20060102T150405Z", c.Header.Get("X-Amz-Date"))
		err := signer.NewSigner().SignHTTP(c.Context(), keys, again, hash, "glue", "eu-west-1", at)
		return err != nil || again.Header.Get("Authorization") != c.Header.Get("Authorization")
	}, respond(403)))
	target := conformance.Target{URL: server, SigV4: &conformance.SigV4{
		Service: "glue", Region: "eu-west-1", AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
	}}
	expectPasses(t, conformance.RunCatalog, target, "createTable/name-*", "listNamespaces/pa*", "*/invalid-token", "*Exists/exists")
}

// The server accepts each token for five requests, although it promises an hour.
func TestTokenRenewal(t *testing.T) {
	t.Parallel()
	var issued, uses atomic.Int64
	server := startCatalog(t, newFullCatalog(t), firstOf(
		on("getToken", func(*call) *response {
			uses.Store(0)
			return jsonResponse(fmt.Sprintf(`{"access_token":"t%d","expires_in":3600}`, issued.Add(1)))
		}),
		when(func(c *call) bool {
			return uses.Add(1) > 5 || c.Header.Get("Authorization") != fmt.Sprint("Bearer t", issued.Load())
		}, respond(401))))
	expectPasses(t, conformance.RunCatalog, conformance.Target{URL: server, OAuth: &conformance.OAuth{ClientSecret: "secret"}}, "listTables/pages")
}

func TestBaseLocation(t *testing.T) {
	t.Parallel()
	warehouse := t.TempDir()
	server := startCatalog(t, newGuard(newCatalog(t, warehouse)), on("createTable|createView", needs("location")))
	target := conformance.Target{URL: server, Token: Token, BaseLocation: "file:" + warehouse + "/chosen/"}
	expectPasses(t, conformance.RunCatalog, target, "*/reuse-name", "*/own-location", "updateTable/staged-*")
	expectPasses(t, conformance.Run, target, "createTable/replay", "createTable/key-case", "createTable/forms", "createView/concurrent")
}
