// Package install tests installing the latest commit outside the checkout, with "go install" at
// @latest and @main from a local Git repository, and from a release archive. Run it with
// ".ci/run install".
package install
