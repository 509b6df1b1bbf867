package subrequest_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

func TestBlockedSubrequestIsSentBetweenPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		first, app := newSender(script(&calls, block, respond(200, "{}")))
		first.Stage = subrequest.InMiddlewares
		equal(t, "blocked result", first.Get(table).Result, verdict.ReadFailed)
		if !first.IsPostponed() || !app.isHeld {
			t.Fatalf("IsPostponed = %v, response held = %v, want both", first.IsPostponed(), app.isHeld)
		}
		first.Probe()
		equal(t, "subrequests of the first pass", calls.Load(), 1)
		earlier, ok := first.SendPostponed()
		equal(t, "SendPostponed", ok, true)

		second, _ := newSender(respond(403, ""))
		second.Stage = subrequest.InMiddlewares
		second.Resume(earlier)
		equal(t, "status of another path", second.Probe().Status, 403)
		equal(t, "postponed status", second.Get(table).Status, 200)
		equal(t, "status of a repetition", second.Get(table).Status, 403)
	})
}

func TestRejectedPostponementIsRemembered(t *testing.T) {
	for _, status := range []int{401, 429} {
		synctest.Test(t, func(t *testing.T) {
			s, app := newSender(script(new(atomic.Int32), block, respond(status, "")))
			s.Stage = subrequest.InMiddlewares
			s.Get(table)
			_, ok := s.SendPostponed()
			equal(t, "SendPostponed", ok, false)
			equal(t, "HasCostlySubrequests", app.isCostly, true)
		})
	}
}

func TestNoPostponementWithoutNextPass(t *testing.T) {
	for name, change := range map[string]func(*subrequest.Sender){
		"after the handler's start":  (*subrequest.Sender).NoteHandlerStart,
		"without an outer layer":     func(s *subrequest.Sender) { s.Stage = subrequest.NoOuterLayer },
		"in transactional mode":      func(s *subrequest.Sender) { s.Server.IsTransactional = true },
		"without a copy of the body": func(s *subrequest.Sender) { s.Pass.HasReadBody = false },
		"with a changed body":        func(s *subrequest.Sender) { s.Pass.BodySize++ },
		"with a token for one use":   func(s *subrequest.Sender) { s.Caller.NoteUsedToken() },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := newSender(block)
			s.Stage = subrequest.InMiddlewares
			change(s)
			equal(t, "result "+name, s.Get(table).Result, verdict.ReadFailed)
			equal(t, "IsPostponed "+name, s.IsPostponed(), false)
		})
	}
}
