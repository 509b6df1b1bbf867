// Package generatedapi tests that rerunning "go generate" on an unchanged spec breaks no existing
// code. It runs both the previous release's gen and this checkout's on each spec, and compares
// the two Go packages. New exported fields are allowed, but these changes fail unless the changelog
// accepts them (see "Compatibility" in CONTRIBUTING.md):
//
//   - The Go API changes incompatibly.
//   - A spec that the release accepts is rejected.
//   - Two types merge into one, or a field's json tag changes.
//   - A struct gains its first unexported field, which makes cmp.Diff panic. This includes one
//     nested in a new field's type, unless that type has an Equal method.
//
// It also fails if the previous release's code differs from this checkout's but still compiles with
// this library. In that case, increment the number in runtime.SupportsGeneratedCodeV3.
//
//	make compat-generated                              the specs in this repository
//	make compat-generated ONCEBERG_SPEC_DIR=FOLDER     also the public specs
//	make compat-generated OLD=COMMIT NEW=COMMIT        two other commits
package generatedapi
