package golden

import (
	"flag"
	"testing"

	"go.uber.org/goleak"

	"github.com/onceberg/onceberg/internal/testkit"
)

// TestMain lowers the default number of random values per schema, because there are hundreds of
// schemas. Use -rapid.checks to override it.
func TestMain(m *testing.M) {
	flag.Parse()
	isSet := false
	flag.Visit(func(f *flag.Flag) { isSet = isSet || f.Name == "rapid.checks" || f.Name == "rapid.seed" })
	if !isSet {
		if err := flag.Set("rapid.checks", "25"); err != nil {
			panic(err)
		}
	}
	goleak.VerifyTestMain(m)
}

// inputs returns how many of n random inputs to try. Each input has to be compiled, so -short runs
// try a fifth; the library CI job tries them all.
func inputs(n int) int {
	if testkit.Short() {
		return (n + 4) / 5
	}
	return n
}
