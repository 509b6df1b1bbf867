//go:build interop

package storage

import (
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/files"
	"github.com/onceberg/onceberg/internal/faultproxy"
)

// This MinIO has neither a KMS nor HTTPS, so the proxy accepts the uploads.
func testEncryption(t *testing.T, l *lake) {
	key, plain := strings.Repeat("A", 43)+"=", l.warehouse+"/plain"
	l.put(plain, []byte("rows"))
	for _, c := range []struct{ kind, key, want string }{
		{"none", "", ""},
		{"s3", "", "AES256"},
		{"KMS", "", "aws:kms"},
		{"kms", "alias/a", "aws:kms alias/a"},
		{"dsse-kms", "alias/a", "aws:kms:dsse alias/a"},
		{"custom", key, "AES256 " + key + " cLyPS3KoaSFGi/joRB3OUQ=="},
	} {
		isUpload := func(r *http.Request) bool { return r.Method == http.MethodPut }
		l.proxy.SetFaultFor(isUpload, func(_ http.ResponseWriter, r *http.Request, _ faultproxy.Upstream) {
			var sent []string
			for _, suffix := range []string{"", "-Aws-Kms-Key-Id", "-Customer-Algorithm", "-Customer-Key", "-Customer-Key-Md5"} {
				sent = append(sent, r.Header.Values("X-Amz-Server-Side-Encryption"+suffix)...)
			}
			if strings.Join(sent, " ") != c.want {
				t.Errorf("%s: the upload has %q, want %s", c.kind, sent, c.want)
			}
		})
		properties := l.proxy.Properties()
		properties["s3.sse.type"], properties["s3.sse.key"] = c.kind, c.key
		store := files.NewStore(properties)
		check(t, store.Write(t.Context(), l.warehouse+"/new", []byte("{}")))
		if got, err := store.Read(t.Context(), plain); string(got) != "rows" {
			t.Errorf(`%s: Read of an unencrypted file = %q, %v, want "rows"`, c.kind, got, err)
		}
	}
}
