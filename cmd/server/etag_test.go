package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// The repaired file keeps its time and size, so the second node can notice only the registration.
func TestETagAfterRepair(t *testing.T) {
	t.Parallel()
	const table = "/v1/namespaces/ns/tables/t"
	dir := "--data-folder=" + t.TempDir()
	first, second := start(t, dir), start(t, dir)
	first.createNamespace("ns", "")
	created := first.do("POST", "/v1/namespaces/ns/tables", `{"name":"t","properties":{"p":"wrong"},"schema":`+idSchema+`}`)
	expect := func(status int, known httpResponse) {
		t.Helper()
		for i, p := range []*process{first, second} {
			if a := p.do("GET", table, "", "If-None-Match", known.header.Get("ETag")); a.status != status || strings.Contains(a.text, "wrong") {
				t.Errorf("node %d: %d %s; want %d", i, a.status, a.text, status)
			}
		}
	}
	expect(304, created)
	location, _ := created.body["metadata-location"].(string)
	path := strings.TrimPrefix(location, "file://")
	info, statErr := os.Stat(path)
	text, err := os.ReadFile(path)
	if err = errors.Join(statErr, err); err != nil {
		t.Fatal(err)
	}
	overwrite(t, path, strings.ReplaceAll(string(text), "wrong", "right"))
	if err := os.Chtimes(path, info.ModTime(), info.ModTime()); err != nil {
		t.Fatal(err)
	}
	registered := first.do("POST", "/v1/namespaces/ns/register", fmt.Sprintf(`{"name":"t","metadata-location":%q,"overwrite":true}`, location))
	expect(200, created)
	expect(304, registered)
}
