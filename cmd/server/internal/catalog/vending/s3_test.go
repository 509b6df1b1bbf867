package vending_test

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog/vending"
	"github.com/onceberg/onceberg/internal/metadata/fault"
	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
	"github.com/onceberg/onceberg/runtime"
)

// These tests check the requests sent to STS. Those in cmd/server/tests/storage check their effect
// on MinIO.

const role = "arn:aws-cn:iam::123456789012:role/tables"

// recordingSTS is a fake STS that numbers the credentials it issues. It rejects the external IDs
// "wrong" and "packed".
type recordingSTS struct {
	mu       sync.Mutex
	requests []url.Values
}

func (s *recordingSTS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.FormValue("ExternalId") == "wrong" {
		http.Error(w, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>private</Message></Error></ErrorResponse>", http.StatusForbidden)
		return
	}
	if r.FormValue("ExternalId") == "packed" {
		http.Error(w, "<ErrorResponse><Error><Code>PackedPolicyTooLarge</Code><Message>Packed policy consumes 118% of allotted space, "+
			"please use smaller policy.</Message></Error></ErrorResponse>", http.StatusBadRequest)
		return
	}
	s.requests = append(s.requests, r.Form)
	fmt.Fprintf(w, "<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%d</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"+
		"<SessionToken>t</SessionToken><Expiration>%s</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>",
		len(s.requests), time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
}

func newS3(t *testing.T, config vending.Config) (*vending.S3, *recordingSTS, error) {
	sts := new(recordingSTS)
	server := httptest.NewServer(sts)
	t.Cleanup(server.Close)
	config.Role, config.STSEndpoint = cmp.Or(config.Role, role), server.URL
	s, err := vending.NewS3(t.Context(), config, map[string]string{"s3.region": "r", "s3.access-key-id": "a", "s3.secret-access-key": "b"})
	return s, sts, err
}

func TestRequestToAWS(t *testing.T) {
	s, sts, err := newS3(t, vending.Config{ClientEndpoint: "https://public.test"})
	if err != nil {
		t.Fatal(err)
	}
	issued, err := s.Vend(runtime.WithPrincipal(t.Context(), "auth0|é"+strings.Repeat("x", 99)),
		catalog.Storage{Namespace: []string{"a b", "c+"}, Name: "t/", Location: `s3a://b/*?${x}"表/`})
	if err != nil {
		t.Fatal(err)
	}
	const keys = `${*}${?}${$}{x}\"\u8868/*"`
	request := sts.requests[0]
	policy := request.Get("Policy")
	if !strings.Contains(policy, `["s3:GetObject"],"Resource":["arn:aws-cn:s3:::b/`+keys) || !strings.Contains(policy, `"s3:prefix":["`+keys) ||
		request.Get("RoleArn") != role || request.Get("RoleSessionName") != "onceberg-auth0__"+strings.Repeat("x", 48) {
		t.Errorf("AssumeRole request = %v, want the escaped keys in its policy, the role and a sanitized session name", request)
	}
	if c := issued[0].Config; c["s3.endpoint"] != "https://public.test/" || issued[0].Prefix != `s3a://b/*?${x}"表/` ||
		c["client.refresh-credentials-endpoint"] != "v1/namespaces/a%20b%1Fc%2B/tables/t%2F/credentials" {
		t.Errorf("Vend = %v, want the public endpoint, the table's prefix and an escaped refresh endpoint", issued)
	}
}

// Credentials are reused for a quarter of their lifetime, for the same principal, location and
// access.
func TestReuse(t *testing.T) {
	var passed time.Duration
	s, _, err := newS3(t, vending.Config{Now: func() time.Time { return time.Now().Add(passed) }})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		minutes          time.Duration
		principal, table string
		writable         bool
		want             string
	}{
		{0, "alice", "t", true, "1"},
		{0, "alice", "t", false, "2"},
		{0, "alice", "u", true, "3"},
		{0, "bob", "t", true, "4"},
		{10, "alice", "t", true, "1"},
		{16, "alice", "t", true, "5"},
	} {
		passed = c.minutes * time.Minute
		issued, err := s.Vend(runtime.WithPrincipal(t.Context(), c.principal), catalog.Storage{Location: "s3://b/" + c.table, Writable: c.writable})
		if err != nil || issued[0].Config["s3.access-key-id"] != c.want {
			t.Errorf("%+v: Vend = %v, %v, want access key %s", c, issued, err, c.want)
		}
	}
}

func TestErrors(t *testing.T) {
	for word, config := range map[string]vending.Config{"role": {Role: "tables"}, "lifetime": {Lifetime: time.Minute}} {
		if _, _, err := newS3(t, config); err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("want an error containing %q, got %v", word, err)
		}
	}
	s, _, err := newS3(t, vending.Config{ExternalID: "wrong"})
	if err != nil {
		t.Fatal(err)
	}
	for location, want := range map[string]fault.Kind{
		"s3://b/t": fault.Denied, "s3://*/t": fault.Forbidden, "s3://b/" + strings.Repeat("x", 1000): fault.Forbidden,
	} {
		if _, err := s.Vend(t.Context(), catalog.Storage{Location: location}); !fault.Is(err, want) || strings.Contains(err.Error(), "private") {
			t.Errorf("Vend(%q) = %v, want kind %v without private details", location, err, want)
		}
	}
	if issued, err := s.Vend(t.Context(), catalog.Storage{Location: "gs://b/t"}); err != nil || len(issued) > 0 {
		t.Errorf("Vend outside S3 = %v, %v, want no credentials and no error", issued, err)
	}
}

// AWS also limits the compressed size of a policy. A retry cannot help, so the client gets the table without credentials.
func TestPackedPolicyTooLarge(t *testing.T) {
	s, _, err := newS3(t, vending.Config{ExternalID: "packed"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Vend(t.Context(), catalog.Storage{Location: "s3://b/t"})
	if !fault.Is(err, fault.Forbidden) || !strings.Contains(err.Error(), "118%") || !strings.Contains(err.Error(), "Use shorter directory paths") {
		t.Error(err)
	}
}
