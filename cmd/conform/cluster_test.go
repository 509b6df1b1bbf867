package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
)

func TestClusterArguments(t *testing.T) {
	t.Parallel()
	server := startServer(t, configWithKeys)
	expectRun(t, 2, "at least two nodes", "cluster", server)
	expectRun(t, 2, "node 2 has the same URL as another node", "cluster", server, server+"/v1")
	expectRun(t, 2, "node 2: the target URL", "cluster", server, "second")
	expectRun(t, 0, "server/history", "cluster", "--list")
}

// The command gets its node, and its failure makes the run inconclusive.
func TestRestartCommand(t *testing.T) {
	t.Parallel()
	testkit.Need(t, "sh")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }))
	defer server.Close()
	expectRun(t, 2, "1="+server.URL, "cluster", server.URL, "--only", "server/history", "--duplicates", "2",
		"--restart", `echo "$CONFORM_NODE=$CONFORM_NODE_URL"; exit 3`)
}
