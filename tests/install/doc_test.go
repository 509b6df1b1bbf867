// Package install tests the installation of the last commit, outside the checkout: with "go install ...@main" from a
// local Git repository, and from a release archive. Run it with ".ci/run install".
package install
