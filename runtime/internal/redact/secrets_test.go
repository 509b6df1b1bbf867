package redact_test

import (
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/redact"
	"github.com/onceberg/onceberg/store"
)

const signedURL = "https://bucket.example/file?X-Amz-Signature=0123456789abcdef"

func TestOnlyReplayHeadersAreStored(t *testing.T) {
	policy := redact.Policy{Headers: []string{"X-Declared", "Content-Length"}}
	header := http.Header{"ETag": {"1"}, "X-Declared": {"2"}, "Set-Cookie": {"3"}, "Content-Length": {"4"}, "Location": {signedURL}}
	got := outcome.New(201, policy.SafeHeader(header))
	header["ETag"][0] = "changed later"
	want := &store.Outcome{Status: 201, Kind: "omitted", Header: http.Header{"ETag": {"1"}, "X-Declared": {"2"}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("New = %+v, want %+v", got, want)
	}
	policy.StoredFields = []string{"location"}
	if policy.SafeHeader(header).Get("Location") != signedURL {
		t.Error("SafeHeader dropped or changed the Location header, want it stored because it is in StoredFields")
	}
}

func TestRemoveSecrets(t *testing.T) {
	for _, c := range []struct {
		pointer    string
		entries    bool
		body, want string // An empty result means that the body must not be stored.
	}{
		{"/s", false, `{"n":9007199254740993,"s":1}`, `{"n":9007199254740993}`},
		{"/s", false, `{ "z":1, "a":2 }`, `{ "z":1, "a":2 }`},
		{"/a~1b~0", false, `{"a/b~":1}`, `{}`},
		{"/1", false, `[1,2,3]`, `[1,null,3]`},
		{"/*/s", false, `[{"s":1},{"s":2}]`, `[{},{}]`},
		{"/**/s", false, `{"a":[{"s":1}],"s":2}`, `{"a":[{}]}`},
		{"/c", true, `{"c":{"region":"r","token":"x"}}`, `{"c":{"region":"r"}}`},
		{pointer: "/c", body: `{"c":{"region":"r"}}`, want: `{}`},
		{pointer: "/**/s", body: `{"a":1,"s":2}`, want: `{"a":1}`},
		{pointer: "/**", body: `{"**":1,"a":2}`, want: `{"a":2}`},
		{pointer: "/1", body: `[1]`, want: `[1]`},
		{pointer: "/a/-1", body: `{"a":[1]}`, want: `{"a":[1]}`},
		{"/s", false, `s=1`, ""},
		{"/s", false, `{} {"s":1}`, ""},
		{"/s", false, `[{"s":1}]`, ""},
		{"/s", false, `"text"`, ""},
	} {
		secrets := []redact.Secret{{Pointer: c.pointer, Entries: c.entries}}
		if got, ok := redact.RemoveSecrets([]byte(c.body), secrets); string(got) != c.want || ok != (c.want != "") {
			t.Errorf("RemoveSecrets(%s, %s) = %s, %v, want %s", c.body, c.pointer, got, ok, c.want)
		}
		if got := redact.HasSecret([]byte(c.body), secrets); got != (c.body != c.want) {
			t.Errorf("HasSecret(%s, %s) = %v, want %v", c.body, c.pointer, got, !got)
		}
	}
}

func TestPolicySelectsSecretFields(t *testing.T) {
	const body = `{"a/b":["plain","` + signedURL + `"],"s3.secret-access-key":"x",` +
		`"config":{"token":"01234567","region":"r"},"storage-credentials":[{}]}`
	for want, policy := range map[string]redact.Policy{
		"/a~1b/1 /s3.secret-access-key /config/token":                      {},
		"/a~1b/1 /s3.secret-access-key /config/token /storage-credentials": {UsesIcebergNames: true},
		"/declared /s3.secret-access-key /config/token": {
			Secrets: []redact.Secret{{Pointer: "/declared"}}, StoredFields: []string{"a/b"},
		},
	} {
		var pointers []string
		for _, secret := range policy.SecretsIn([]byte(body)) {
			pointers = append(pointers, secret.Pointer)
		}
		if got := strings.Join(pointers, " "); got != want {
			t.Errorf("SecretsIn with policy %+v = %s, want %s", policy, got, want)
		}
	}
}

func TestOrdinaryDataIsNotSecret(t *testing.T) {
	policy := redact.Policy{UsesIcebergNames: true}
	for name, body := range map[string]string{
		"a branch named like a secret":    `{"refs":{"session":{"snapshot-id":1}}}`,
		"a number named like a setting":   `{"s3.session-count":1}`,
		"a number in a settings map":      `{"config":{"workers":4}}`,
		"a nested string named config":    `{"summary":{"config":"nightly"}}`,
		"an empty list of credentials":    `{"storage-credentials":[]}`,
		"a flag named like credentials":   `{"vends-credentials":true}`,
		"plain text without a signed URL": `done`,
	} {
		if secrets := policy.SecretsIn([]byte(body)); redact.HasSecret([]byte(body), secrets) {
			t.Errorf("%s: HasSecret(%s, %v) = true, want false", name, body, secrets)
		}
	}
}

func TestSecretsInFieldMatchesWholeBody(t *testing.T) {
	policy := redact.Policy{UsesIcebergNames: true}
	for value, want := range map[string][]redact.Secret{
		`{"properties":{"owner":"a?b"}}`:             nil,
		`{"properties":{"token":"x"}}`:               {{Pointer: "/metadata/properties/token"}},
		`{"a":["` + signedURL + `"]}`:                {{Pointer: "/metadata/a/0"}},
		`{"a":"` + signedURL:                         {{Pointer: ""}},
		`{},"metadata":{"properties":{"token":"x"}}`: {{Pointer: "/metadata/properties/token"}},
	} {
		inBody := policy.SecretsIn([]byte(`{"metadata":` + value + `}`))
		if got := policy.SecretsInField("metadata", []byte(value)); !slices.Equal(got, want) || !slices.Equal(inBody, want) {
			t.Errorf("%s has the secrets %v as a field and %v in a body, want %v", value, got, inBody, want)
		}
	}
}
