// This program sends each keyed operation of the generated package twice with one key, and prints its ID. It fails
// unless the function runs once and the retry is a replay. It names no operation's Go type, so it fits each spec.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"example.com/catalog-server/catalog"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store/memory"
)

// The generated models keep unknown members. So one request and one response fit nearly all operations.
const (
	request = `{"name":"x","namespace":["x"],"metadata-location":"s3://w/1","schema":{"type":"struct","fields":[]},
		"view-version":{"version-id":1,"timestamp-ms":1,"schema-id":0,"summary":{},"default-namespace":["x"],"representations":[]},
		"source":{"namespace":["x"],"name":"x"},"destination":{"namespace":["x"],"name":"y"},
		"requirements":[],"table-changes":[],"plan-task":"x","updates":[]}`
	response = `{"metadata":{"format-version":2,"table-uuid":"x"},"metadata-location":"s3://w/1","namespace":["x"],"status":"submitted","plan-id":"x"}`
)

func main() {
	records, err := memory.New(memory.Options{})
	check(err)
	guard, err := runtime.NewGuard(records, runtime.Config{})
	check(err)
	runs, e := map[string]int{}, echo.New()
	catalog.Register(e, countingAPI(runs), guard)

	for i, op := range catalog.Operations {
		if !op.Idempotent {
			continue
		}
		now := time.Now().UnixMilli()
		key := fmt.Sprintf("%08x-%04x-7000-8000-%012x", now>>16, now&0xffff, i)
		first, retry := send(e, op, key), send(e, op, key)
		isReplay := retry.Header().Get("Idempotency-Replayed") == "true" && retry.Code == first.Code && retry.Body.String() == first.Body.String()
		if count := runs[strings.ToLower(op.ID)]; first.Code != op.Status || !isReplay || count != 1 {
			log.Fatalf("%s: %d runs\nfirst: %d %s\nretry: %d %v %s", op.ID, count, first.Code, first.Body, retry.Code, retry.Header(), retry.Body)
		}
		fmt.Println(op.ID)
	}
}

// countingAPI returns an API in which each function succeeds, and counts its runs by its name in lower case.
func countingAPI(runs map[string]int) (api catalog.API) {
	for field, function := range reflect.ValueOf(&api).Elem().Fields() {
		function.Set(reflect.MakeFunc(field.Type, func([]reflect.Value) []reflect.Value {
			runs[strings.ToLower(field.Name)]++
			success := reflect.Zero(reflect.TypeFor[error]())
			if field.Type.NumOut() == 1 {
				return []reflect.Value{success}
			}
			result := reflect.New(field.Type.Out(0))
			check(json.Unmarshal([]byte(response), result.Interface()))
			return []reflect.Value{result.Elem(), success}
		}))
	}
	return api
}

var pathParameter = regexp.MustCompile(`\{[^}]+\}`)

func send(server http.Handler, op *runtime.Operation, key string) *httptest.ResponseRecorder {
	body := request
	if op.Method == http.MethodDelete {
		body = ""
	} else if strings.HasSuffix(op.Path, "/properties") {
		body = `{"updates":{"a":"b"}}`
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(op.Method, pathParameter.ReplaceAllString(op.Path, "x"), strings.NewReader(body))
	r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer alice"}, "Idempotency-Key": {key}}
	server.ServeHTTP(w, r)
	return w
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
