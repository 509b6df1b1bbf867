//go:build linux

package attacks

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	tablesPath   = "/v1/namespaces/ns/tables"
	registerPath = "/v1/namespaces/ns/register"
)

func registration(file string) string {
	return fmt.Sprintf(`{"name":"new","metadata-location":%q}`, file)
}

// gzipped compresses text. Gzip streams can be concatenated, so a large file can be built by
// compressing 1 MiB once.
func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write([]byte(text))
	w.Close()
	return out.String()
}

// wantError fails the test unless the response has the given status and contains text.
func (s *server) wantError(status int, text string, r response) {
	s.t.Helper()
	if r.status != status || !strings.Contains(r.body, text) {
		s.t.Errorf("%s: got %d %.400s; want %d with %q", r.request, r.status, r.body, status, text)
	}
}

// wantType fails the test unless the response is an error of the given type.
func (s *server) wantType(errorType string, r response) response {
	s.t.Helper()
	if !strings.Contains(r.body, `"type":"`+errorType+`"`) {
		s.t.Errorf("%s: got %d %.400s; want the type %s", r.request, r.status, r.body, errorType)
	}
	return r
}

// TestLargeFiles registers small files that need much memory, and puts one in the place of a stored file.
func TestLargeFiles(t *testing.T) {
	mib := strings.Repeat("1,2,3,4\n", 1<<17)
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	gzipMiB, zstdMiB := gzipped(mib), string(encoder.EncodeAll([]byte(mib), nil))
	register := func(content, message string) attack {
		return attack{memory: 100 << 20, cpu: 10 * time.Second, send: func(s *server) {
			file := s.createTable("t").tableDir(s) + "/file"
			writeFile(s.t, file, content)
			s.wantError(400, message, s.do("POST", registerPath, registration(file)))
		}}
	}
	const tooLarge = "decompressing it requires more than 128 MiB; increase the server's limits.work setting to allow more"
	onBothCatalogs(t, map[string]attack{
		"gzip of 500 MiB":     register(strings.Repeat(gzipMiB, 500), tooLarge),
		"gzip of 6 GiB":       register(strings.Repeat(gzipMiB, 6<<10), tooLarge),
		"zstd of 6 GiB":       register(strings.Repeat(zstdMiB, 6<<10), tooLarge),
		"a window of 256 MiB": register("\x28\xb5\x2f\xfd\x00\x90\x09\x00\x00{", "window is larger than 64 MiB"),
		"4 million snapshots": register(gzipped(`{"snapshots":[`)+strings.Repeat(gzipped(strings.Repeat("1,", 1<<19)), 8)+gzipped("1]}"), "array elements"),
		"stored file": {memory: 100 << 20, cpu: 20 * time.Second, send: func(s *server) {
			file := s.createTable("t").metadataFile(s)
			writeFile(s.t, file, strings.Repeat(gzipMiB, 6<<10))
			s.wantError(500, "more than 512 MiB", s.wantType("InternalServerException", s.do("GET", tablesPath+"/t", "")))
			if err := os.Truncate(file, 6<<30); err != nil { // the file needs no space on the disk
				s.t.Fatal(err)
			}
			s.wantError(500, "larger than 512 MiB", s.wantType("InternalServerException", s.do("GET", tablesPath+"/t", "")))
			s.wantError(400, "larger than 128 MiB; increase the server's limits.work setting to allow more", s.do("POST", registerPath, registration(file)))
		}},
	})
}

// TestManyReaders loads one large table that is not cached with 64 clients.
func TestManyReaders(t *testing.T) {
	readers := func(size int, memory int64) attack {
		return attack{memory: memory, cpu: 30 * time.Second, send: func(s *server) {
			file := s.createTable("t").metadataFile(s)
			text, err := os.ReadFile(file)
			if err != nil {
				s.t.Fatal(err)
			}
			writeFile(s.t, file, gzipped(`{"padding":"`)+strings.Repeat(gzipped(strings.Repeat("x", 1<<20)), size)+gzipped(`",`+string(text[1:])))
			statuses := make([]int, 64)
			var loads sync.WaitGroup
			for i := range statuses {
				loads.Go(func() { statuses[i] = s.statusOfLoad("t") })
			}
			loads.Wait()
			counts := map[int]int{}
			for _, status := range statuses {
				counts[status]++
			}
			if counts[200] == 0 || counts[200]+counts[503] != len(statuses) {
				s.t.Errorf("responses by status = %v, want at least one 200 and otherwise only 503", counts)
			}
		}}
	}
	onBothCatalogs(t, map[string]attack{"11 MiB": readers(11, 200<<20), "110 MiB": readers(110, 600<<20)})
}

// statusOfLoad loads a table but disconnects before reading the body. It returns 0 if there is no
// response.
func (s *server) statusOfLoad(table string) int {
	request, _ := http.NewRequest("GET", s.url+tablesPath+"/"+table, nil)
	request.Header.Set("Accept-Encoding", "identity")
	r, err := s.client.Do(request)
	if err != nil {
		return 0
	}
	r.Body.Close()
	return r.StatusCode
}

// TestInvalidCommits sends commits with as many values as possible.
func TestInvalidCommits(t *testing.T) {
	commit := func(status int, message string, updates func() string) attack {
		return attack{memory: 150 << 20, cpu: 5 * time.Second, send: func(s *server) {
			s.createTable("t")
			s.wantError(status, message, s.do("POST", tablesPath+"/t", `{"requirements":[],"updates":[`+updates()+`{}]}`))
		}}
	}
	onBothCatalogs(t, map[string]attack{
		"16 MiB":  commit(400, "more than 100000 elements", func() string { return strings.Repeat("{},", 16<<20/3-100) }),
		"160 MiB": commit(413, "Request body is larger than 16777216 bytes", func() string { return strings.Repeat("{},", 160<<20/3) }),
		"many short lists": commit(400, "BadRequestException", func() string {
			return strings.Repeat(`{"action":"add-schema","schema":{"type":"struct","fields":[`+strings.Repeat("{},", 90_000)+`{}]}},`, 60)
		}),
	})
}
