package binding_test

import (
	"encoding/hex"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/store"
)

// Records survive upgrades, so the values in this file must not change. A new hash needs a new
// version.
const (
	storedBody = `{"name":"t"}`
	hashV1     = "b4c46f84d42356e07473eb90b8fd38c25511451637e2cf0e9ac5e7fea2486c0e"
	hashV2     = "56a4c0854255b62a42a914dd7d9353237c42095cee11158af0178be18dc7b6cc"
)

func storedBinding(suffix, request string) store.Binding {
	stored := store.Binding{Operation: "createTable " + tables + suffix}
	hex.Decode(stored.Principal[:], []byte("2bd806c97f0e00af1a1fc3328fa763a9269723c8db8fac4f93af71db186d6e90"))
	hex.Decode(stored.Request[:], []byte(request))
	return stored
}

func TestBindingStoredFormat(t *testing.T) {
	for _, c := range []struct {
		request      *binding.Request
		suffix, hash string
	}{
		{newRequest(tables, storedBody), " hash=2", hashV2},
		{newRequest(tables, "{\"name\":\"t\xff\"}"), " hash=2", "02ee44484ed69193ba40ea07693b611b756049e071684f0b5c6fe9d7d9e9375e"}, // invalid UTF-8
		{withFields("main", "x"), " hash=3", "35294daf2e7113244b3112a8c36a5b5e72e96635e7558d899084a232df4b9847"},
		{request: onBranch(""), suffix: " hash=3", hash: hashV2}, // an absent selector adds nothing
		{
			newForm("a", "x"), " hash=2 form=5e6afcb4258f8a04082096405f3aff07f111989da841f6fab4ee6f33460dc7ce",
			"8142dac039f810f7c9df676f2abeb373af05d9ee975771c0762cfd51b98d5035",
		},
	} {
		if got, want := c.request.Binding(), storedBinding(c.suffix, c.hash); got != want {
			t.Errorf("Binding = %v, want %v", got, want)
		}
	}
}

func TestOldRecordsMatchOnlyTheirRequest(t *testing.T) {
	for _, stored := range []store.Binding{storedBinding("", hashV1), storedBinding("", hashV2), storedBinding(" hash=2 tenant=X-Org=1", hashV2)} {
		for _, body := range []string{storedBody, "{}"} {
			r := newRequest(tables, body)
			if got, err := r.Matches(r.Binding(), stored); got != (body == storedBody) || err != nil {
				t.Errorf("body %s with record %v: Matches = %v, %v, want %v", body, stored, got, err, body == storedBody)
			}
		}
	}
}

func TestUnknownHashVersionIsAnError(t *testing.T) {
	for _, r := range []*binding.Request{newRequest(tables, storedBody), onBranch("main")} {
		if got, err := r.Matches(r.Binding(), storedBinding(" hash=99", hashV1)); got || err == nil {
			t.Errorf("selectors %v: Matches = %v, %v, want an error", r.Selectors, got, err)
		}
	}
}

func TestStoredDigests(t *testing.T) {
	r := newRequest(tables, "").HTTP
	r.Header.Set("Polaris-Realm", "alice")
	commit := binding.NewCommitHash(tables + "/t?")
	commit.Write([]byte(storedBody))
	for _, c := range []struct{ name, got, want string }{
		{"Digest", binding.Digest("key", "ab", "c"), "cf3fbc6390dfc52e3ff10639"},
		{"DeriveKey", binding.DeriveKey("alice", "order-1234"), "7f989356-98c2-8592-ede1-15a3b8d594dd"},
		{"CommitHash", commit.Key(), "15b7fe2e-aa85-8839-eae0-f9454d8dab78"},
		{"Tenant", binding.Tenant(r, []string{"x-org"}), " tenant=Polaris-Realm=2bd806c97f0e00af1a1fc332&X-Org=e3b0c44298fc1c149afbf4c8"},
	} {
		if c.got != c.want {
			t.Errorf("%s = %q, want %q", c.name, c.got, c.want)
		}
	}
}
