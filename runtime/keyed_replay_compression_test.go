package runtime_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/store"
)

// A channel that one synctest.Test has created would crash the next. The large body has several blocks.
func TestCompressionDoesNotShareChannels(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2 << 10, 300 << 10, 2 << 10} {
		synctest.Test(t, func(t *testing.T) {
			body := `"` + strings.Repeat("x", size) + `"`
			server, r := newServer(t, respondWith(200, body)), request{method: "PUT", path: tablePath, key: newKey()}
			server.send(r).want(200, body)
			server.send(r).wantReplay(200, body)
			if got := server.record(r.key).Outcome.Kind; got != store.KindZstd {
				t.Errorf("body of %d bytes was stored as %s, want %s", size, got, store.KindZstd)
			}
		})
	}
}
