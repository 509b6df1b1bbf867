package generator_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// BenchmarkGenerate measures the whole generator on Iceberg's spec.
func BenchmarkGenerate(b *testing.B) {
	path := filepath.Join("..", "spec", "rest-catalog-open-api.yaml")
	spec, err := os.ReadFile(path)
	if err != nil {
		b.Fatal(err)
	}
	c := generator.DefaultConfig()
	c.Spec = path
	for b.Loop() {
		if _, _, err := (generator.Settings{Config: c}).Render(spec); err != nil {
			b.Fatal(err)
		}
	}
}
