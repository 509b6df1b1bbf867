package middleware

import (
	"errors"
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

func TestRefuseKeepsHarmlessRejection(t *testing.T) {
	t.Parallel()
	guard := guardOn(t, newRecords(t), runtime.Config{})
	appliedKey := newKey()
	send(runtime.Protect(&stubCatalog{}, guard), updateTable, appliedKey)

	for name, test := range map[string]struct {
		guard  *runtime.Guard
		key    string
		status int
	}{
		"the guard is nil":              {key: appliedKey, status: 403},
		"a keyless request has no body": {guard: guard, status: 403},
		"the identity provider is down": {guard: guard, key: appliedKey, status: 503},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRequest(updateTable, test.key, nil)
			r.Body = nil
			want := runtime.Errorf(test.status, "", "rejected")
			got := test.guard.Refuse(r, generated.OperationUpdateTable, want)
			if e, _ := errors.AsType[*runtime.Error](got); e != want {
				t.Errorf("Refuse = %v, want %v", got, want)
			}
		})
	}
}

// The guard runs before authentication, so it is already tracking the request that Refuse rejects.
func TestRefuseDoesNotMistakeRequestForEarlierAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		guard := guardOn(t, newRecords(t), runtime.Config{})
		server := runtime.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			expired := runtime.Errorf(http.StatusUnauthorized, "", "expired")
			runtime.WriteError(w, r, guard.Refuse(r, generated.OperationUpdateTable, expired))
		}), guard)

		for _, key := range []string{"", newKey()} {
			got := serve(server, newRequest(updateTable, key, []byte(firstAppend), fromOldJava...))
			wantError(t, got, 401, "NotAuthorizedException")
		}
	})
}
