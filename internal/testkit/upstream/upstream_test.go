package upstream_test

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// These tests change the environment, so they are not parallel.

func TestFind(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"a.yaml": "openapi: 3.1.0", "b.json": `{"openapi": "3.0.3"}`, "part.yaml": "paths: {}"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("ONCEBERG_SPEC_DIR", dir)
	if got := upstream.Find(t, "."); !slices.Equal(got, []string{"a.yaml", "b.json"}) {
		t.Errorf("Find = %q", got)
	}
}

func TestMissingSpecsFailTheTest(t *testing.T) {
	for _, dir := range []string{"", t.TempDir()} {
		t.Setenv("ONCEBERG_SPEC_DIR", dir)
		for name, call := range map[string]func(testing.TB){
			"Spec": func(t testing.TB) { upstream.Spec(t, "missing.yaml") },
			"Find": func(t testing.TB) { upstream.Find(t, ".") },
		} {
			r := &recorder{TB: t}
			done := make(chan struct{})
			go func() { // Fatal ends the goroutine
				defer close(done)
				call(r)
			}()
			<-done
			if !r.failed {
				t.Errorf("%s passed with directory %q, want a failure", name, dir)
			}
		}
	}
}

// recorder records whether a function fails the test.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Fatal(...any)          { r.failed = true; runtime.Goexit() }
func (r *recorder) Fatalf(string, ...any) { r.Fatal() }
