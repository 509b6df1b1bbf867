package generated

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

const asJSON = "Content-Type: application/json"

func TestRequestsAreValidated(t *testing.T) {
	api := API{
		Pay: func(context.Context, PayInput) error { return nil },
		Act: func(context.Context, ActInput) error { return nil },
	}
	post(t, api, "/payments", asJSON, `{"amount":5}`, "<204>")
	post(t, api, "/payments", asJSON, `{"amount":-5}`, "<400>", "/amount")
	for _, name := range []string{"inline", "referenced", "nested", "outside", "apart", "inherited", "alone"} {
		post(t, api, "/actions", asJSON, `{"`+name+`":{"kind":"charge","amount":99999}}`, "<204>")
		post(t, api, "/actions", asJSON, `{"`+name+`":{"kind":"refund","amount":100}}`, "<204>")
		post(t, api, "/actions", asJSON, `{"`+name+`":{"kind":"refund","amount":99999}}`, "<400>", name+"/amount")
	}
}

func TestUntypedParametersAreText(t *testing.T) {
	api := API{Search: func(_ context.Context, in SearchInput) (json.RawMessage, error) {
		return json.Marshal(in)
	}}
	post(t, api, "/search?any=12&either=12&twice=12&both=12&list=12&list=a&at=1.5&at=2&span=a,7", "Range-Of: b,8", "",
		`"Any":"12"`, `"Either":"12"`, `"Twice":"12"`, `"Both":"12"`, `"List":["12","a"]`, `"At":["1.5","2"]`, `"Span":["a","7"]`, `"RangeOf":["b","8"]`)
	post(t, api, "/search?either=a&at=1", "", "", "<400>", "parameter at")
}

func TestBodies(t *testing.T) {
	api := API{
		Submit: func(_ context.Context, in SubmitInput) (json.RawMessage, error) {
			return json.Marshal(in.Body)
		},
		Upload: func(_ context.Context, in UploadInput) (*any, error) { return new(any(bytes.NewReader(in.Body))), nil },
	}
	const form = "Content-Type: application/x-www-form-urlencoded"
	post(t, api, "/forms", form, "amount=0", "<400>", "/amount")
	post(t, api, "/forms", form, "amount=1&name=%E9", "<400>", "UTF-8")
	for _, name := range []string{"%E9", "%C3%A9"} {
		post(t, api, "/forms", form+"; charset=ISO-8859-1", "amount=1&name="+name, `{"amount":1,"name":"é"}`)
	}
	post(t, api, "/raw", asJSON, `{"a":[1]}`, `<200> {"a":[1]}`)
	post(t, api, "/raw", asJSON, `{`, "<400>")
}

// file is a reader that notes when it is closed.
type file struct {
	io.Reader
	isClosed bool
}

func (f *file) Close() error {
	f.isClosed = true
	return nil
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestFiles(t *testing.T) {
	export := func(ctx context.Context, mediaType string, result any) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		Handler(API{Export: func(ctx context.Context, _ ExportInput) (any, error) {
			if mediaType != "" {
				runtime.SetHeader(ctx, "Content-Type", mediaType)
			}
			return result, nil
		}}, nil).ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", "/export", nil))
		return w
	}
	csv := &file{Reader: strings.NewReader("a,b")}
	for want, w := range map[string]*httptest.ResponseRecorder{
		"text/csv":                 export(t.Context(), "text/csv", csv),
		"application/octet-stream": export(t.Context(), "", []byte("a,b")),
	} {
		if got := w.Header().Get("Content-Type"); got != want || w.Body.String() != "a,b" || !csv.isClosed {
			t.Errorf("got %s %q (closed: %t), want %s", got, w.Body, csv.isClosed, want)
		}
	}
	if w := export(t.Context(), "", endless{}); w.Code != 500 {
		t.Errorf("an endless reader gets %d", w.Code)
	}
	ctx, cancel := context.WithCancel(t.Context())
	pipe, writer := io.Pipe()
	go func() {
		defer cancel()
		_, _ = writer.Write([]byte("partial"))
	}()
	if w := export(ctx, "", pipe); w.Code == 200 {
		t.Errorf("an interrupted reader gets 200 and %q", w.Body)
	}
}

func TestReadOnlyInUnions(t *testing.T) {
	for sent, want := range map[string]string{
		`{"list":[{}]}`:                                             `<200> {"list":[{"history":[],"paidAt":null}]}`,
		`{"list":[{"history":["a"]}]}`:                              `<200> {"list":[{"history":["a"],"paidAt":null}]}`,
		`{"list":[{"children":[{}]}]}`:                              `<200> {"list":[{"children":[{"history":[],"paidAt":null}]}]}`,
		`{"list":[{"text":"a"}]}`:                                   `<200> {"list":[{"text":"a"}]}`, // a complete Note, or a Stored without its ID
		`{"list":[{"text":"a","size":1}]}`:                          "<500>",
		`{"inline":{"text":"a","size":1}}`:                          "<500>",
		`{"inline":{"text":"a","id":"1"}}`:                          `<200> {"inline":{"text":"a","id":"1"}}`,
		`{"tagged":{"kind":"Archive"}}`:                             `<200> {"tagged":{"kind":"Archive","history":[],"paidAt":null}}`,
		`{"tagged":{"kind":"from the future"}}`:                     `<200> {"tagged":{"kind":"from the future"}}`,
		`{"nested":[{"text":"a"}]}`:                                 `<200> {"nested":[{"text":"a"}]}`,
		`{"nested":[{"text":"a","size":1}]}`:                        "<500>",
		`{"nested":{"paidAt":"May"}}`:                               `<200> {"nested":{"paidAt":"May"}}`, // complete as a map
		`{"nested":{"job":1,"result":null}}`:                        `<200> {"nested":{"job":1,"result":null}}`,
		`{"list":[{"children":[{},{"text":"a"},{"paidAt":null}]}]}`: `<200> {"list":[{"children":[{"history":[],"paidAt":null},{"text":"a"},{"paidAt":null,"history":[]}]}]}`,
		`{"event":{"text":"a"}}`:                                    `<200> {"event":{"text":"a","history":[],"paidAt":null}}`,
	} {
		var result EntitiesResponse
		if err := json.Unmarshal([]byte(sent), &result); err != nil {
			t.Fatal(err)
		}
		post(t, API{Entities: func(context.Context, EntitiesInput) (*EntitiesResponse, error) { return &result, nil }}, "/entities", "", "", want)
		if text, err := json.Marshal(result); string(text) != sent {
			t.Errorf("json.Marshal turns %s into %s (%v)", sent, text, err)
		}
	}
}

func TestFromKeepsChangedFields(t *testing.T) {
	var event Event
	if err := json.Unmarshal([]byte(`{"text":"a","history":["old"],"paidAt":"May"}`), &event); err != nil {
		t.Fatal(err)
	}
	note, err := event.AsNote()
	note.Text, event.History, event.PaidAt = "b", []string{"new"}, nil
	fresh := Event{History: []string{"new"}}
	if err := errors.Join(err, event.FromNote(note), fresh.FromNote(note)); err != nil {
		t.Fatal(err)
	}
	const want = `[{"history":["new"],"text":"b"},{"history":["new"],"paidAt":"May","text":"b"}]`
	if got, err := json.Marshal([]Event{event, fresh}); string(got) != want {
		t.Errorf("got %s (%v), want %s", got, err, want)
	}
}

func TestErrors(t *testing.T) {
	var about Entity
	if err := about.FromLink(Link{}); err != nil {
		t.Fatal(err)
	}
	conflict := PayError409(Conflict{ID: new("7"), About: &about})
	conflict.Header = http.Header{"payment-id": {"7"}}
	records, err := memory.New(memory.Options{})
	guard, guardErr := runtime.NewGuard(records, runtime.Config{})
	if err := errors.Join(err, guardErr); err != nil {
		t.Fatal(err)
	}
	runs := 0
	handler := Handler(API{Pay: func(context.Context, PayInput) error { runs++; return conflict }}, guard)
	for range 2 {
		w, r := httptest.NewRecorder(), httptest.NewRequest("POST", "/payments", strings.NewReader(`{"amount":1}`))
		r.Header = http.Header{"Content-Type": {"application/json"}, "X-Idempotency-Key": {"payment-00000007"}}
		handler.ServeHTTP(w, r)
		const want = `{"about":{"history":[],"paidAt":null},"history":[],"id":"7"}`
		if w.Code != 409 || w.Header().Get("Payment-Id") != "7" || w.Body.String() != want || runs != 1 {
			t.Errorf("after %d runs, got %d %v %s", runs, w.Code, w.Header(), w.Body)
		}
	}
	post(t, API{Pay: func(context.Context, PayInput) error { return PayError409(Conflict{}) }}, "/payments", asJSON, `{"amount":1}`, "<500>")
}
