package generated

import (
	"context"
	"strings"
	"testing"
)

const asJSON = "Content-Type: application/json"

var orders = API{Order: func(context.Context, OrderInput) error { return nil }}

func TestValidRequestsPass(t *testing.T) {
	for _, field := range []string{
		`"payment":{"card":"1"}`,
		`"payment":{"card":"1","account":null,"pin":null}`,
		`"nullablePayment":{"card":null,"account":"1"}`,
		`"atLeastCard":{"card":"1","account":"2"}`,
		`"overlapping":"abc"`,
		`"source":"a"`,
		`"source":{"url":"a","url":"b","file":null,"size":1}`,
		`"source":{"url":null,"file":"b","size":1}`,
		`"source":{"url":"a","file":"b"}`,
		`"source":{"url":1,"file":"b","size":1}`,
		`"source":` + strings.Repeat(`{"copy":`, 2000) + `"` + strings.Repeat("a", 100_000) + `"` + strings.Repeat("}", 2000),
		`"owner":{"id":"1","name":"a"}`,
		`"subtypes":{"id":"1","name":"a"}`,
		`"delivery":{"kind":"mail"}`,
		`"delivery":{"kind":"post","address":{"zip":"1"},"rows":[` + strings.Repeat("0,", 600_000) + `0]}`,
		`"labels":{"title":"long","x-a":"abc"}`,
		`"pets":{"a":{"kind":"Cat","lives":9.0}}`,
		`"sealed":{"card":"1","note":"n"}`,
		`"filter":` + strings.Repeat(`{"args":[`, 40) + `{"op":"leaf"}` + strings.Repeat(`],"op":"and"}`, 40),
		`"lists":{"ids":[` + strings.Repeat("0,", 600_000) + `0]}`,
		`"point":[1.5,"09:00:00",true]`,
		`"password":"a1_\u3000"`,
		`"quoted":"é","plain":"a","stops":[null,{}]`,
		`"members":[{},{"role":"owner"}]`,
		`"owners":[{"role":"owner"}],"people":[{"role":"owner"}]`,
		`"leads":[{"role":"owner"}],"saved":[{},{}]`,
		`"member":{},"guests":[{}]`,
		`"role":null,"retired":null,"nothing":null`,
	} {
		post(t, orders, "/orders?owner=rooted&range=12,7", asJSON, "{"+field+"}", "<204>")
	}
}

func TestInvalidRequestsFail(t *testing.T) {
	for field, message := range map[string]string{
		`"payment":{"card":"1","account":"2"}`:              "/payment must match exactly one of",
		`"payment":{"card":"1"},"payment":{"account":"2"}`:  "/payment is repeated",
		`"payment":{"card":"1","pin":"2"}`:                  "/payment/bank is required",
		`"payment":{"card":"1","pin":"2","bank":null}`:      "/payment/bank must not be null",
		`"nullablePayment":{"card":"1","account":"2"}`:      `/nullablePayment must match exactly one of [{\"required\":[\"card\"]}`,
		`"source":{"url":"a","file":"b","size":1}`:          `/source must have either \"url\" or \"file\", not both`,
		`"source":{"copy":{"copy":"a","url":"b"}}`:          `/source/copy must have either \"copy\" or \"url\", not both`,
		`"delivery":{"kind":"post"}`:                        "/delivery/address is required",
		`"delivery":{"kind":"post","address":{"zip":null}}`: "/delivery/address/zip must not be null",
		`"labels":{"x-a":"abc","x-b":"long"}`:               "/labels/x-b must have at most 3 characters",
		`"labels":{"x-a":null}`:                             "/labels/x-a must not be null",
		`"labels":{"other":"a"}`:                            "/labels/other is not allowed",
		`"pets":{"a":{"kind":"Cat","lives":"9"}}`:           "/pets/a/lives",
		`"pets":{"a":{"kind":"Cat","lives":9,"age":1}}`:     "/pets/a",
		`"sealed":{"card":"1","other":"n"}`:                 "/sealed/other is not allowed",
		`"filter":{"op":"leaf","args":[]}`:                  "/filter has a property that is not allowed",
		`"lists":{"_a":[]}`:                                 "/lists/_a has a name that must match the pattern",
		`"point":["a"]`:                                     "/point/0 must be a number",
		`"point":[1,"09:00:00",1]`:                          "/point/2 must be a boolean",
		`"password":"a1bc"`:                                 "/password must match the pattern",
		`"quoted":"\"a"`:                                    "/quoted must match the pattern",
		`"members":[{"id":"1"}]`:                            "/members must satisfy",
		`"saved":[{"id":"1"},{"id":"2"}]`:                   "/saved must satisfy",
		`"leads":[{}]`:                                      "/leads must satisfy",
		`"member":{"id":"1"}`:                               "/member/phone is required",
		`"guests":[{"id":"1"}]`:                             "/guests must not match",
		`"role":"admin"`:                                    "/role must not match",
		`"retired":1`:                                       "/retired is not allowed",
		`"nothing":1`:                                       "/nothing must be null",
	} {
		post(t, orders, "/orders", asJSON, "{"+field+"}", "<400>", message)
	}
	for query, message := range map[string]string{
		"owner=root":  "owner must match the pattern",
		"range=a,b":   "range/1 must be an integer",
		"range=a,0":   "range/1 must be at least 1",
		"range=a,1,2": "range/2 is not allowed",
	} {
		post(t, orders, "/orders?"+query, "", "", "<400>", message)
	}
}

func TestFormFieldsGetTheirTypes(t *testing.T) {
	var got string
	api := API{Count: func(_ context.Context, in CountInput) error { got = string(*in.Body); return nil }}
	const asForm = "Content-Type: application/x-www-form-urlencoded"
	post(t, api, "/counts", asForm, "kind=box&n1=2&size=3", "<204>")
	if want := `{"kind":"box","n1":2,"size":3}`; got != want {
		t.Errorf("got the form %s, want %s", got, want)
	}
	post(t, api, "/counts", asForm, "n1=x", "<400>", "/n1 must be an integer")
	post(t, api, "/counts", asForm, "kind=box&size=x", "<400>", "/size must be an integer")
}

func TestVisitChecksLookaheads(t *testing.T) {
	for name, want := range map[string]string{"shop": "own", "system": "system"} {
		var got string
		api := API{Order: func(_ context.Context, in OrderInput) error {
			return in.Body.Name.Visit(NameFuncs{
				Own:    func(Own) error { got = "own"; return nil },
				System: func(System) error { got = "system"; return nil },
			})
		}}
		post(t, api, "/orders", asJSON, `{"name":"`+name+`"}`, "<204>")
		if got != want {
			t.Errorf("%s visited %q, want %s", name, got, want)
		}
	}
}
