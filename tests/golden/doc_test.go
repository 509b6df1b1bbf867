// Package golden tests the generator end to end. Its tests generate code into a temporary module
// that uses this checkout (see newModule), then compile and run it:
//
//   - TestCases compares the generator's results for each directory under cases with the golden
//     files there, which -update rewrites.
//   - TestCases, TestHeavyCases and TestHeavyAdditions round-trip random values of every schema. No
//     value that the spec describes may change.
//   - TestSuites and TestHeavySuites run the handwritten tests in testdata against generated code.
//   - TestHTTP and TestHeavyHTTP serve the Iceberg spec on each router.
//   - TestHeavyRandomSpecs sends random requests to the code for small random specs, and checks the
//     responses and their replays. The -specs flag sets the number of specs.
//   - TestHeavyValidate compares the validate setting with kin-openapi's validator.
//   - TestHeavyMutations compiles the code for randomly mutated specs.
//
// "make test" skips the tests whose names start with TestHeavy; the core CI job runs them.
//
// # Adding a case
//
//  1. Create a directory under cases with a small, self-contained openapi.yaml, plus an
//     onceberg.yaml if it needs settings.
//  2. Run "go test ./tests/golden -run Cases/NAME -update" to write plan.json and repairs.txt, or
//     error.txt. To capture a generated declaration too, first add "=== GoName" to snippets.txt.
//  3. Review these files before committing them.
package golden
