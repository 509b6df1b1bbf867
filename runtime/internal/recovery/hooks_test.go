package recovery_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

func TestHooksReplaceLoadsButNotRecheck(t *testing.T) {
	withCatalog(t, "the server rejects subrequests", func(t *testing.T, c *catalog) {
		c.status = 401
		r := c.receive("updateTable", commit)
		replaceLoadsWithHooks(r)
		r.HTTP = r.HTTP.WithContext(context.WithValue(t.Context(), http.ServerContextKey, &http.Server{Handler: c}))
		r.Subrequests.HTTP = r.HTTP
		equal(t, "action", checkReplay(r, tableAt("a", 2), outcome.Note{UUID: "a"}).Action, verdict.Replay)
		equal(t, "Recheck", r.Recheck().Result, verdict.ReadDenied)
	})
}
