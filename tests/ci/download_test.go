package ci_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	specText = "openapi: 3.1.0\n"
	download = "scripts/download-corpus 'my specs'"
)

// downloader is a checkout with a loopback server to download from.
type downloader struct {
	*checkout
	url      string
	requests atomic.Int32
}

func newDownloader(t *testing.T) *downloader {
	d := &downloader{checkout: newCheckout(t, "scripts/download-corpus", "scripts/sha256")}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.requests.Add(1)
		switch r.URL.Path {
		case "/spec":
			io.WriteString(w, specText)
		case "/moved":
			http.Redirect(w, r, "/spec", http.StatusMovedPermanently)
		case "/changed":
			io.WriteString(w, "openapi: 3.0.3\n")
		case "/truncated":
			w.Header().Set("Content-Length", fmt.Sprint(len(specText)))
			io.WriteString(w, specText[:5])
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	d.url = server.URL
	return d
}

// list writes the corpus list without a final newline, expanding $SUM and $URL.
func (d *downloader) list(lines ...string) {
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(specText)))
	expand := strings.NewReplacer("$SUM", sum, "$URL", d.url)
	d.write("scripts/corpus.txt", expand.Replace(strings.Join(lines, "\n")))
}

// wantFiles checks that the download directory contains exactly these files, all intact.
func (d *downloader) wantFiles(names ...string) {
	d.t.Helper()
	if got := d.run("find 'my specs' -type f", 0); strings.Count(got, "\n") != len(names) {
		d.t.Errorf("files = %q, want %q", got, names)
	}
	for _, name := range names {
		if got := read(d.t, d.dir, "my specs/"+name); got != specText {
			d.t.Errorf("%s = %q, want %q", name, got, specText)
		}
	}
}

func TestDownloadAndRerun(t *testing.T) {
	d := newDownloader(t)
	d.list("# comment", "", "\r", "a.yaml $SUM $URL/spec\r", "x/y/b.yaml $SUM $URL/moved")
	d.run(download, 0, "2 downloaded")
	d.wantFiles("a.yaml", "x/y/b.yaml")

	d.requests.Store(0)
	d.run(download, 0, "0 downloaded")
	if n := d.requests.Load(); n != 0 {
		t.Errorf("the rerun sent %d requests", n)
	}

	d.write("my specs/a.yaml", "corrupted")
	d.run(download, 0, "1 downloaded")
	d.wantFiles("a.yaml", "x/y/b.yaml")
}

func TestFailedDownload(t *testing.T) {
	for route, message := range map[string]string{
		"changed":   "SHA-256 is",
		"missing":   "cannot download",
		"truncated": "cannot download",
	} {
		t.Run(route, func(t *testing.T) {
			d := newDownloader(t)
			d.list("a.yaml $SUM $URL/spec", "b.yaml $SUM $URL/"+route)
			d.run(download, 1, "b.yaml: "+message)
			d.wantFiles("a.yaml")

			d.list("a.yaml $SUM $URL/spec", "b.yaml $SUM $URL/spec")
			d.run(download, 0, "1 downloaded")
		})
	}
}

func TestMalformedList(t *testing.T) {
	d := newDownloader(t)
	for line, message := range map[string]string{
		"b.yaml $SUM":                 "b.yaml: want PATH SHA256 URL",
		"b.yaml $SUM $URL/spec extra": "b.yaml: want PATH SHA256 URL",
		"b.yaml abc $URL/spec":        "b.yaml: invalid SHA-256",
		"b.yaml $SUM /spec":           "b.yaml: invalid URL",
		"../b.yaml $SUM $URL/spec":    "../b.yaml: invalid path",
		"/b.yaml $SUM $URL/spec":      "/b.yaml: invalid path",
		"a.yaml $SUM $URL/spec":       "a.yaml: duplicate path",
	} {
		d.list("a.yaml $SUM $URL/spec", line)
		d.run(download, 1, "corpus.txt:2: "+message)
	}
	d.list("# empty")
	d.run(download, 1, "corpus.txt: no files listed")
	d.run(download+" missing.txt", 1, "missing.txt: no such file")
	if n := d.requests.Load(); n != 0 {
		t.Errorf("malformed lists caused %d requests", n)
	}
}
