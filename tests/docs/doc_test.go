// Package docs checks the manual against the repository: its links, its Go code, its commands and its queries.
// Package starter performs the steps of the README.
package docs
