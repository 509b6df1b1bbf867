package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

// TestDemo runs the demo as "make demo" does.
func TestDemo(t *testing.T) {
	testkit.Need(t, "cp")
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	var out strings.Builder
	if status := run(&out); status != 0 {
		t.Errorf("run() = %d, want 0", status)
	}
	for _, part := range []string{
		"generated is up to date",
		"18 idempotent",
		"attempt 1: no response\n  attempt 2: 409, AlreadyExistsException",
		"attempt 1: no response\n  attempt 2: 200, Idempotency-Replayed: true\nThe table has 1 snapshot,",
		"attempt 1: no response\n  attempt 2: 200\nThe table has 1 snapshot,",
	} {
		if !strings.Contains(out.String(), part) {
			t.Errorf("the output lacks %q", part)
		}
	}
	checkReadme(t, out.String())
	if t.Failed() {
		t.Log(&out)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("the demo did not delete %v (%v)", left, err)
	}
}

// checkReadme checks that the demo's output contains the README's excerpt, in order.
func checkReadme(t *testing.T, output string) {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile("(?s)\n## Quick start\n.*?```text\n(.*?)```").FindSubmatch(readme)
	if match == nil {
		t.Fatal("the README shows no output of the demo")
	}
	for line := range strings.Lines(string(match[1])) {
		_, rest, found := strings.Cut(output, line)
		if !found {
			t.Errorf("this line of the README is missing or out of order: %s", line)
			return
		}
		output = rest
	}
}

func TestDemoFails(t *testing.T) {
	t.Setenv("PATH", "")
	var out strings.Builder
	if status := run(&out); status != 1 || !strings.Contains(out.String(), `FAILED: go list`) {
		t.Errorf("run() = %d, want 1 and a go list failure; output:\n%s", status, &out)
	}
}

// TestDemonstrateRetriesDetectsFaultyServers checks that the demo fails against misbehaving servers.
func TestDemonstrateRetriesDetectsFaultyServers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault        string
		retry        int // status of the retry with a key
		replayed     string
		retryWithout int // status of a repeated commit without a key
		snapshots    int
		want         string
	}{
		{"none", 200, "true", 200, 1, ""},
		{"keys are ignored", 409, "", 200, 1, "the retry returned {status:409 replayed:false}"},
		{"replays are not marked", 200, "", 200, 1, "the retry returned {status:200 replayed:false}"},
		{"commits are applied twice", 200, "true", 200, 2, "the table has 2 snapshots"},
		{"repeated commits are refused", 200, "true", 409, 1, "the retry returned {status:409 replayed:false}"},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				metadata := map[string]any{"snapshots": make([]struct{}, c.snapshots)}
				status := http.StatusOK
				switch {
				case r.Header.Get("Idempotency-Key") != "":
					status = c.retry
					w.Header().Set("Idempotency-Replayed", c.replayed)
				case r.URL.Path == tablesPath:
					status = http.StatusConflict
				case r.Method == http.MethodPost && strings.HasPrefix(r.URL.Path, tablesPath):
					status = c.retryWithout
				}
				body := map[string]any{"metadata": metadata}
				if status != http.StatusOK {
					body = map[string]any{"error": map[string]any{"type": "CommitFailedException"}}
				}
				w.WriteHeader(status)
				_ = json.NewEncoder(w).Encode(body)
			}))
			defer server.Close()
			var out strings.Builder
			err := demonstrateRetries(t.Context(), &out, server.URL)
			if got := fmt.Sprint(err); c.want == "" && err != nil || !strings.Contains(got, c.want) {
				t.Errorf("demonstrateRetries() error = %v, want %q; output:\n%s", err, c.want, &out)
			}
		})
	}
}
