// Package docs checks the manual's links, Go code, commands and SQL queries against the repository.
// The README's steps are tested in package starter.
package docs
