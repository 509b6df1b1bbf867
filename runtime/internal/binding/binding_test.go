package binding_test

import (
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
	"github.com/onceberg/onceberg/store"
)

const tables = "/v1/namespaces/ns/tables"

func newRequest(target, body string) *binding.Request {
	r := httptest.NewRequest("POST", target, nil)
	values, _ := pathmatch.Match(strings.Split("/v1/namespaces/{namespace}/tables", "/"), r.URL.EscapedPath())
	return &binding.Request{HTTP: r, OperationID: "createTable", PathValues: values, Body: []byte(body), Principal: "alice"}
}

// withFields returns a request with a selector and a credential in its query.
func withFields(branch, token string) *binding.Request {
	r := newRequest(tables+"?a=1&token="+token, "")
	r.HTTP.Header.Set("X-Branch", branch)
	r.Selectors = []httpmsg.Field{{In: "header", Name: "X-Branch"}}
	r.Credentials = []httpmsg.Field{{In: "query", Name: "token"}}
	return r
}

// onBranch returns a request whose operation has a selector, which is omitted if branch is empty.
func onBranch(branch string) *binding.Request {
	r := newRequest(tables, storedBody)
	r.Selectors = []httpmsg.Field{{In: "header", Name: "X-Branch"}}
	if branch != "" {
		r.HTTP.Header.Set("X-Branch", branch)
	}
	return r
}

func withQueryToken(token string) *binding.Request {
	r := newRequest(tables+"?token="+token, "")
	r.Credentials = []httpmsg.Field{{In: "query", Name: "token"}}
	return r
}

func newForm(boundary, content string) *binding.Request {
	r := newRequest(tables, "--"+boundary+"\r\nContent-Disposition: form-data; name=f\r\n\r\n"+content+"\r\n--"+boundary+"--")
	r.HTTP.Header.Set("Content-Type", "multipart/form-data; boundary="+boundary)
	return r
}

func TestMatchesRecognizesRetries(t *testing.T) {
	plain := newRequest(tables, "")
	otherOperation := newRequest(tables, "")
	otherOperation.OperationID = "other"
	stripped := newRequest("/base"+tables, "")
	stripped.HTTP.URL.Path = tables
	rewritten := newRequest(tables, "")
	rewritten.HTTP.URL.Path = "/tenant" + tables
	for name, c := range map[string]struct {
		first, second *binding.Request
		want          bool
	}{
		"another spelling of JSON":     {newRequest(tables, `{"a":1,"b":"x"}`), newRequest(tables, `{ "b":"\u0078", "a":1.0 }`), true},
		"another order of the query":   {newRequest(tables+"?a=1&b=2", ""), newRequest(tables+"?b=2&a=1", ""), true},
		"another encoding of the path": {plain, newRequest("/v1/namespaces/%6Es/tables", ""), true},
		"another token":                {withFields("main", "x"), withFields("main", "y"), true},
		"another boundary":             {newForm("a", "x"), newForm("b", "x"), true},
		"a record without selectors":   {newRequest(tables+"?a=1&token=x", ""), withFields("main", "x"), true},
		"another operation":            {plain, otherOperation, false},
		"another large number":         {newRequest(tables, "9007199254740992"), newRequest(tables, "9007199254740993"), false},
		"another query":                {newRequest(tables+"?ab=c", ""), newRequest(tables+"?a=bc", ""), false},
		"another base path":            {plain, newRequest("/base"+tables, ""), false},
		"a stripped base path":         {plain, stripped, false},
		"another selector":             {withFields("main", "x"), withFields("test", "x"), false},
		"another form":                 {newForm("a", "x"), newForm("a", "y"), false},

		"another token without selectors": {first: withQueryToken("x"), second: withQueryToken("y"), want: true},
		"an added selector":               {first: onBranch(""), second: onBranch("test")},
		"a base path added by middleware": {first: plain, second: rewritten},
		"another base path in a record without selectors": {
			first:  newRequest("/base"+tables, storedBody),
			second: onBranch("main"),
		},
	} {
		if got, err := c.second.Matches(c.second.Binding(), c.first.Binding()); got != c.want || err != nil {
			t.Errorf("%s: Matches = %v, %v, want %v", name, got, err, c.want)
		}
	}
}

func TestMatchesWithoutStoredOperation(t *testing.T) {
	stored := onBranch("").Binding()
	stored.Operation = ""
	for branch, want := range map[string]bool{"": true, "test": false} {
		r := onBranch(branch)
		if got, err := r.Matches(r.Binding(), stored); got != want || err != nil {
			t.Errorf("branch %q: Matches = %v, %v, want %v", branch, got, err, want)
		}
	}
}

func hasSameTenant(stored string, r *http.Request) bool {
	return binding.Secret{}.HasSameTenant(store.Binding{Operation: stored}, r)
}

func TestKeyIsBoundToTenant(t *testing.T) {
	r := newRequest(tables, "").HTTP
	unbound := binding.Tenant(r, nil)
	withoutHeader := binding.Tenant(r, []string{"x-org"})
	r.Header.Set("X-Org", "a")
	other := binding.Tenant(r, []string{"x-org"})
	r.Header.Set("X-Org", "b")
	own := binding.Tenant(r, []string{"x-org"})
	for _, c := range []struct {
		stored string
		want   bool
	}{{unbound, true}, {own, true}, {withoutHeader, false}, {other, false}} {
		if got := hasSameTenant("createTable / hash=2"+c.stored, r); got != c.want {
			t.Errorf("HasSameTenant(%q) = %v, want %v", c.stored, got, c.want)
		}
	}
}

// Releases up to 0.19 store the digest of an empty Host.
func TestHostDigestSuitsEarlierReleases(t *testing.T) {
	const earlier = " tenant=Host=e3b0c44298fc1c149afbf4c8"
	r := newRequest(tables, "").HTTP
	if got := binding.Tenant(r, []string{"Host"}); !strings.HasPrefix(got, earlier+"&Host=") {
		t.Errorf("Tenant() = %q, want %q and a second digest", got, earlier)
	}
	if !hasSameTenant(earlier, r) {
		t.Error("HasSameTenant() = false for an earlier release's record")
	}

	// On those releases, middleware could copy the tenant's host into the header.
	r.Header.Set("Host", "tenant.example")
	stored := binding.Tenant(r, []string{"Host"})
	r.Host = "other-node"
	if !hasSameTenant(stored, r) {
		t.Error("HasSameTenant() = false for the same Host header on another node")
	}
}

// newMultipartForm returns a form with the fields of a URL-encoded one, in the same order.
func newMultipartForm(fields string) *binding.Request {
	var body strings.Builder
	form := multipart.NewWriter(&body) // with a random boundary
	for field := range strings.SplitSeq(fields, "&") {
		name, value, _ := strings.Cut(field, "=")
		_ = form.WriteField(name, value)
	}
	_ = form.Close()
	r := newRequest(tables, body.String())
	r.HTTP.Header.Set("Content-Type", form.FormDataContentType())
	return r
}

func TestKeyedHashOfMultipartForm(t *testing.T) {
	for forms, want := range map[[2]string]bool{
		{"password=tea", "password=tea"}:                             true,
		{"password=tea", "password=coffee"}:                          false,
		{"a=1&b=2", "b=2&a=1"}:                                       true,
		{"a=1&b=2", "a=2&b=1"}:                                       false,
		{"t=1&t=2&a=1", "a=1&t=1&t=2"}:                               true,
		{"t=1&t=2", "t=2&t=1"}:                                       false,
		{"t=1", "t=1&t=1"}:                                           false,
		{"i[][n]=a&i[][q]=1&i[][n]=b", "i[][n]=a&i[][n]=b&i[][q]=1"}: false,
	} {
		first, retry := newMultipartForm(forms[0]), newMultipartForm(forms[1])
		stored, _ := first.Conceal(first.Secret.Scheme())
		own, _ := retry.Conceal(retry.Secret.Scheme())
		if got, err := retry.Matches(own, stored); got != want || err != nil {
			t.Errorf("%q: Matches = %t, %v, want %t", forms, got, err, want)
		}
	}
}

func newURLForm(body string) *binding.Request {
	r := newRequest(tables, body)
	r.HTTP.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

func TestKeyedHashOfURLEncodedForm(t *testing.T) {
	for forms, want := range map[[2]string]bool{
		{"a=x+y&b=2", "b=2&a=x%20y"}:                                 true,
		{"t=1&t=2&a=1", "a=1&t=1&t=2"}:                               true,
		{"t=1&t=2", "t=2&t=1"}:                                       false,
		{"a=1%26b%3D2", "a=1&b=2"}:                                   false,
		{"a=%zz", "a=%zy"}:                                           false,
		{"<a>1+1</a>", "<a>1 1</a>"}:                                 false,
		{"i[][n]=a&i[][q]=1&i[][n]=b", "i[][n]=a&i[][n]=b&i[][q]=1"}: false,
	} {
		first, retry := newURLForm(forms[0]), newURLForm(forms[1])
		stored, _ := first.Conceal(first.Secret.Scheme())
		own, _ := retry.Conceal(retry.Secret.Scheme())
		if got, err := retry.Matches(own, stored); got != want || err != nil {
			t.Errorf("%q: Matches = %t, %v, want %t", forms, got, err, want)
		}
	}
}

// Format 8 hashed a URL-encoded form like any other text.
func TestSaltedHashOfURLEncodedFormCoversItsBytes(t *testing.T) {
	form, text := newURLForm("b=2&a=1"), newURLForm("b=2&a=1")
	text.HTTP.Header.Set("Content-Type", "text/plain")
	stored, _ := text.Conceal(binding.SaltedScheme)
	for _, scheme := range []string{binding.SaltedScheme, form.Secret.Scheme()} {
		own, _ := form.Conceal(scheme)
		if got, err := form.Matches(own, stored); !got || err != nil {
			t.Errorf("scheme %s: Matches = %t, %v, want true", scheme, got, err)
		}
	}
}
