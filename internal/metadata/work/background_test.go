package work_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/internal/metadata/work"
)

// Work in the background shares the limit with requests. It waits for room as long as its context lasts.
func TestHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := work.NewLimit(4 << 20)
		ctx := work.WithLimit(t.Context(), limit)
		hold := func(ctx context.Context) (release func(), err error) {
			_, release, err = work.Hold(ctx, func(ctx context.Context) (bool, error) { return true, work.Reserve(ctx, 1<<20) })
			return release, err
		}
		request := func() (err error) {
			reserve := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { err = work.Reserve(r.Context(), 1<<20) })
			limit.Handler(reserve, 0).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
			return err
		}
		first, _ := hold(ctx)
		second, _ := hold(ctx)
		defer second()
		if request() == nil {
			t.Error("a request fits a limit that is full")
		}
		short, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		if _, err := hold(short); err == nil {
			t.Error("a third reader fits the limit")
		}

		start := time.Now()
		time.AfterFunc(time.Hour+time.Second, first)
		third, err := hold(ctx)
		if waited := time.Since(start); err != nil || waited != time.Hour+time.Second {
			t.Errorf("the third reader has waited for %v: %v", waited, err)
		}
		third()
		if err := request(); err != nil {
			t.Error(err)
		}
	})
}
