//go:build interop

// Package differential compares the catalog with Iceberg's Java library and with PyIceberg, on seeded random input.
//
//   - TestMetadata applies sequences of updates to tables and views, with the metadata engine and with Java.
//   - TestPlanning lets Java write tables, and reads them with scans that the server plans and that the client plans.
//
// A sequence of TestMetadata creates a table or view and sends 14 commits. A quarter of the requests are damaged, and so
// are copies of the files to register. The test fails if Java cannot read a result, or if the decisions or results differ
// in a way that the variable deliberate does not list.
//
// The tables of TestPlanning have all primitive types and transforms, evolved schemas and partition specs, and all three
// kinds of deletes. Java and PyIceberg read them with random filters. Both plans must give the same rows, unless
// docs/server/planning.md lists the case. The clients' own planners miss some rows and some deletes. So if a row differs,
// the test reads all files of the table, and that result must agree with the server's plan.
//
// Each test starts one JVM, with the classes in tests/clients/java/src/test/java/onceberg/differential. A failure names its
// seed, and -seed repeats it:
//
//	make differential SEQUENCES=2000 TABLES=200
//	go test -tags interop -v ./cmd/server/tests/differential -run TestMetadata -seed 17 -sequences 1
//
// The tests need Java 17 with Maven, and Python 3.
package differential

import (
	"encoding/json"
	"errors"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

var (
	firstSeed = flag.Int("seed", 1, "seed of the first sequence or table")
	classPath = flag.String("classpath", "", "class path of the compiled Java project; by default, Maven compiles it")
)

// oracle is a process that reads calls and writes results, each as a line of JSON.
type oracle struct {
	t       *testing.T
	calls   *json.Encoder
	results *json.Decoder
}

// startOracle starts a process that ends with the test.
func startOracle(t *testing.T, binary string, arguments ...string) *oracle {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, arguments...)
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), "PYICEBERG_MAX_WORKERS=1", "OMP_NUM_THREADS=1") // threads only cost time with such small files
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Wait()
		t.Logf("%s used %.0f s of CPU", filepath.Base(binary), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	})
	return &oracle{t, json.NewEncoder(in), json.NewDecoder(out)}
}

func startJava(t *testing.T) *oracle {
	t.Helper()
	path := *classPath
	if path == "" {
		var err error
		if path, err = interop.PrepareJava(); err != nil {
			t.Fatal(err)
		}
	}
	return startOracle(t, "java", append(slices.Clone(interop.JavaFlags),
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", path, "onceberg.differential.Oracle")...)
}

// call runs a function in the process. The error is the exception of the function.
func (o *oracle) call(functionAndArguments ...string) (string, error) {
	var result struct{ Value, Error string }
	if err := errors.Join(o.calls.Encode(functionAndArguments), o.results.Decode(&result)); err != nil {
		o.t.Fatalf("%.200q: the process has ended: %v", functionAndArguments, err)
	}
	if result.Error != "" {
		return "", errors.New(result.Error)
	}
	return result.Value, nil
}

// tally counts the cases of a test by their outcome.
type tally map[string]int

func (counts tally) log(t *testing.T) {
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%7d %s", counts[outcome], outcome)
	}
}

// require fails a test of the usual size that had no case with one of the outcomes.
func (counts tally) require(t *testing.T, outcomes ...string) {
	for _, outcome := range outcomes {
		if counts[outcome] == 0 {
			t.Errorf("no case with the outcome %q", outcome)
		}
	}
}
