package stubs

import (
	"fmt"
	"go/build"
	"go/token"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/module"
)

// scope is a set of names that are in use.
type scope map[string]bool

// claim reserves the first free candidate. If all are taken, it appends a number to the last one.
func (s scope) claim(candidates ...string) string {
	last := candidates[len(candidates)-1]
	for i := 0; ; i++ {
		name := last + strconv.Itoa(i-len(candidates)+2)
		if i < len(candidates) {
			name = candidates[i]
		}
		if !s[name] {
			s[name] = true
			return name
		}
	}
}

// claimFile reserves a free file name that starts with stem and ends with suffix.
func (s scope) claimFile(stem, suffix string) string {
	name := stem + suffix
	for n := 2; s[name]; n++ {
		name = stem + strconv.Itoa(n) + suffix
	}
	s[name] = true
	return name
}

var (
	wordEnd         = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	initialismEnd   = regexp.MustCompile(`([A-Z]{2})([A-Z][a-z]{2})`)
	notAlphanumeric = regexp.MustCompile(`[^a-z0-9]+`)
)

// fileStem returns a portable snake_case file name for a Go name, without the extension.
func fileStem(name string) string {
	const maxLength = 100

	stem := initialismEnd.ReplaceAllString(name, "${1}_$2")
	stem = wordEnd.ReplaceAllString(stem, "${1}_$2")
	stem = notAlphanumeric.ReplaceAllString(strings.ToLower(stem), "_")
	stem = strings.Trim(stem[:min(len(stem), maxLength)], "_")
	switch {
	case stem == "":
		return "handler"
	case isSpecialFile(stem + ".go"):
		return stem + "_handler"
	}
	return stem
}

// isSpecialFile reports whether Go or Windows gives a file name a meaning, as with run_test.go,
// list_windows.go and aux.go.
func isSpecialFile(name string) bool {
	noPlatform := build.Context{OpenFile: func(string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader("package p")), nil
	}}
	buildsEverywhere, _ := noPlatform.MatchFile("", name) // OpenFile cannot fail
	return !buildsEverywhere || strings.HasSuffix(name, "_test.go") || module.CheckFilePath(name) != nil
}

// newPackageName derives an importable package name from a directory.
func newPackageName(dir string) (string, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("--dir: %w", err)
	}
	name := notAlphanumeric.ReplaceAllString(strings.ToLower(filepath.Base(absolute)), "")
	if !token.IsIdentifier(name) || slices.Contains([]string{"main", "init", "documentation"}, name) {
		return "server", nil
	}
	return name, nil
}
