package runtime_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// outageAwareStore recognizes a database outage in a handler's error, as sqlstore does.
type outageAwareStore struct{ exclusiveStore }

func (s outageAwareStore) RunInTransaction(ctx context.Context, mutation func(context.Context) error) error {
	err := s.exclusiveStore.RunInTransaction(ctx, mutation)
	if errors.Is(err, errConnection) {
		return fmt.Errorf("%w: %w", store.ErrBusy, err)
	}
	return err
}

// Timeouts and outages become 503 with Retry-After. The handler's own errors are sent unchanged.
func TestResponseAfterRollback(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		handler    runtime.Handler
		status     int
		retryAfter string
	}{
		"an outage":              {handler: failWith(errConnection), status: 503, retryAfter: "1"},
		"a statement's deadline": {handler: failWith(context.DeadlineExceeded), status: 503, retryAfter: "1"},
		"a socket's deadline":    {handler: failWith(os.ErrDeadlineExceeded), status: 503, retryAfter: "1"},
		"a plain 500 caused by a deadline": {
			handler: failWith(&runtime.Error{Status: 500, Cause: context.DeadlineExceeded}),
			status:  503, retryAfter: "1",
		},
		"a 409 caused by an outage": {handler: failWith(&runtime.Error{Status: 409, Cause: errConnection}), status: 409},
		"a 409 after the deadline":  {handler: onceContextEnds(respondWith(409, "{}")), status: 409},
		"a 503 after the deadline":  {handler: onceContextEnds(respondWithRetryAfter(503)), status: 503, retryAfter: "30"},
		"a late panic":              {handler: onceContextEnds(panickingHandler), status: 500},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := outageAwareStore{exclusiveStore{newTransactionalStore(t)}}
				server := newServerWithStore(t, s, test.handler, withMode(runtime.ModeTransactional))
				got := server.send(request{})
				retryAfter := got.Header().Get("Retry-After")
				if got.Code != test.status || retryAfter != test.retryAfter {
					t.Errorf("got %d with Retry-After %q, want %d with %q", got.Code, retryAfter, test.status, test.retryAfter)
				}
			})
		})
	}
}

// renewalCounter counts the calls of Renew.
type renewalCounter struct {
	exclusiveStore
	calls atomic.Int64
}

func (s *renewalCounter) Renew(context.Context, string, store.Token, time.Duration) error {
	s.calls.Add(1)
	return nil
}

// The store holds the key until the deadline, and under REPEATABLE READ a renewal would conflict
// with the transaction.
func TestTransactionWithDeadlineDoesNotRenewLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &renewalCounter{exclusiveStore: exclusiveStore{newTransactionalStore(t)}}
		server := newServerWithStore(t, s, onceContextEnds(respondWith(200, "{}")), withMode(runtime.ModeTransactional))
		server.send(request{key: newKey()})
		server.wantRuns(1)
		if got := s.calls.Load(); got != 0 {
			t.Errorf("guard called Renew %d times, want 0", got)
		}
	})
}
