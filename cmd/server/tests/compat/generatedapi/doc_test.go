// Package generatedapi tests that "go generate" with an unchanged spec breaks no program. It generates each spec with the
// gen of the latest release and with that of this checkout, and compares the two Go packages.
//
// The test has no list of exceptions. If it fails, keep the released type, and let a setting select the better one.
//
//	make compat-generated                              the specs in this repository
//	make compat-generated ONCEBERG_SPEC_DIR=FOLDER     also the public specs
//	make compat-generated OLD=b254ba2e NEW=01f9ed2d    two other commits
package generatedapi
