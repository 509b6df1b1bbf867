package golden

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

// TestMain reduces the number of random values for each schema, because there are hundreds of
// schemas. The flag -rapid.checks sets the number.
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

// inputs returns how many of n random inputs a test tries. With -short it is a fifth, because the tests compile the
// code for each input. ".ci/run library" tries all of them.
func inputs(n int) int {
	if testing.Short() {
		return (n + 4) / 5
	}
	return n
}
