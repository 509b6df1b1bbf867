//go:build compat

package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/uuid"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/planning"
)

// exchange is a request with its response.
type exchange struct {
	Request  string // method and path
	Body     string `json:",omitempty"`
	Key      string `json:",omitempty"`
	Status   int
	Response json.RawMessage `json:",omitempty"`

	userAgent string // optional
	replayed  bool
}

const token = "token-of-the-test"

// noteHeader holds the guard's own data in a record. No response may contain it.
const noteHeader = "Onceberg-Replay"

// send sends the request of e, and returns it with the new response.
func send(t testing.TB, url string, e exchange) exchange {
	t.Helper()
	method, path, _ := strings.Cut(e.Request, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, url+path, strings.NewReader(e.Body))
	check(t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+token)
	if e.Key != "" {
		request.Header.Set("Idempotency-Key", e.Key)
	}
	if e.userAgent != "" {
		request.Header.Set("User-Agent", e.userAgent)
	}
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	e.Response, err = io.ReadAll(response.Body)
	check(t, err)
	if note := response.Header.Get(noteHeader); note != "" {
		t.Errorf("%s returned the header %s: %s", e.Request, noteHeader, note)
	}
	e.Status, e.replayed = response.StatusCode, response.Header.Get("Idempotency-Replayed") == "true"
	return e
}

// sendWithKey sends a request with a new key, and fails the test unless it returns status.
func sendWithKey(t *testing.T, url string, status int, request, body string) exchange {
	t.Helper()
	e := send(t, url, exchange{Request: request, Body: body, Key: uuid.Must(uuid.NewV7()).String()})
	if e.Status != status {
		t.Fatalf("%s returned %d %s, want %d", e.Request, e.Status, e.Response, status)
	}
	return e
}

// metadataLocation returns the metadata-location field of the response, or "".
func (e exchange) metadataLocation() string {
	_, rest, _ := strings.Cut(string(e.Response), `"metadata-location":"`)
	location, _, _ := strings.Cut(rest, `"`)
	return location
}

const schema = `"schema":{"type":"struct","schema-id":0,"fields":[{"id":1,"name":"id","type":"long","required":true}]}`

// sendMutations creates and changes tables, a view and namespaces under a new namespace. Every
// request has a key.
func sendMutations(t *testing.T, url, namespace string) (exchanges []exchange) {
	t.Helper()
	fill := strings.NewReplacer("NS", namespace, "NOW", fmt.Sprint(time.Now().UnixMilli()))
	mutate := func(status int, request, body string) {
		t.Helper()
		exchanges = append(exchanges, sendWithKey(t, url, status, fill.Replace(request), fill.Replace(body)))
	}
	mutate(200, "POST /v1/namespaces", `{ "properties": {"owner": "Zo\u00eb"}, "namespace": ["NS"] }`)
	mutate(409, "POST /v1/namespaces", `{"namespace":["NS"]}`)
	mutate(200, "POST /v1/lake/namespaces", `{"namespace":["NS","süd/ost 1"]}`)
	mutate(200, "POST /v1/namespaces/NS%1Fs%C3%BCd%2Fost%201/properties", `{"updates":{"a":"1"},"removals":["b"]}`)
	mutate(200, "POST /v1/namespaces/NS/tables", `{"name":"orders",`+schema+`}`)
	mutate(200, "POST /v1/namespaces/NS/tables/orders", `{"requirements":[{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}],`+
		`"updates":[{"action":"add-snapshot","snapshot":{"snapshot-id":9007199254740993,"sequence-number":1,"timestamp-ms":NOW,`+
		`"manifest-list":"snap-1.avro","summary":{"operation":"append"}}},`+
		`{"action":"set-snapshot-ref","ref-name":"main","type":"branch","snapshot-id":9007199254740993}]}`)
	mutate(204, "POST /v1/transactions/commit", `{"table-changes":[{"identifier":{"namespace":["NS"],"name":"orders"},`+
		`"requirements":[],"updates":[{"action":"set-properties","updates":{"a":"1"}}]}]}`)
	mutate(200, "POST /v1/namespaces/NS/tables", `{"name":"draft",`+schema+`}`)
	mutate(204, "POST /v1/tables/rename", `{"source":{"namespace":["NS"],"name":"draft"},"destination":{"namespace":["NS"],"name":"returns"}}`)
	mutate(204, "DELETE /v1/namespaces/NS/tables/returns?purgeRequested=false", "")
	mutate(200, "POST /v1/namespaces/NS/tables", `{"name":"returns",`+schema+`}`) // rerunning the drop would delete it
	mutate(200, "POST /v1/namespaces/NS/views", `{"name":"recent",`+schema+`,"properties":{},"view-version":{"version-id":1,"schema-id":0,`+
		`"timestamp-ms":NOW,"summary":{},"default-namespace":["NS"],"representations":[{"type":"sql","sql":"SELECT 1","dialect":"spark"}]}}`)
	return exchanges
}

// sendReads reads everything that sendMutations created.
func sendReads(t *testing.T, url, namespace string) (exchanges []exchange) {
	t.Helper()
	for _, path := range []string{
		"?parent=NS", "/NS", "/NS%1Fs%C3%BCd%2Fost%201", "/NS/tables", "/NS/tables/orders", "/NS/tables/returns", "/NS/views", "/NS/views/recent",
	} {
		e := send(t, url, exchange{Request: "GET /v1/namespaces" + strings.ReplaceAll(path, "NS", namespace)})
		if e.Status != 200 {
			t.Fatalf("%s returned %d %s, want 200", e.Request, e.Status, e.Response)
		}
		exchanges = append(exchanges, e)
	}
	return exchanges
}

// checkSameResponses resends requests and compares the responses. Requests with a key must be
// replayed, and rejected if the body changes. The normalizers edit both responses first.
func checkSameResponses(t *testing.T, url string, exchanges []exchange, normalizers ...func(response map[string]any)) {
	t.Helper()
	decode := func(text []byte) (value map[string]any) {
		if len(text) > 0 {
			decoder := json.NewDecoder(bytes.NewReader(text))
			decoder.UseNumber()
			check(t, decoder.Decode(&value))
		}
		// Encode a plan ID again, because it is compressed, and Go releases may compress differently.
		if id, ok := value["plan-id"].(string); ok {
			scan, isValid := planning.ParsePlanID(id)
			if !isValid {
				t.Fatalf("cannot parse the plan ID %q", id)
			}
			value["plan-id"] = scan.PlanID()
		}
		for _, normalize := range normalizers {
			normalize(value)
		}
		return value
	}
	for _, want := range exchanges {
		got := send(t, url, want)
		if diff := cmp.Diff(decode(want.Response), decode(got.Response)); diff != "" || got.Status != want.Status || got.replayed != (want.Key != "") {
			t.Errorf("%s: status %d, want %d; replayed: %v\n%s", want.Request, got.Status, want.Status, got.replayed, diff)
		}
		if want.Body != "" {
			want.Body = `{"other":1,` + want.Body[1:]
			if got = send(t, url, want); got.Status != 422 {
				t.Errorf("%s with another body returned %d, want 422", want.Request, got.Status)
			}
		}
	}
}

// sendWithMetadata extends sendMutations with the other requests that need metadata to replay.
func sendWithMetadata(t *testing.T, url, namespace string) []exchange {
	t.Helper()
	exchanges := sendMutations(t, url, namespace)
	post := func(path, body string) (metadataLocation string) {
		e := sendWithKey(t, url, 200, "POST /v1/namespaces/"+namespace+path, body)
		exchanges = append(exchanges, e)
		return e.metadataLocation()
	}
	post("/tables", `{"name":"staged","stage-create":true,`+schema+`}`)
	post("/tables/returns/plan", `{"case-sensitive":true}`)
	table := post("/tables/returns/unregister", "")
	post("/register", `{"name":"returns","metadata-location":"`+table+`"}`) // sendReads loads it
	view := post("/views/recent", `{"updates":[{"action":"set-properties","updates":{"a":"1"}}]}`)
	post("/register-view", `{"name":"copy","metadata-location":"`+view+`"}`)
	return exchanges
}
