package runner_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

func TestLongCaseStartsFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		short := runner.Case{Run: func(s *runner.Session) error { return wait.For(s.Ctx, time.Minute) }}
		long := runner.Case{IsLong: true, Run: func(s *runner.Session) error { return wait.For(s.Ctx, 2*time.Minute) }}
		started := time.Now()
		runOn(t, near, 2, []runner.Case{short, short, long})
		if took := time.Since(started); took >= 3*time.Minute {
			t.Errorf("the run took %v, so the long case started last", took)
		}
	})
}
