package proof_test

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/proof"
	"github.com/onceberg/onceberg/runtime/internal/redact"
)

const (
	randomKey  = "5b0c6f7e-1d2a-4c3b-8e9f-0a1b2c3d4e5f"
	derivedKey = "5b0c6f7e-1d2a-8c3b-ee9f-0a1b2c3d4e5f" // stands for a key such as order-1
	long       = "0123456789abcdef"
	form       = "application/x-www-form-urlencoded"
)

func TestRules(t *testing.T) {
	cookie, bearer := proof.Credentials{HasAny: true}, proof.Credentials{HasAny: true, HasDeclared: true}
	for name, c := range map[string]struct {
		// The request. By default it has a random key and no principal.
		principal, key, query, media, sent, cookie string
		credentials                                proof.Credentials
		// The response, with at most one header.
		header, body    string
		isError         bool
		declaresCookies bool

		hasProof, needsProof, withholdsHeader bool
	}{
		"only a key":                       {},
		"only a principal":                 {principal: "ann"},
		"principal and token":              {principal: "ann", key: derivedKey, credentials: cookie, hasProof: true},
		"shared principal and token":       {principal: "acme/Guest", key: derivedKey, credentials: bearer},
		"token and random key":             {credentials: bearer, hasProof: true},
		"undeclared cookie and random key": {credentials: cookie},
		"token in the body":                {sent: `{"a":[{"refresh_token":"` + long + `"}]}`, hasProof: true},
		"declared token in the query":      {query: "invite=" + long, hasProof: true},
		"token and guessable key":          {key: derivedKey, sent: `{"refresh_token":"` + long + `"}`},
		"short token":                      {sent: `{"refresh_token":"A1B2C3"}`},
		"password":                         {key: derivedKey, sent: `{"newPassword":"tea"}`, hasProof: true},
		"declared password in a form":      {key: derivedKey, media: form, sent: "word=tea", hasProof: true},
		"password in a multipart form": {
			media: "multipart/form-data; boundary=b", hasProof: true,
			sent: "--b\r\nContent-Disposition: form-data; name=password\r\n\r\ntea\r\n--b--",
		},
		"numeric password":       {sent: `{"password":"123456"}`},
		"pass and random key":    {sent: `{"pass":"tea"}`, hasProof: true},
		"pass and guessable key": {key: derivedKey, sent: `{"pass":"day"}`},

		"ordinary body":                   {body: `{"id":1,"next_page_token":"` + long + `"}`},
		"declared field":                  {body: `{"voucher":"a"}`, needsProof: true},
		"token in an envelope":            {body: `{"data":{"token":"` + long + `"}}`, needsProof: true},
		"echoed token":                    {sent: `{"card":"` + long + `"}`, body: `{"token":"` + long + `"}`},
		"echoed security scheme":          {query: "k=" + long, body: `{"token":"` + long + `"}`, needsProof: true},
		"link with a token":               {body: `{"invite":"https://w/accept?a=1\u0026token=` + long + `"}`, needsProof: true},
		"echoed link":                     {sent: `{"hook":"/a?token=` + long + `"}`, body: `{"hook":"/a?token=` + long + `"}`},
		"ordinary link":                   {body: `{"next":"https://w/a?page_token=` + long + `&token=ethereum&key=` + long + `"}`},
		"form with a token":               {body: "token_type=bearer&access_token=" + long, needsProof: true},
		"ordinary form":                   {body: "id=" + long},
		"signed URL":                      {body: `{"url":"https://w/a?sig=b"}`, needsProof: true},
		"text error that quotes that URL": {isError: true, body: `cannot read https://w/a?sig=b`},
		"error with a declared field":     {isError: true, body: `{"voucher":"a"}`, needsProof: true},
		"error with its own secret":       {isError: true, body: `{"receipt":"a"}`, needsProof: true},
		"file beside such an error":       {body: "id,receipt\n"},
		"error about a password":          {isError: true, body: `{"password":"is too short"}`},

		"short password in a config": {body: `{"config":{"db":{"password":"hidden"}}}`, needsProof: true},
		"group of secret settings":   {body: `{"config":{"credentials":{"pass":"a"}}}`, needsProof: true},
		"settings as text":           {body: `{"config":"password = a"}`, needsProof: true},
		"ordinary settings":          {body: `{"config":{"max_tokens":"4","tokenizer":"a","token_ttl":"5m","password":"********"}}`},

		"error with one word":             {isError: true, body: `{"errors":{"password":["Required","tooShort"]}}`},
		"error in Chinese":                {isError: true, body: `{"password":"密码不能为空"}`},
		"prose with a URL and an address": {body: `{"help":"Site: https://example.com, contact: help@example.com"}`},
		"echoed list":                     {sent: `{"device_tokens":["` + long + `"]}`, body: `{"device_tokens":["` + long + `"]}`},
		"echoed path":                     {body: `{"token":"device-` + long + `"}`},
		"list of tokens":                  {sent: `{"device_tokens":["` + long + `"]}`},

		"ordinary header":               {header: "X-Job: 17"},
		"long but harmless header":      {header: "X-Request-Id: " + long},
		"long declared header":          {header: "X-Receipt: " + long},
		"long stored header":            {header: "X-Share-Token: " + long},
		"long unknown header":           {header: "X-Ticket: " + long, withholdsHeader: true},
		"declared secret header":        {principal: "ann", header: "X-Pin: 1", needsProof: true, withholdsHeader: true},
		"that header in an error":       {isError: true, header: "X-Pin: 1", withholdsHeader: true},
		"token header for a guest":      {header: "X-Auth-Token: a", needsProof: true, withholdsHeader: true},
		"token header for a user":       {principal: "ann", header: "X-Auth-Token: a", withholdsHeader: true},
		"CSRF header for a guest":       {header: "X-Csrf-Token: a", withholdsHeader: true},
		"count named like a token":      {header: "X-Remaining-Tokens: 1000"},
		"lifetime of a token":           {header: "X-Token-Expires-In: 300"},
		"numeric token for a guest":     {header: "X-Auth-Token: 49381722019", needsProof: true, withholdsHeader: true},
		"one-time code":                 {header: "X-Verification-Code: K7QP2M", withholdsHeader: true},
		"link under another name":       {header: "X-Reset-Link: /reset/" + long, withholdsHeader: true},
		"signed Location":               {header: "Location: https://w/a?sig=b", needsProof: true, withholdsHeader: true},
		"Location with a token":         {principal: "ann", header: "Location: /in?a=1&reset_token=b", needsProof: true, withholdsHeader: true},
		"Location with an encoded name": {header: "Location: /in?user%5Btoken%5D=b", needsProof: true, withholdsHeader: true},
		"Location with a code":          {header: "Location: https://app/back?code=" + long, needsProof: true, withholdsHeader: true},
		"Location with a fragment":      {header: "Location: /back#access_token=b", needsProof: true, withholdsHeader: true},
		"Location with a session":       {header: "Location: /cart;jsessionid=b", needsProof: true, withholdsHeader: true},
		"Location with a password":      {header: "Location: https://ann:b@w/a", needsProof: true, withholdsHeader: true},
		"Location with an inner URL":    {header: "Location: /go?to=%2Fin%3Ftoken%3Db", needsProof: true, withholdsHeader: true},
		"Location with an echo":         {sent: `{"card":"a/b"}`, header: "Location: /cards?token=a%2Fb"},
		"ordinary Location":             {header: "Location: /tokens/1?id=" + long + "&code=EUR&private=1&token=&auth=true&pageToken=" + long},
		"Location with small IDs":       {header: "Location: /talks?session_id=42&auth=0&key=reports/2027/january.pdf"},
		"declared header with a token":  {header: "X-Receipt: </r?token=b>; rel=next", needsProof: true, withholdsHeader: true},
		"undeclared header with a code": {header: "Content-Location: /r?code=" + long, withholdsHeader: true},
		"session cookie for a guest":    {header: "Set-Cookie: sid=a", needsProof: true, withholdsHeader: true},
		"HttpOnly cookie for a guest":   {header: "Set-Cookie: app=a; HttpOnly", needsProof: true, withholdsHeader: true},
		"malformed cookie for a guest":  {header: "Set-Cookie: a", needsProof: true, withholdsHeader: true},
		"CSRF cookie for a guest":       {header: "Set-Cookie: _csrf=a; HttpOnly", withholdsHeader: true},
		"language cookie for a guest":   {header: "Set-Cookie: lang=en", withholdsHeader: true},
		"renewed cookie":                {cookie: "sid=a", header: "Set-Cookie: sid=a", withholdsHeader: true},
		"session cookie for a user":     {principal: "ann", header: "Set-Cookie: sid=a", withholdsHeader: true},
		"declared cookie for a user":    {principal: "ann", declaresCookies: true, header: "Set-Cookie: a=b", needsProof: true, withholdsHeader: true},
		"deleted cookie":                {header: "Set-Cookie: sid=; Max-Age=0"},
	} {
		policy := &redact.Policy{
			Headers: []string{"X-Receipt"}, SecretHeaders: []string{"X-Pin"},
			StoredFields: []string{"X-Share-Token"},
		}
		if strings.Contains(c.body, "voucher") {
			policy.Secrets = []redact.Secret{{Pointer: "/voucher"}}
		}
		if strings.Contains(c.body, "receipt") {
			policy.ErrorSecrets = []redact.Secret{{Pointer: "/receipt"}}
		}
		if c.declaresCookies {
			policy.SecretHeaders = []string{"Set-Cookie"}
		}
		r := proof.Request{
			HTTP: httptest.NewRequest(http.MethodPost, "/device-"+long+"?"+c.query, nil),
			Body: []byte(c.sent), Key: cmp.Or(c.key, randomKey), Principal: c.principal, Policy: policy,
			Passwords: []string{"word"}, Tokens: []string{"invite"}, Schemes: []httpmsg.Field{{In: "query", Name: "k"}},
		}
		r.HTTP.Header = http.Header{"Content-Type": {cmp.Or(c.media, "application/json")}, "Cookie": {c.cookie}}
		response := proof.Response{Succeeded: !c.isError, Header: http.Header{}, Body: []byte(c.body)}
		if header, value, ok := strings.Cut(c.header, ": "); ok {
			response.Header.Set(header, value)
		}

		if got := r.HasProof(c.credentials); got != c.hasProof {
			t.Errorf("%s: HasProof = %t, want %t", name, got, c.hasProof)
		}
		if got := r.NeedsProof(response); got != c.needsProof {
			t.Errorf("%s: NeedsProof = %t, want %t", name, got, c.needsProof)
		}
		if got := r.PublicHeader(response.Header); (len(got) < len(response.Header)) != c.withholdsHeader {
			t.Errorf("%s: PublicHeader = %v, want withheld = %t", name, got, c.withholdsHeader)
		}
	}
}
