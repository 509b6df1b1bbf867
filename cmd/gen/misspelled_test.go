package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestMisspelledKeysGetWarnings(t *testing.T) {
	t.Parallel()
	dir, config := newShop(t)
	writeFile(t, filepath.Join(dir, "shop.yaml"), `openapi: 3.1.0
info: {title: Shop, version: '1'}
paths:
  /orders:
    putt: {}
    get:
      operationID: list
      owner: ann
      x-owner: ann
      externalDocs: {url: a}
      parameters: [{name: a, in: query, requierd: true, schema: {type: string, unit: m, examples: [a]}}]
      responses: {'200': {description: ok, content: {application/json: {schema: {propertes: {}, properties: {typ: {ref: a}}}}}}}
`)
	_, r := generatedCode(t, "--config", config)
	wants := []string{
		`"putt" is ignored (at #/paths/~1orders/putt); did you mean "put"?`, `did you mean "operationId"?`,
		`"owner" is ignored (operation getOrders, at #/paths/~1orders/get/owner); prefix`,
		`did you mean "required"?`, `did you mean "properties"?`, `did you mean "$ref"?`,
	}
	for _, want := range wants {
		if !strings.Contains(r.stderr, want) {
			t.Errorf("gen printed no warning containing %q", want)
		}
	}
	if strings.Count(r.stderr, "unknown key") != len(wants) || !strings.Contains(r.stderr, "shop.yaml:5:") {
		t.Error(r.stderr)
	}
}
