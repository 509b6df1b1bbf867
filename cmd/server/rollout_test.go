package main

import (
	"net/http"
	"strings"
	"testing"
)

// TestRollOut checks the node configurations that coexist during docs/tasks/deploy.md.
func TestRollOut(t *testing.T) {
	t.Parallel()
	shared := "--data-folder=" + t.TempDir()
	off := start(t, shared, "--idempotency.enabled=false", "--idempotency.lifetime-in-defaults")
	hiding := start(t, shared, "--idempotency.lifetime-in-defaults", "--idempotency.enabled", "--idempotency.advertise=false")
	advertising := start(t, shared, "--idempotency.lifetime-in-defaults", "--idempotency.enabled")
	for node, want := range map[*process]any{off: nil, hiding: nil, advertising: "PT30M"} {
		a := node.do(http.MethodGet, "/v1/config", "")
		defaults, _ := a.body["defaults"].(map[string]any)
		if a.status != 200 || a.body["idempotency-key-lifetime"] != want || defaults["idempotency-key-lifetime"] != want {
			t.Errorf("want lifetime %v, but GET /v1/config returned %d %s", want, a.status, a.text)
		}
	}
	// The page's check for the guard: only a node with the guard looks at the key.
	for node, want := range map[*process]int{off: 404, hiding: 400, advertising: 400} {
		a := node.do(http.MethodDelete, "/v1/namespaces/no-such-namespace", "", "Idempotency-Key", "not-a-uuid")
		if a.status != want || strings.Contains(a.text, "Idempotency-Key must be") != (want == 400) {
			t.Errorf("probe for the guard returned %d %s, want %d", a.status, a.text, want)
		}
	}
	// The page's check for a shared database: only a node that knows the key replays the 404.
	sharedKey, separate := newKey(t), start(t, "--data-folder="+t.TempDir(), "--idempotency.enabled")
	for i, node := range []*process{hiding, advertising, separate} {
		a := node.do(http.MethodDelete, "/v1/namespaces/no-such-namespace", "", "Idempotency-Key", sharedKey)
		if isReplayed := a.header.Get("Idempotency-Replayed") == "true"; a.status != 404 || isReplayed != (node == advertising) {
			t.Errorf("probe for a shared database on node %d returned %d %v, want 404, replayed only by the advertising node", i, a.status, a.header)
		}
	}
	hiding.waitForLog("idempotency.advertise")
	for name, nodes := range map[string][]*process{"a": {hiding, advertising}, "b": {advertising, hiding}} {
		key := newKey(t)
		for _, node := range nodes {
			if a := node.createNamespace(name, key); a.status != 200 {
				t.Errorf("create %s returned %d %s, want 200", name, a.status, a.text)
			}
		}
		// This is why no client may send keys while a node has idempotency off.
		if a := off.createNamespace(name, key); a.status != 409 {
			t.Errorf("create %s on the node without idempotency returned %d %s, want 409", name, a.status, a.text)
		}
	}
}
