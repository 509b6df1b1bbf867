package auth_test

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchWaitsForWriter(t *testing.T) {
	t.Parallel()
	whileWatching(t, func(t *testing.T, sv testServer, dir string) {
		f, err := os.Create(dir + "/rules")
		check(t, err)
		defer f.Close()
		fmt.Fprint(f, "rules:\n  - principal: '*'\n    actions: [read]\n    namespace: sales\n")
		time.Sleep(20 * time.Second) //nolint:forbidigo // the clock is fake
		sv.expectSoon("a part of a new rule", "reports", "margins", false)
		fmt.Fprint(f, "    name: news\n")
		time.Sleep(30 * time.Second) //nolint:forbidigo // the clock is fake
		sv.expectSoon("the longest wait", "reports", "news", true)
	})
}

func TestWatchReadsPipeOnce(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	fmt.Fprint(w, reportsToken)
	check(t, w.Close())
	synctest.Test(t, func(t *testing.T) {
		s := tokensFile(fmt.Sprint("/dev/fd/", r.Fd()))
		s.RulesFile = writeFile(t, limitedRules)
		sv := open(t, s, time.Now)
		go sv.Watch(t.Context())
		sv.expectSoon("the end of the pipe", "reports", "m_public", true)
	})
}
