package golden

import (
	"fmt"
	"testing"

	"github.com/onceberg/onceberg/generator"
)

// TestWire runs the tests in testdata/wire: the handlers send and accept what the spec in that folder declares.
func TestWire(t *testing.T) {
	t.Parallel()
	m := newModule(t)
	for _, models := range []int{1, 2} {
		dir := fmt.Sprint("models", models)
		c := specConfig("openapi.yaml")
		c.Router = "http"
		c.Models = models
		c.ValidateRequests = true
		c.Out = m.path(dir)
		if _, err := generator.Generate(read(t, "testdata/wire/openapi.yaml"), c); err != nil {
			t.Fatal(err)
		}
		m.write(t, dir+"/wire_test.go", read(t, "testdata/wire/wire_test.go"))
	}
	m.runGo(t, "test", "-vet=off", "./...")
}
