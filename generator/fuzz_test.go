package generator_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
)

// FuzzGenerate checks that no spec causes a panic, and that every error in a spec has a location.
func FuzzGenerate(f *testing.F) {
	seeds, err := filepath.Glob(filepath.Join("..", "tests", "golden", "cases", "*", "openapi.*"))
	if err != nil || len(seeds) == 0 {
		f.Fatalf("found no seed specs in the golden cases (error: %v)", err)
	}
	for _, seed := range seeds {
		text, err := os.ReadFile(seed)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	c := generator.DefaultConfig()
	c.Spec = "api.yaml"
	f.Fuzz(func(t *testing.T, spec []byte) {
		a, err := generator.Settings{Config: c}.Analyze(spec)
		if err != nil {
			if _, ok := errors.AsType[*document.Error](err); !ok {
				t.Fatalf("Analyze error = %v, want a *document.Error with a position", err)
			}
			return
		}
		files, err := a.Render()
		if err == nil && len(files) == 0 {
			t.Fatal("Render returned no files and no error, want one or the other")
		}
	})
}
