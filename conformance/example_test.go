package conformance_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/onceberg/onceberg/conformance"
)

func ExampleTest() {
	_ = func(t *testing.T) { // func TestConformance(t *testing.T)
		server := httptest.NewServer(http.NotFoundHandler()) // your handler
		defer server.Close()
		conformance.Test(t, conformance.Target{URL: server.URL}, conformance.Options{
			Baseline: conformance.Baseline{"createTable/key-case": conformance.Fail}, // optional: known problems
			Pause:    time.Second,                                                    // optional: quicker, but misses keys that expire too early
		})
	}
}

// This server doesn't support keys, so the run is inconclusive.
func ExampleRun() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"defaults":{},"overrides":{}}`)
	}))
	defer server.Close()
	report, err := conformance.Run(context.Background(), conformance.Target{URL: server.URL}, conformance.Options{
		Only: []string{"createTable/replay", "server/lifetime"},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, r := range report.Results {
		fmt.Printf("%s/%s: %s: %s\n", r.Operation, r.Case, r.Status, r.Finding)
	}
	fmt.Println("exit code", report.ExitCode())
	// Output:
	// server/lifetime: skipped: needs --all, because the server does not advertise idempotency-key-lifetime, so clients send no keys
	// createTable/replay: skipped: needs --all, because the server does not advertise idempotency-key-lifetime, so clients send no keys
	// exit code 2
}
