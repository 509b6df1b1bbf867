// Package golden tests the generator with complete specs.
//
// The tests generate code into a temporary Go module that uses this checkout of onceberg. Then
// they compile it and run it:
//
//   - TestHeavyAdditions and TestCases decode and encode random values of each schema. No value that
//     the spec describes may change.
//   - TestCases compares the results for each folder in cases with the expected files there. The
//     flag -update writes these files.
//   - TestHeavyRandomSpecs sends random requests to the code of small random specs, and checks the
//     responses and their replays. The flag -specs sets the number of specs.
//   - TestHeavyValidate compares the setting validate with kin-openapi's validator.
//   - TestHeavyMutations compiles the code for randomly changed specs.
//   - TestHTTP sends requests to servers with each router.
package golden
