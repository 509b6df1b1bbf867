package testkit

import (
	"net/url"
	"os"
	"strings"
	"testing"
)

// ShellQuote quotes text as a single shell word.
func ShellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// URLSafeTempDir is like tb.TempDir, but falls back to /tmp if the path would need escaping in a
// URL. Use it for tables that iceberg-go writes to, because iceberg-go percent-encodes the paths of
// new files, whereas catalogs read them verbatim.
func URLSafeTempDir(tb testing.TB) string {
	tb.Helper()
	if dir := tb.TempDir(); dir == (&url.URL{Path: dir}).EscapedPath() {
		return dir
	}
	dir, err := os.MkdirTemp("/tmp", "onceberg-")
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			tb.Error(err)
		}
	})
	return dir
}
