package admission_test

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/admission"
)

func waitOf(t *testing.T, c *admission.Caller) time.Duration {
	t.Helper()
	start := time.Now()
	equal(t, "AwaitPermit", c.AwaitPermit(c.Request.Context()), true)
	return time.Since(start)
}

func TestUnknownCallerPermitWaitTime(t *testing.T) {
	for name, c := range map[string]struct {
		holder func(*admission.Caller)
		want   time.Duration
	}{
		"releases it":       {(*admission.Caller).ReleasePermit, 0},
		"hangs":             {func(*admission.Caller) {}, time.Second},
		"is in its handler": {func(c *admission.Caller) { c.EnterHandler(http.NoBody) }, 20 * time.Millisecond},
		"has its body read": {func(c *admission.Caller) { c.EnterHandler(http.NoBody).Read(nil) }, 0},
		"has left its handler": {func(c *admission.Caller) {
			c.EnterHandler(http.NoBody)
			c.LeaveHandler()
		}, time.Second},
		"is refused after 10 ms": {func(c *admission.Caller) {
			<-time.After(10 * time.Millisecond)
			c.NoteRefused()
			c.ReleasePermit()
		}, 40 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			recent := admission.NewCallers()
			newCaller(recent, "invalid").NoteRefused()
			holder := newCaller(recent, "alice")
			holder.AwaitPermit(holder.Request.Context())
			c.holder(holder)
			equal(t, "wait if the holder "+name, waitOf(t, newCaller(recent, "bob")), c.want)
		})
	}
}

func TestOnlyUnknownCallersWaitAfterRecentRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := admission.NewCallers()
		waitOfTwo := func(token string) time.Duration {
			newCaller(recent, token).AwaitPermit(t.Context())
			return waitOf(t, newCaller(recent, token))
		}
		equal(t, "before a refusal", waitOfTwo("bob"), 0)
		newCaller(recent, "invalid").NoteRefused()
		newCaller(recent, "alice").NoteAccepted()
		equal(t, "an unknown caller", waitOfTwo("bob"), time.Second)
		equal(t, "an accepted caller", waitOfTwo("alice"), 0)
		<-time.After(time.Minute)
		equal(t, "a minute later", waitOfTwo("bob"), 0)
	})
}

func TestNewTokenOvertakesRejectedCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		recent := admission.NewCallers()
		newCaller(recent, "invalid").NoteRefused()
		ctx, leave := context.WithCancel(t.Context())
		var admitted atomic.Int32
		for range 5 {
			refused := newCaller(recent, "invalid")
			refused.Request = refused.Request.WithContext(ctx)
			go func() {
				if refused.AwaitPermit(refused.Request.Context()) {
					admitted.Add(1)
				}
			}()
		}
		synctest.Wait()
		equal(t, "wait", waitOf(t, newCaller(recent, "alice")), time.Second)
		leave()
		synctest.Wait()
		equal(t, "refused callers with a permit", admitted.Load(), 1)
	})
}

// These responses reject one request rather than its caller.
func TestHandlerRejectionDoesNotDelayOtherCallers(t *testing.T) {
	for name, c := range map[string]struct {
		token  string
		status int
	}{
		"a 404":                     {token: "alice", status: 404},
		"a 403 without credentials": {status: 403},
	} {
		synctest.Test(t, func(t *testing.T) {
			recent := admission.NewCallers()
			r := admission.Request{Caller: newCaller(recent, c.token)}
			r.Classify(admission.Response{Status: c.status})
			newCaller(recent, "bob").AwaitPermit(t.Context())
			equal(t, "wait after "+name, waitOf(t, newCaller(recent, "carol")), 0)
		})
	}
}
