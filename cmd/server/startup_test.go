package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEveryCommandWarnsOnce(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "server.yaml")
	if err := os.WriteFile(file, []byte("allowed-hosts: [a]"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags []string
		text  string
		count int
	}{
		{[]string{"--config="}, "--config is empty", 1},
		{[]string{"--config", file, "--config="}, "--config is empty", 1},
		{[]string{"--config=other.yaml", "--config", file}, "--config is repeated", 1},
		{[]string{"--config", file, "--config", file}, "--config is", 0},
		{[]string{"--config", file, "--allowed-hosts="}, "clears allowed-hosts", 1},
		{[]string{"--config", file, "--allowed-hosts=", "--log.level=error"}, "clears allowed-hosts", 1},
	} {
		logs := map[string]string{"serve": start(t, c.flags...).stderr.String()}
		for _, command := range []string{"config", "migrate", "migrate --print", "release-claim x", "serve --tls.cert=lacks-key"} {
			_, _, logs[command] = run(t, append(strings.Fields(command), c.flags...)...)
		}
		for command, log := range logs {
			if got := strings.Count(log, c.text); got != c.count {
				t.Errorf("%s %q printed %q %d times, want %d:\n%s", command, c.flags, c.text, got, c.count, log)
			}
		}
	}
}
