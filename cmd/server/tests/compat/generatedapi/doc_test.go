// Package generatedapi tests that rerunning "go generate" on an unchanged spec breaks no existing
// code. It runs both the latest release's gen and this checkout's on each spec, and compares the
// two Go packages.
//
// The test allows no exceptions. If it fails, keep the released type and make the new one opt-in.
//
//	make compat-generated                              the specs in this repository
//	make compat-generated ONCEBERG_SPEC_DIR=FOLDER     also the public specs
//	make compat-generated OLD=b254ba2e NEW=01f9ed2d    two other commits
package generatedapi
