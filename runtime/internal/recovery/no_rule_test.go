package recovery_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/recovery"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

func (c *catalog) receiveWithoutRule() *recovery.Recovery {
	r := c.receiveOperation(iceberg.Operation{Method: "POST", Path: "/reports"}, "")
	r.Rule = nil
	return r
}

func TestOldKeyWithoutRuleRunsOnlyOnce(t *testing.T) {
	withCatalog(t, "non-Iceberg API", func(t *testing.T, c *catalog) {
		r := c.receiveWithoutRule()
		r.Operation = recovery.Operation{IsNonIceberg: true}
		r.Position.IsProtected = true
		h := &recovery.History{PredatesGuard: true}
		equal(t, "action without a record", decideRerun(r, h), verdict.Run)
		h.WasLost = true
		equal(t, "action after a lost attempt", decideRerun(r, h), verdict.StateUnknown)
	})
}

func TestOperationWithoutRule(t *testing.T) {
	withCatalog(t, "no subrequest proves anything", func(t *testing.T, c *catalog) {
		r := c.receiveWithoutRule()
		equal(t, "IsHarmless", r.IsHarmless(), false)
		equal(t, "Recheck", r.Recheck().Result, verdict.ReadUnsupported)
		equal(t, "CheckCommit", r.CheckCommit(recovery.Attempt{Status: 409}, true).Action, verdict.Keep)
		equal(t, "ShowsSuccess", r.ShowsSuccess(&recovery.History{}, noResponse, 0), false)
	})
	withCatalog(t, "a principal replaces the token check", func(t *testing.T, c *catalog) {
		c.status = 501
		r := c.receiveWithoutRule()
		r.HTTP = r.HTTP.WithContext(identity.WithPrincipal(t.Context(), "alice"))
		r.Subrequests.HTTP = r.HTTP
		equal(t, "action", checkReplay(r, `{"id":1}`, outcome.Note{}).Action, verdict.Replay)
	})
}
