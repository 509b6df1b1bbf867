package runtime_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

func TestReplayFromMetadataFile(t *testing.T) {
	t.Parallel()
	table := func(property string, size int) string {
		return `{"table-uuid":"u","properties":{"` + property + `":"` + strings.Repeat("x", size) + `"}}`
	}
	const generated = `{"metadata":METADATA,"metadata-location":"s3://w/1"}` + "\n"
	const handwritten = `{ "metadata-location": "s3:\/\/w\/1", "config": {"sk": "ann.s"}, "metadata": METADATA, "labels": {"a": 1} }`
	small, large, secret := table("a", 30<<10), table("a", 2<<20), table("s3.secret-access-key", 40<<10)
	medium, other, current := table("a", 40<<10), table("b", 40<<10), "{"+tableFields+"}"
	errOutage := errors.New("storage is down")

	for name, test := range map[string]struct {
		written, sent, read string // the metadata; sent and read default to written
		response            string // the default is generated
		errRead             error
		isRenamed           bool
		isInParts           bool // the handler responds like generated code
		user, agent         string
		status              int
		want                string // if empty, the first response
	}{
		"renamed":                    {written: large, isRenamed: true, status: 200},
		"in parts":                   {written: large, isInParts: true, isRenamed: true, status: 200},
		"in parts, edited":           {written: medium, sent: other, isInParts: true, errRead: errOutage, isRenamed: true, status: 200},
		"other fields and spacing":   {written: large, response: handwritten, isRenamed: true, status: 200},
		"settings, for a new token":  {written: medium, response: handwritten, user: "bob", status: 200, want: current},
		"another location":           {written: medium, response: strings.Replace(generated, "w/1", "w/2", 1), errRead: errOutage, isRenamed: true, status: 200},
		"a field that no load has":   {written: large, response: `{"x":1,` + generated[1:], errRead: errOutage, isRenamed: true, status: 200},
		"a new token":                {written: medium, user: "bob", status: 200},
		"a new token, renamed":       {written: medium, user: "bob", isRenamed: true, status: 500},
		"deleted":                    {written: medium, errRead: fs.ErrNotExist, status: 200, want: current},
		"unreadable":                 {written: medium, errRead: errOutage, status: 200, want: current},
		"replaced":                   {written: medium, read: other, status: 200, want: current},
		"deleted and renamed":        {written: medium, errRead: fs.ErrNotExist, isRenamed: true, status: 500},
		"replaced and renamed":       {written: medium, read: other, isRenamed: true, status: 500},
		"unreadable and renamed":     {written: medium, errRead: errOutage, isRenamed: true, status: 503},
		"gone, for DuckDB":           {written: medium, errRead: fs.ErrNotExist, isRenamed: true, agent: "duckdb/v1.5.5", status: 200, want: "{}"},
		"small":                      {written: small, errRead: fs.ErrNotExist, isRenamed: true, status: 200},
		"the handler edits it":       {written: medium, sent: other, isRenamed: true, status: 200},
		"a secret, for a new token":  {written: secret, user: "bob", status: 200, want: current},
		"a secret, for its own user": {written: secret, isRenamed: true, status: 200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				first := strings.Replace(cmp.Or(test.response, generated), "METADATA", cmp.Or(test.sent, test.written), 1)
				server := guarded(t, func(cfg *runtime.Config) {
					cfg.ReadMetadata = func(context.Context, string) ([]byte, error) {
						return []byte(cmp.Or(test.read, test.written)), test.errRead
					}
				}, func(w http.ResponseWriter, r *http.Request) error {
					switch {
					case r.Method == http.MethodPost:
						runtime.WroteMetadata(r.Context(), "s3://w/1", []byte(test.written))
						before, after, _ := strings.Cut(generated, "METADATA")
						encode := func() ([][]byte, error) {
							return [][]byte{[]byte(before), []byte(cmp.Or(test.sent, test.written)), []byte(after)}, nil
						}
						if test.isInParts && runtime.DeferBodyParts(w, r, encode) {
							return respondWith(200, "")(w, r)
						} else if test.isInParts {
							t.Error("DeferBodyParts = false for a large metadata file, want true")
						}
						return respondWith(200, first)(w, r)
					case test.isRenamed && r.URL.Path == tablePath:
						return respondWith(404, `{"error":{"type":"NoSuchTableException"}}`)(w, r)
					}
					return respondWith(200, current)(w, r)
				}, runtime.IcebergOperations()...)
				server.http = runtime.Protect(server.http, server.guard)

				key := newKey()
				sendAs := func(user string) *response {
					return server.send(request{path: tablePath, key: key, header: http.Header{"Authorization": {"Bearer " + user}, "User-Agent": {test.agent}}})
				}
				if sendAs("ann").Body.String() != first {
					t.Error("the first response differs from the handler's")
				}
				if stored := server.record(key).Outcome; strings.Contains(fmt.Sprint(stored.Header), "ann.s") {
					t.Errorf("the record has %v, want no readable setting", stored.Header)
				}
				got, want := sendAs(cmp.Or(test.user, "ann")), cmp.Or(test.want, first)
				if got.Code != test.status || got.Code == 200 && got.Body.String() != want {
					t.Errorf("the retry got %d %.200s, want %d %.200s", got.Code, got.Body, test.status, want)
				}
			})
		})
	}
}
