package main

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/examples/orders/internal/api"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/echov4"
	"github.com/onceberg/onceberg/store"
	"github.com/onceberg/onceberg/store/memory"
)

const (
	uuidKey = "019b2c6e-79b0-7cc3-98c4-dc0c0c07398f"
	first   = `201 {"id":1,"item":"tea","shop":"north"}`
	second  = `201 {"id":2,"item":"tea","shop":"north"}`
	reused  = `422 {"reason":`
	// lost, used as the expected response, closes the connection after the handler has run.
	lost = "lost"
)

// step is a request and the expected prefix of its response. Empty fields and missing headers get
// defaults.
type step struct {
	target, body string
	headers      headers
	want         string
}

// headers replace the default headers. An empty value removes one.
type headers map[string]string

func play(t *testing.T, handler http.Handler, steps ...step) {
	t.Helper()
	for i, s := range steps {
		if got := s.send(t, handler); !strings.HasPrefix(got, s.want) {
			t.Errorf("step %d: got %s, want %s", i+1, got, s.want)
		}
	}
}

func (s step) send(t *testing.T, handler http.Handler) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.want == lost {
			handler.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	body := strings.NewReader(cmp.Or(s.body, `{"item":"tea","door-code":"4711"}`))
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+cmp.Or(s.target, "/orders"), body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer a1"}, "X-Shop": {"north"}}
	r.Header.Set(api.KeyHeader, "V1StGXR8Z5jdHi6B")
	for name, value := range s.headers {
		if r.Header.Set(name, value); value == "" {
			r.Header.Del(name)
		}
	}
	response, err := server.Client().Transport.RoundTrip(r) // follows no redirect
	if err != nil {
		return lost
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%d %s%s", response.StatusCode, response.Header.Get("Location"), text)
}

func start(t *testing.T) (*runtime.Guard, store.Store) {
	t.Helper()
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	guard, err := newGuard(records)
	if err != nil {
		t.Fatal(err)
	}
	return guard, records
}

func key(value string) headers { return headers{api.KeyHeader: value} }

func TestOrders(t *testing.T) {
	t.Parallel()
	const tooMany, shortage = `{"item":"tea","quantity":11}`, `409 {"in-stock":10,"reason":"Too few items"}`
	noBearer := headers{"Authorization": ""}
	for name, steps := range map[string][]step{
		"lost response": {{want: lost}, {want: first}, {headers: key("order-1235"), want: second}},
		"quoted key":    {{headers: key(`a"b`), want: lost}, {headers: key(`"a\"b"`), want: first}, {headers: key(`A"b`), want: second}},
		"invalid keys": {
			{headers: key(strings.Repeat("k", 65)), want: `400 {"reason":"Idempotency-Key is invalid: the value must have at most 64 characters"}`},
			{headers: key(`""`), want: `400 {"reason":"Idempotency-Key must not be empty"}`},
			{headers: key(""), want: `400 {"reason":"Idempotency-Key is required"}`},
		},
		"two customers":   {{want: lost}, {headers: headers{"Authorization": "Bearer b"}, want: second}, {want: first}},
		"another shop":    {{want: lost}, {headers: headers{"X-Shop": "south"}, want: reused}},
		"a renewed token": {{want: lost}, {headers: headers{"Authorization": "Bearer a2", "Traceparent": "2"}, want: first}},
		"a renewed link":  {{target: "/orders?link=a1", headers: noBearer, want: lost}, {target: "/orders?link=a2", headers: noBearer, want: first}},
		"no token":        {{want: lost}, {headers: noBearer, want: `401 {"reason":"Unknown token"}`}},
		"typed error":     {{body: tooMany, want: shortage}, {headers: key("other"), want: first}, {body: tooMany, want: shortage}},
		"other errors":    {{body: "{}", want: `400 {"reason":"Field /item is required"}`}, {target: "/orders/1", want: `405 {"reason":`}},
		"redirect": {
			{headers: key("other"), want: first}, {target: "/orders/1/repeat", want: lost}, {target: "/orders/1/repeat", want: "303 /orders/2"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, _ := start(t)
			play(t, newRouter(&shop{}, guard, customers{"a1": "a", "a2": "a", "b": "b"}), steps...)
		})
	}
}

// Protect runs before the authentication, which alone knows the customer and whether a token is still valid.
func TestProtectIsolatesCustomers(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(*runtime.Guard, customers) http.Handler{
		"generated handlers": func(g *runtime.Guard, known customers) http.Handler {
			return runtime.Protect(newRouter(&shop{}, g, known), g, api.Operations...)
		},
		"handlers without a guard": func(g *runtime.Guard, known customers) http.Handler {
			e := echo.New()
			e.Use(known.authenticate)
			api.Register(e, new(shop).functions(), nil)
			echov4.Protect(e, g, api.Operations...)
			return e
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, _ := start(t)
			known := customers{"a1": "a", "a2": "a", "b": "b"}
			handler, other := build(guard, known), step{headers: headers{"Authorization": "Bearer b"}, want: second}
			play(t, handler, step{want: lost}, other, other, step{want: first})
			delete(known, "a1")
			play(t, handler, step{want: `401 {"reason":`}, step{headers: headers{"Authorization": "Bearer a2"}, want: first})
		})
	}
}

func TestProtectPanicsIfCallersWouldShareKeys(t *testing.T) {
	t.Parallel()
	guard, _ := start(t)
	defer func() {
		if message := fmt.Sprint(recover()); !strings.Contains(message, "share the keys of createOrder") {
			t.Errorf("Protect panicked with %q, want a message about shared keys", message)
		}
	}()
	runtime.Protect(http.NewServeMux(), guard, api.Operations...)
}

// Without a principal, the guard can't know that the server verified the credentials before it.
func TestCredentialsNeedAPrincipal(t *testing.T) {
	t.Parallel()
	for name, with := range map[string]func(token, want string) step{
		"bearer": func(token, want string) step {
			return step{headers: headers{"Authorization": "Bearer " + token}, want: want}
		},
		"header": func(token, want string) step {
			return step{headers: headers{"Authorization": "", "X-Badge": token}, want: want}
		},
		"cookie": func(token, want string) step {
			return step{headers: headers{"Authorization": "", "Cookie": "visit=" + token}, want: want}
		},
		"query": func(token, want string) step {
			return step{target: "/orders?link=" + token, headers: headers{"Authorization": ""}, want: want}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			guard, _ := start(t)
			play(t, api.Handler(new(shop).functions(), guard),
				with("a", `401 {"reason":"The credentials were not accepted`), step{headers: headers{"Authorization": ""}, want: first},
				step{target: "/orders/1", want: `405 {"reason":`})
		})
	}
}

func TestWriteOnlyIsNotStored(t *testing.T) {
	t.Parallel()
	ownHandler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, `{"door-code":"4711","item":"tea"}`)
	})
	for name, handler := range map[string]func(*runtime.Guard) http.Handler{
		"generated": func(g *runtime.Guard) http.Handler { return api.Handler(new(shop).functions(), g) },
		"own":       func(g *runtime.Guard) http.Handler { return runtime.Middleware(g, api.Operations)(ownHandler) },
	} {
		guard, _ := start(t)
		var replay *httptest.ResponseRecorder
		for range 2 {
			r := httptest.NewRequest(http.MethodPost, "/orders", strings.NewReader(`{"item":"tea","door-code":"4711"}`))
			r.Header = http.Header{api.KeyHeader: {uuidKey}, "Content-Type": {"application/json"}, "X-Shop": {"north"}}
			replay = httptest.NewRecorder()
			handler(guard).ServeHTTP(replay, r)
		}
		if body := replay.Body.String(); replay.Header().Get("Idempotency-Replayed") == "" || !strings.Contains(body, "tea") || strings.Contains(body, "4711") {
			t.Errorf("%s handler: the replay has %s", name, body)
		}
	}
}

// A record that was stored before the operation had selectors has a hash without X-Shop.
func TestRecordFromBeforeRegeneration(t *testing.T) {
	t.Parallel()
	guard, _ := start(t)
	earlier := &runtime.Operation{ID: "createOrder", Method: http.MethodPost, Path: "/orders", Status: 201, Idempotent: true, KeyHeader: api.KeyHeader}
	known := customers{"a1": "alice"}
	e := echo.New()
	e.POST(earlier.Path, echo.WrapHandler(guard.Handler(earlier, earlier.Path, func(w http.ResponseWriter, r *http.Request) error {
		runtime.WriteResponse(w, r, "application/json", []byte(`{"id":7}`))
		return nil
	})), known.authenticate)
	play(t, e, step{headers: key(uuidKey), want: lost})
	play(t, newRouter(new(shop), guard, known),
		step{headers: key(uuidKey), want: `201 {"id":7}`},
		step{headers: key(uuidKey), body: `{"item":"rice"}`, want: reused},
		step{headers: headers{api.KeyHeader: uuidKey, "Authorization": ""}, want: "401"})
}
