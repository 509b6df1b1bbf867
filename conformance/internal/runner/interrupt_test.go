package runner_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/testkit"
)

// After throttling, many clean-ups share few requests. Their wait for each other must not count as a server without progress.
func TestInterruptAfterThrottlingLeavesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var isThrottling atomic.Bool
		throttle := limited(http.StatusTooManyRequests)
		url, dial := testkit.ServeInMemory(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if isThrottling.Load() {
				w.WriteHeader(throttle(r))
			} else {
				distant(r)
			}
			io.WriteString(w, `{"identifiers":[{"name":"a"},{"name":"b"}]}`)
		})})
		limits := rest.Limits{Timeout: 30 * time.Second, Connections: 99}
		client, err := rest.Connect(rest.WithDialer(t.Context(), dial), rest.Target{URL: url}, limits)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Transport.CloseIdleConnections()

		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		time.AfterFunc(10*time.Second, func() { isThrottling.Store(true) })
		time.AfterFunc(11*time.Second, interrupt)
		c := runner.Case{Run: func(s *runner.Session) error {
			for range 8 {
				s.NewNamespaceName()
			}
			for s.Ctx.Err() == nil {
				s.Send(rest.Post("/namespaces/a/tables", nil), rest.SendOptions{})
			}
			return nil
		}}
		options := runner.Options{All: true, RetryTimeout: 30 * time.Second}
		leftovers, _ := runner.Run(ctx, client, options, slices.Repeat([]runner.Case{c}, runner.MaxParallel), func(int, runner.Result) {})
		if len(leftovers) > 0 {
			t.Errorf("%d objects stay, such as %s", len(leftovers), leftovers[0])
		}
	})
}
