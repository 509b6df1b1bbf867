package codec

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

func TestRoutes(t *testing.T) {
	t.Parallel()
	type function = func(context.Context, struct{}) error
	api := struct{ A, B, C, D, E, F function }{}
	operations := []*runtime.Operation{
		{Method: "GET", Path: "/v1/config"},
		{Method: "GET", Path: "/v1/{prefix}/things/{id}"},
		{Method: "DELETE", Path: "/v1/{prefix}/things/{id}"},
		{Method: "GET", Path: "/v1/things/{thing}"},
		{Method: "POST", Path: "/v1/{prefix}/things:batch"},
		{Method: "GET", Path: "/v1/{prefix}"},
	}
	var got []string
	for _, route := range Routes(api, operations, nil, nil) {
		got = append(got, route.Operation.Method+" "+route.ColonPath())
	}
	want := []string{
		"GET /v1/config", "GET /v1/:prefix/things/:id", "DELETE /v1/:prefix/things/:id", "DELETE /v1/things/:id",
		"GET /v1/things/:thing", `POST /v1/:prefix/things\:batch`, `POST /v1/things\:batch`, "GET /v1/:prefix",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Routes (-want +got):\n%s", diff)
	}
}

// A function chooses its status with SetStatus. It may return no result only if that status allows
// it.
func TestResults(t *testing.T) {
	t.Parallel()
	var result *item
	var failure error
	status := 0
	api := struct {
		Get func(context.Context, struct{}) (*item, error)
	}{func(ctx context.Context, _ struct{}) (*item, error) {
		if status != 0 {
			runtime.SetStatus(ctx, status)
		}
		return result, failure
	}}
	operation := &runtime.Operation{ID: "get", Method: "GET", Path: "/a", Status: 201}
	for _, test := range []struct {
		result  *item
		failure error
		status  int
		want    int
		cause   string // of a 500
	}{
		{&item{}, nil, 0, 201, ""},
		{&item{}, nil, 202, 202, ""},
		{nil, nil, 304, 304, ""},
		{nil, nil, 0, 500, "returned neither a response nor an error"},
		{&item{}, errors.New("the disk is full"), 0, 500, "the disk is full"},
		{nil, runtime.Errorf(409, "", "conflict"), 0, 409, ""},
	} {
		result, failure, status = test.result, test.failure, test.status
		response, log := getWithLog(t, api, operation)
		if test.want == http.StatusInternalServerError {
			expectFailure(t, response, log, test.cause)
		} else if response.Code != test.want {
			t.Errorf("%+v: GET returned %d %s, want %d", test, response.Code, response.Body, test.want)
		}
	}
}

func TestGetConfig(t *testing.T) {
	t.Parallel()
	type config struct {
		Defaults  map[string]string `json:"defaults"`
		Endpoints *[]string         `json:"endpoints,omitempty"`
		Lifetime  *string           `json:"idempotency-key-lifetime,omitempty"`
	}
	type api struct {
		GetConfig   func(context.Context, struct{}) (*config, error)
		DropTable   func(context.Context, struct{}) error
		RenameTable func(context.Context, struct{}) error
	}
	operations := []*runtime.Operation{
		{ID: "getConfig", Method: "GET", Path: "/v1/config"},
		{ID: "dropTable", Method: "DELETE", Path: "/v1/{prefix}/tables/{table}"},
		{ID: "renameTable", Method: "POST", Path: "/v1/{prefix}/tables/rename"},
	}
	drop := func(context.Context, struct{}) error { return nil }
	records, err := memory.New(memory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	guard, err := runtime.NewGuard(records, runtime.Config{Volatile: true})
	if err != nil {
		t.Fatal(err)
	}
	served := &[]string{"GET /v1/config", "DELETE /v1/{prefix}/tables/{table}"}
	lifetime := new(runtime.FormatDuration(guard.Lifetime()))
	own := &config{Defaults: map[string]string{"a": "b"}, Endpoints: &[]string{}}
	for name, test := range map[string]struct {
		api   api
		guard *runtime.Guard
		want  config
	}{
		"no function":       {api{DropTable: drop}, guard, config{map[string]string{}, served, lifetime}},
		"no guard":          {api{DropTable: drop}, nil, config{map[string]string{}, served, nil}},
		"function's values": {api{GetConfig: func(context.Context, struct{}) (*config, error) { return own, nil }}, guard, config{own.Defaults, &[]string{}, lifetime}},
	} {
		response := httptest.NewRecorder()
		NewRouter(Routes(test.api, operations, nil, test.guard)).ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/v1/config", nil))
		var got config
		if err := json.Unmarshal(response.Body.Bytes(), &got); err != nil {
			t.Errorf("%s: decoding the GET /v1/config response: %v; body: %s", name, err, response.Body)
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: GET /v1/config (-want +got):\n%s", name, diff)
		}
	}
	if own.Lifetime != nil {
		t.Error("GET /v1/config set Lifetime in the function's own result, want it unmodified")
	}
}
