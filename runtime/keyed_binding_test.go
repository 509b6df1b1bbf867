package runtime_test

import (
	"context"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// releasedHashes lists the request hashes stored by releases 99eff37 (v1) and a6b550e (v2).
var releasedHashes = []struct {
	request request
	v1, v2  string
}{
	{
		request{path: tablesPath, body: `{"name":"t"}`},
		"b4c46f84d42356e07473eb90b8fd38c25511451637e2cf0e9ac5e7fea2486c0e",
		"56a4c0854255b62a42a914dd7d9353237c42095cee11158af0178be18dc7b6cc",
	},
	{
		request{path: "/v1/p/namespaces/%C3%BC%1Fx+y/tables/t%2B?b=2&a=1&b=1", body: ` {"z":[true,false,null,{}], "a\"b":"\u00e9\n\ud83d\ude00", "a":1, "a":0, "":[]}`},
		"3abc6c25f08e3cfc270356880a263ab1e6fba1e452b1ae764e9c95e987924012",
		"7a5e23a8323d67e8b12c800519f5e9e69877f9aa879e8f1b8b57d61beef98cc5",
	},
	{
		request{path: tablePath, body: `[0,-0.0,1,-12.50,100,0.0012,1E+3,5e-07,9007199254740993,1e9999999999999999,0e9999999999999999]`},
		"595c615ed1eee24042aed3616b16bb2d4da949d29f0675e7b8311c0aaeaedeba",
		"d8cccfe07c3c5013b6a0260ae7c3c32dce318361880809c0ae47abd3c104502c",
	},
	{
		request{path: tablePath, body: `{"b":[` + strings.Repeat(`{"y":"text","x":10},`, 60) + `1],"a":"` + strings.Repeat("x", 600) + `"}`},
		"354ccfa53d5658f20e5c63cad012497ccf665a6a0fa4919f3219e5285bea969d",
		"cae22b396c268c1034f6209697cf835def128f930231f666e5191f72fa1a711b",
	},
	{
		request{path: tablePath, body: strings.Repeat("[", 513) + strings.Repeat("]", 513)},
		"58c6f5916dbef465c7e53dbc7a4810dedbb5619a8dfc91b86d62642c6796adb0",
		"92d90be849fab96ded0bc708406ce18f83b81bf46d50ed94f53cfe76018aa817",
	},
	{
		request: request{path: tablePath, body: strings.Repeat("[", 513) + strings.Repeat("]", 512) + ",[]]"},
		v1:      "1534172c258dae1fa513ead97c2b8d7b9e9b33f322585bd58282c1207d09a27f",
		v2:      "c1a77386033f03bf3e503d0db743207d94d14a4aa3400cf50e062016b10a8358",
	},
	{
		request: request{path: tablePath, body: `{"name":"t"}`, header: http.Header{"Content-Type": {"text/plain"}}},
		v1:      "06a3c93e873d8d3eeb311877fda6263edc5406b2d2fa35d79002234e72bb39aa",
		v2:      "62c553d2d80cd84b08eb16e6863dfae12f7643b83ab2f378fe21bc7e15604eb2",
	},
	{
		request{path: tablePath + "?a=%zz", body: `{"not JSON`},
		"b9ef1244d3932bcf6b5165c98f3fc2cf5ebb8759593ba5c801e3f402a885af3e",
		"a39c7704922c72e024a5fc9e056a471489f2f96b6793f85ca693ad74a4da572e",
	},
	{
		request{method: http.MethodDelete, path: tablePath + "?purgeRequested=true"},
		"4b8bca303033ecc0cf02c165fc2a6c84f27a1a178283f28fa47c3de818e3b5bc",
		"289a706339737f2a98d705f0c25ab28b19e05d6e8f4bd440493708e9f355ae0f",
	},
}

// insertRecord stores a record and returns its key. If final is false, the record is a lost
// attempt's.
func insertRecord(t *testing.T, s store.Store, binding store.Binding, final bool) string {
	t.Helper()
	claim := store.Claim{Key: newKey(), Token: store.NewToken(), Binding: binding, Lease: time.Hour, Retain: time.Hour}
	_, err := s.Reserve(t.Context(), claim)
	if err == nil && final {
		err = s.Finalize(t.Context(), claim.Key, claim.Token, store.Outcome{Status: 204, Kind: store.KindBody}, time.Hour)
	} else if err == nil {
		err = s.Renew(t.Context(), claim.Key, claim.Token, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return claim.Key
}

func TestRecordsAcrossReleases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, mode := range modes {
			for _, test := range releasedHashes {
				server := newServerWithStore(t, newTransactionalStore(t), respondWith(200, "{}"), withMode(mode), func(cfg *runtime.Config) {
					cfg.RefuseRerun = func(context.Context, *runtime.Request) bool { return false }
				})
				r := test.request
				r.key = newKey()
				server.send(r).want(200, "{}")
				binding := server.record(r.key).Binding
				if got := binding.Request.String(); got != test.v2 {
					t.Errorf("request hash of %.40s = %s, want %s, which earlier releases recognize", r.body, got, test.v2)
				}
				binding.Operation = strings.TrimSuffix(binding.Operation, " hash=2")
				for _, hash := range []string{test.v2, test.v1} {
					hex.Decode(binding.Request[:], []byte(hash))
					r.key = insertRecord(t, server.store, binding, true)
					server.send(r).wantReplay(204, "")
					server.send(request{method: r.method, path: r.path, key: r.key, body: "7"}).wantError(422, runtime.TypeKeyReused)
					r.key = insertRecord(t, server.store, binding, false)
					server.send(r).want(200, "{}")
					server.send(r).wantReplay(200, "{}")
				}
				binding.Operation += " hash=3"
				r.key = insertRecord(t, server.store, binding, true)
				typ := "InternalServerException"
				if strings.Contains(r.path, "/tables/") && r.method == "" {
					typ = runtime.TypeStateUnknown // it is a commit
				}
				server.send(r).wantError(500, typ)
				server.wantRuns(3)
			}
		}
	})
}

// Two base paths can be two catalogs, also if the router removes them.
func TestKeyIsBoundToBasePath(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, strip := range []bool{false, true} {
			for _, status := range []int{200, 500} {
				server := newServer(t, respondWith(status, "{}"))
				mux := http.NewServeMux()
				for _, base := range []string{"/a", "/b"} {
					handler := server.guard.Handler(createTable, "/v1/namespaces/{namespace}/tables", server.handle)
					if strip {
						handler = http.StripPrefix(base, handler)
					}
					mux.Handle(base+"/", handler)
				}
				server.http = mux
				key := newKey()
				server.send(request{path: "/a" + tablesPath, key: key}).want(status, "{}")
				server.send(request{path: "/b" + tablesPath, key: key}).wantError(422, runtime.TypeKeyReused)
				server.wantRuns(1)
				server.send(request{path: "/a" + tablesPath, key: key}).check(status, "{}", status == 200)
			}
		}
	})
}

// Over HTTP/2, net/http leaves a client's host field in the header, next to the authority.
func TestHostFieldDoesNotOverrideAuthority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
			return respondWith(200, `{"host":"`+runtime.RequestHeader(r.Context(), "Host")+`"}`)(w, r)
		}, func(cfg *runtime.Config) { cfg.TenantHeaders = []string{"Host"} })
		guarded := server.http
		server.http = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.ProtoMajor = 2
			guarded.ServeHTTP(w, r)
		})
		r := request{path: "http://a.example" + tablesPath, key: newKey(), header: http.Header{"Host": {"closed.example"}}}
		server.send(r).want(200, `{"host":"a.example"}`)
		server.send(r).wantReplay(200, `{"host":"a.example"}`)
		r.path = "http://b.example" + tablesPath
		server.send(r).wantError(422, runtime.TypeKeyReused)
	})
}

func TestHostIsBoundOnlyIfListed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, listed := range [][]string{nil, {"host"}} {
			server := newServer(t, func(w http.ResponseWriter, r *http.Request) error {
				return respondWith(200, `{"host":"`+runtime.RequestHeader(r.Context(), "host")+`"}`)(w, r)
			}, func(cfg *runtime.Config) { cfg.TenantHeaders = listed })
			key := newKey()
			sendTo := func(host string) *response {
				return server.send(request{path: "http://" + host + tablesPath, key: key})
			}
			sendTo("a.example").want(200, `{"host":"a.example"}`)
			sendTo("A.example").wantReplay(200, `{"host":"a.example"}`)
			if listed == nil {
				sendTo("b.example").wantReplay(200, `{"host":"a.example"}`)
			} else {
				sendTo("b.example").wantError(422, runtime.TypeKeyReused)
			}
		}
	})
}
