package middleware

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

func TestRejectedRetryIsLoggedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		guard, key := loggedGuard(t, nil, &log), newKey()
		send(runtime.Protect(&stubCatalog{}, guard), updateTable, key)

		retry, w := newRequest(updateTable, key, nil), httptest.NewRecorder()
		retry = retry.WithContext(runtime.WithLogger(retry.Context(), slog.New(slog.NewTextHandler(&log, nil))))
		runtime.WriteError(w, retry, guard.Refuse(retry, generated.OperationUpdateTable, runtime.Errorf(http.StatusUnauthorized, "", "expired")))
		wantError(t, w, 500, runtime.TypeStateUnknown)
		if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, key) || !strings.Contains(text, "rule=refused-retry") {
			t.Errorf("want one log line with the key and rule=refused-retry, got:\n%s", text)
		}
	})
}
