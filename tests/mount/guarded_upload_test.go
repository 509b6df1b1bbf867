package mount

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestUploadToGuardedRouteLeavesNoFile(t *testing.T) {
	t.Parallel()
	op := &runtime.Operation{ID: "upload", Method: "POST", Path: "/own/{id}", Idempotent: true, KeyHeader: "Idempotency-Key"}
	for _, key := range []string{"", "01900000-0000-7000-8000-000000000001"} {
		v := &visit{ownRoute: ownRoutes["upload"]}
		guarded := runtime.Middleware(newQuietGuard(t, runtime.Config{}), []*runtime.Operation{op})(ownMux(v))
		if got := v.send(t, guarded, key); !strings.HasSuffix(got, "file left on disk: false") {
			t.Errorf("upload with key %q: want no file left on disk, got:\n%s", key, got)
		}
	}
}
