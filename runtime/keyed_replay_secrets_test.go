package runtime_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

func TestSecretsAreNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const body = `{"metadata-location":"s3://w/1","metadata":{"snapshot-id":9007199254740993,"a":"<&>"},` +
			`"config":{"s3.access-key-id":"hidden","s3.secret-access-key":"hidden","client.region":"eu"},` +
			`"storage-credentials":[{"prefix":"s3://w","config":{"s3.secret-access-key":"hidden"}}]}`
		const table = `"metadata":{"snapshot-id":9007199254740993,"a":"<&>"},"metadata-location":"s3://w/1"}`
		const stored = `{"config":{},` + table
		server := newServer(t, respondWith(200, body))
		r := request{key: newKey()}
		server.send(r).want(200, body)
		if got := string(server.record(r.key).Outcome.Payload); got != stored {
			t.Errorf("stored body = %s, want %s", got, stored)
		}
		server.send(r).wantReplay(200, `{"config":{"client.region":"eu"},`+table)
	})
}

func TestSettingsAreEncryptedForTheirCaller(t *testing.T) {
	t.Parallel()
	const (
		anns   = `"config":{"sk":"ann.s"},"labels":{"object-labels":{"top.secret":"ann.s"}},` + tableFields
		loaded = `"config":{"sk":"loaded"},` + tableFields
	)
	for name, test := range map[string]struct {
		user          string
		isOnOtherNode bool
		hasSealKey    bool
		want          string
	}{
		"the first caller": {user: "ann", want: anns},
		"another reader":   {user: "bob", want: loaded},
		"another SealKey":  {user: "ann", isOnOtherNode: true, hasSealKey: true, want: loaded},
		"no SealKey":       {user: "ann", isOnOtherNode: true, want: anns},
	} {
		t.Run(name, func(t *testing.T) {
			server := serveAndLoad(t, anns, loaded, "", func(cfg *runtime.Config) {
				if test.hasSealKey {
					cfg.SealKey = bytes.Repeat([]byte("k"), 32)
				}
			})
			r := request{key: newKey(), header: bearer("ann")}
			server.send(r)
			if stored := server.record(r.key).Outcome; strings.Contains(fmt.Sprint(stored.Header, string(stored.Payload)), "ann.s") {
				t.Errorf("the record has %v %s, want no readable setting", stored.Header, stored.Payload)
			}
			if test.isOnOtherNode {
				otherKey := func(cfg *runtime.Config) { cfg.SealKey = make([]byte, 32) }
				server = newServerWithStore(t, server.store, respondWith(200, "{"+loaded+"}"), otherKey)
				server.http = runtime.Protect(server.http, server.guard)
			}
			r.header = bearer(test.user)
			server.send(r).wantReplay(200, "{"+test.want+"}")
		})
	}
}

func TestRemoveSecrets(t *testing.T) {
	t.Parallel()
	field := func(pointer string) []runtime.Secret { return []runtime.Secret{{Pointer: pointer}} }
	entries := func(pointer string) []runtime.Secret { return []runtime.Secret{{Pointer: pointer, Entries: true}} }
	for _, test := range []struct {
		name    string
		secrets []runtime.Secret
		body    string
		stored  string // empty if the body must not be stored
	}{
		{"no secret in the body", field("/token"), "{ \"b\": 1.50,\n\"a\" :2}", "{ \"b\": 1.50,\n\"a\" :2}"},
		{"field", field("/token"), `{"token":"x","n":1e400}`, `{"n":1e400}`},
		{"null", field("/token"), `{ "token":null}`, `{ "token":null}`},
		{"escaped name", field("/token"), `{"\u0074oken":"x"}`, `{}`},
		{"nested field", field("/a/b"), `{"a":{"b":"x","c":[1]},"b":2}`, `{"a":{"c":[1]},"b":2}`},
		{"escaped pointer", field("/a~1b/c~0d"), `{"a/b":{"c~d":1,"e":2}}`, `{"a/b":{"e":2}}`},
		{"field of array elements", field("/l/*/t"), `{"l":[{"t":1,"u":2},{"u":3},4]}`, `{"l":[{"u":2},{"u":3},4]}`},
		{"array elements", field("/l/*"), `{"l":["x",null,"y"]}`, `{"l":[null,null,null]}`},
		{"field of object members", field("/m/*/t"), `{"m":{"a":{"t":1},"b":{"u":2}}}`, `{"m":{"a":{},"b":{"u":2}}}`},
		{"settings", entries("/c"), `{"c":{"a.token":"x","a.url":"y"}}`, `{"c":{"a.url":"y"}}`},
		{"URL with a password", entries("/c"), `{"c":{"a":"http://u:p@h","b":"http://h"}}`, `{"c":{"b":"http://h"}}`},
		{"settings of array elements", entries("/l/*/c"), `{"l":[{"c":{"sas":"x"}},{"c":{"z":"y"}}]}`, `{"l":[{"c":{}},{"c":{"z":"y"}}]}`},
		{"settings that are a string", entries("/c"), `{"c":"token=x"}`, `{}`},
		{"two fields", append(field("/a"), field("/b")...), `{"a":1,"b":2,"c":3}`, `{"c":3}`},
		{"field of a string", field("/a/b/c"), `{"a":"x"}`, `{"a":"x"}`},
		{"body is an array", field("/token"), `[{"token":"x"}]`, ``},
		{"field of the body's elements", field("/*/token"), `[{"token":"x","n":1}]`, `[{"n":1}]`},
		{"body is null", field("/token"), `null`, `null`},
		{"undeclared setting", nil, `{"a":[{"s3.secret-access-key":"x","s3.region":"eu"}]}`, `{"a":[{"s3.region":"eu"}]}`},
		{"undeclared property", nil, `{"f":{"properties":{"password":"x","url":"jdbc://u:p@h","o":"y"}}}`, `{"f":{"properties":{"o":"y"}}}`},
		{"undeclared credentials", nil, `{"t":{"kms-credentials":[{"k":"x"}],"n":1}}`, `{"t":{"n":1}}`},
		{"undeclared signed URL", nil, `{"m":{"s3://b/a":"https://b/a?e=1\u0026X-Amz-Signature=x","b":"https://b/b?e=1"}}`, `{"m":{"b":"https://b/b?e=1"}}`},
		{"one signed element", nil, `[{"href":"https://b/a?page=2"},{"href":"https://b/a?sig=x"}]`, `[{"href":"https://b/a?page=2"},{}]`},
		{"setting of another library", nil, `{"o":{"kafka.sasl.password":"x","adls.sas-token.a":"x"}}`, `{"o":{}}`},
		{"files, hosts and partitions", nil, `{"tokenizer.json":"a","session.example.com":"b","partitions.token=1":"c"}`, `{"tokenizer.json":"a","session.example.com":"b","partitions.token=1":"c"}`},
		{"property that is a flag", nil, `{"properties":{"private":true}}`, `{"properties":{"private":true}}`},
		{"body is a signed URL", nil, `https://b/a?sv=1&sig=x`, ``},
		{"signed URL in a text", nil, "Your file:\nhttps://b/a?X-Amz-Signature=x\n", ``},
		{"signed URL in XML", nil, `<r><url>https://b/a?sv=1&amp;sig=x</url></r>`, ``},
		{"signed URL in a form", nil, `n=1&url=https%3A%2F%2Fb%2Fa%3Fsv%3D1%26sig%3Dx`, ``},
		{"signed URL in a sentence", nil, `{"n":1,"note":"see https://b/a?sig=x today"}`, `{"n":1}`},
		{"URL without a signature", nil, `["https://b/a?page=2&amp;design=x sig=1"]`, `["https://b/a?page=2&amp;design=x sig=1"]`},
		{"names that are no settings", nil, `{"next-page-token":"x","s3://b/session.csv":"y","a.sessions":1}`, `{"next-page-token":"x","s3://b/session.csv":"y","a.sessions":1}`},
		{"body is a string", field("/token"), `"token x"`, ``},
		{"invalid JSON", field("/token"), `{"token":"x"`, ``},
		{"text after the object", field("/token"), `{"raw":{}}},"token":"x"}`, ``},
		{"field at any depth", field("/a/**/t"), `{"a":{"t":1,"l":[{"b":{"t":2,"u":3}}]},"t":4}`, `{"a":{"l":[{"b":{"u":3}}]},"t":4}`},
		{"operation without secrets", nil, `["x"]`, `["x"]`},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				server := newServer(t, respondWith(200, test.body))
				op := *createTable
				op.Secrets = test.secrets
				server.http = server.guard.Handler(&op, "/v1/x", server.handle)
				key := newKey()
				server.send(request{path: "/v1/x", key: key}).want(200, test.body)
				outcome := server.record(key).Outcome
				if diff := cmp.Diff(test.stored, string(outcome.Payload)); diff != "" {
					t.Errorf("stored body (-want +got)\n%s", diff)
				}
				if omitted := outcome.Kind == store.KindOmitted; omitted != (test.stored == "") {
					t.Errorf("outcome kind = %q, want omitted = %t", outcome.Kind, !omitted)
				}
			})
		})
	}
}

func TestSignedLocationIsNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for location, stored := range map[string]string{"https://w/a?v=1": "https://w/a?v=1", "https://w/a?v=1&Signature=x": ""} {
			server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
				w.Header().Set("Location", location)
				return respondWith(200, `{}`)(w, r)
			})
			r := request{key: newKey()}
			server.send(r).want(200, `{}`)
			if got := server.record(r.key).Outcome.Header.Get("Location"); got != stored {
				t.Errorf("stored Location = %q, want %q", got, stored)
			}
		}
	})
}

// A client needs the status and the type of a refusal, so the record keeps the body without its signatures.
func TestSignatureInErrorIsNotStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, body := range []string{
			`{"error":{"message":"cannot read \"https://w/a?X-Amz-Security-Token=SECRET\u0026X-Amz-Signature=SECRET\"","code":409}}`,
			`<Error><Resource>https://w/a?sig=SECRET&amp;sv=1</Resource></Error>`,
		} {
			server, r := newServer(t, respondWith(409, body)), request{key: newKey()}
			server.send(r).want(409, body)
			server.send(r).wantReplay(409, strings.ReplaceAll(body, "SECRET", "REMOVED"))
		}
	})
}

// protectCatalog returns a server behind Protect that answers every request with the body from
// respond.
func protectCatalog(t *testing.T, respond func() string) *testServer {
	server, mux := newServer(t, nil), http.NewServeMux()
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, respond())
	})
	server.http = runtime.Protect(mux, server.guard)
	return server
}

// The operations of Protect do not declare these credentials, as if the server had a newer spec.
func TestReplayRenewsNewKindsOfCredentials(t *testing.T) {
	t.Parallel()
	const table = `"metadata":{"table-uuid":"u"},"metadata-location":"s3://w/1"`
	const keys, storage = `"key-management-credentials":[{"config":{"k":"vended-N"}}]`, `"storage-credentials":[{"config":{"k":"vended-N"}}]`
	for name, test := range map[string]struct{ path, body string }{
		"one kind":                        {tablesPath, `{` + keys + `,` + table + `}`},
		"two kinds":                       {tablesPath, `{` + keys + `,` + table + `,` + storage + `}`},
		"signed URL":                      {tablesPath, `{` + table + `,"url":"https://w/1?sig=vended-N"}`},
		"property, and an unknown member": {tablesPath, `{"metadata":{"properties":{"password":"vended-N"},"table-uuid":"u"},"metadata-location":"s3://w/1","new":1}`},
		"plan":                            {tablesPath + "/t/plan", `{"pre-signed-urls":{"s3://w/a":"https://w/a?X-Amz-Signature=vended-N"}}`},
		"task of plan":                    {tablesPath + "/t/tasks", `{"file-scan-tasks":[{"data-file":{"file-path":"https://w/a?X-Goog-Signature=vended-N"}}]}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var current atomic.Value
				server := protectCatalog(t, func() string { return current.Load().(string) })
				r := request{path: test.path, key: newKey()}
				for _, credential := range []string{"vended-1", "vended-2"} {
					body := strings.ReplaceAll(test.body, "vended-N", credential)
					current.Store(body)
					if got := server.send(r); got.Code != 200 || got.Body.String() != body {
						t.Errorf("request returned %d %s, want 200 %s", got.Code, got.Body, body)
					}
				}
				if stored := string(server.record(r.key).Outcome.Payload); strings.Contains(stored, "vended") {
					t.Errorf("stored body = %s, want no vended credentials", stored)
				}
			})
		})
	}
}

// The guard recognizes secret settings by their names. Iceberg's clients use these names.
func TestSecretSettings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		secret := []string{
			"token", "TOKEN", "s3.access-key-id", "s3.secret-access-key", "s3.session-token", "s3.sse.key", "gcs.oauth2.token",
			"adls.sas-token.account.dfs.core.windows.net", "adls.auth.shared-key.account.key", "adls.connection-string.sas",
			"credential", "credentials", "oauth2-client-secret", "rest.signer.signature", "password", "jdbc.password",
			"private_key", "client.private-key", "gcs.encryption-key", "gcs.decryption-key", "header.Authorization", "apiKey",
			"accessKey", "bearer", "io.passphrase", "adls.connection-string.account", "header.Cookie",
		}
		public := []string{
			"client.region", "s3.endpoint", "s3.path-style-access", "io-impl", "uri", "warehouse", "s3.signer.uri", "gcs.project-id",
			"write.format.default", "disaster.recovery", "cache-enabled", "s3.delete-enabled", "owner", "prefix", "keyspace", "signer",
		}
		server := newServer(t, nil)
		for _, name := range append(secret, public...) {
			server.setHandler(respondWith(200, `{"config":{"`+name+`":"v"}}`))
			r := request{key: newKey()}
			server.send(r)
			stored := strings.Contains(server.send(r).Body.String(), name)
			if want := slices.Contains(public, name); stored != want {
				t.Errorf("%s stored = %t, want %t", name, stored, want)
			}
		}
	})
}

func TestStoredFields(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const kept = `"files":{"s3.token":"a"},"upload":"https://w/a?sig=x"}`
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			w.Header().Set("Location", "https://w/a?sig=x")
			return respondWith(200, "{"+kept)(w, r)
		})
		op := &runtime.Operation{
			ID: "share", Method: http.MethodPost, Path: "/share", Idempotent: true, KeyHeader: keyHeader,
			Rule: &runtime.Rule{Effect: "unknown"}, StoredFields: []string{"Upload", "files", "Location"},
		}
		server.http = server.guard.Handler(op, op.Path, server.handle)
		r := request{path: op.Path, key: newKey()}
		server.send(r)
		if kind := server.record(r.key).Outcome.Kind; kind != store.KindBody {
			t.Errorf("outcome kind = %q, want %q", kind, store.KindBody)
		}
		if location := server.send(r).wantReplay(200, "{"+kept).Header().Get("Location"); location != "https://w/a?sig=x" {
			t.Errorf("replay's Location = %q, want https://w/a?sig=x", location)
		}
	})
}

// The guard of this server cannot read, and the client asks for no credentials.
func TestPlanIsNeverReplayedWithoutItsFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const body = `{"file-scan-tasks":[{"data-file":{"file-path":"https://w/a?X-Amz-Signature=x"}}]}`
		server := newServer(t, respondWith(200, body))
		op := &runtime.Operation{ID: "fetchScanTasks", Method: http.MethodPost, Path: loadTable.Path + "/tasks", Idempotent: true, KeyHeader: keyHeader}
		server.http = server.guard.Handler(op, "/v1/namespaces/{namespace}/tables/{table}/tasks", server.handle)
		r := request{path: tablePath + "/tasks", key: newKey()}
		server.send(r).want(200, body)
		server.send(r).want(200, body)
	})
}

// Ann's and Bob's requests differ only in one header. Ann may write, and Bob only read.
func TestOtherCallerNeverGetsStorageKey(t *testing.T) {
	t.Parallel()
	const key = "fK3v9Qp2mXw8RtY4Bc7HsD"
	for _, path := range []string{"/v1/namespaces/n/tables", tablePath} {
		for _, header := range []string{"Authorization", "X-Sid", "X-Ticket"} {
			for _, field := range []string{"config", "storage-config", "Config"} {
				anns, bobs := `"`+field+`":{"sk":"`+key+`"},`+tableFields, `"`+field+`":{"sk":"bob.s"},`+tableFields
				server := serveAndLoad(t, anns, bobs, "", func(*runtime.Config) {})
				r := request{path: path, key: newKey(), header: http.Header{header: {"5f1c09d27be84a36a1f0"}}}
				server.send(r)
				if stored := server.record(r.key).Outcome; strings.Contains(fmt.Sprint(stored.Header, string(stored.Payload)), key) {
					t.Errorf("the record has %v %s, want no readable setting", stored.Header, stored.Payload)
				}
				r.header = http.Header{header: {"90be37c1d4a2485f8c6e"}}
				if got := server.send(r); got.Code != 200 || strings.Contains(got.Body.String(), key) || !strings.Contains(got.Body.String(), "bob.s") {
					t.Errorf("%s, %s: Bob got %d %s, want the %s of his own load", path, header, got.Code, got.Body, field)
				}
			}
		}
	}
}
