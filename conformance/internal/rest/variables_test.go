package rest_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

func TestCommandSendsEmptyKey(t *testing.T) {
	t.Parallel()
	call := rest.Call{Request: rest.Post("/namespaces", nil), Options: rest.SendOptions{Keys: []string{""}, Via: new(rest.Client)}}
	script := strings.Join(rest.Commands([]rest.Call{call}, rest.Mark{}), "\n")
	if !strings.Contains(script, "-H 'Idempotency-Key;'") {
		t.Errorf("curl would omit the header: %s", script)
	}
}
