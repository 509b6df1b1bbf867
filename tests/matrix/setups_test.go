package matrix

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/store"
)

// setup describes the guard's configuration and store.
type setup struct {
	name string
	// isTransactional selects transactional mode. The control's handlers then open their own
	// transactions.
	isTransactional bool
	// authorizes separates authentication, which calls WithPrincipal, from authorization, which
	// Config.Authorize does. In the control, the handler checks permissions.
	authorizes bool
	// hasHooks adds the other hooks that cmd/server sets.
	hasHooks         bool
	hasSmallestStore bool
	hasNoMarks       bool // the guard takes its store for one that no other node reads
}

var (
	defaults    = &setup{name: "defaults"}
	otherSetups = []*setup{
		{name: "transactional", isTransactional: true},
		{name: "authorize", authorizes: true},
		{name: "hooks", authorizes: true, hasHooks: true},
		{name: "hooks-transactional", authorizes: true, hasHooks: true, isTransactional: true},
		{name: "smallest-store", hasSmallestStore: true},
	}
	setups = append([]*setup{defaults}, otherSetups...)
)

// fits reports whether the setup can be used with the given entry point and backend.
func (s *setup) fits(e *entry, b backend) bool {
	if e.hasNoGuard {
		return s == defaults
	}
	if e.needsHooks {
		return s.hasHooks
	}
	if s.isTransactional && b.hasTransactions() { // in this mode, the guard replaces the application's middleware
		return false
	}
	// Config.Authorize needs the principal, so authentication must run before the guard.
	return !s.authorizes || !e.isAddedFirst && (b.auth == onRouter || b.auth == beforeRouter)
}

func (n *node) newGuard() *runtime.Guard {
	cfg := runtime.Config{Logger: slog.New(panicDetector{n.server})}
	cfg.HideLifetime = n.backend.rollout.hidesLifetime
	cfg.Volatile = n.setup.hasNoMarks
	var records store.Store = nodeStore{n.records, n}
	switch {
	case n.setup.isTransactional:
		cfg.Mode = runtime.ModeTransactional
		records = &transactionalStore{Store: records, database: n.database, hasCrashed: n.hasCrashed.Load}
	case n.setup.hasSmallestStore:
		records = smallestStore{records, func() { n.world.Load().count(unplannedTakeovers) }}
	}
	if n.spec != nil && n.spec.hasConsistentReads {
		cfg.ConsistentReads = true
	}
	h := hooks{n.server}
	if *transcriptFile != "" {
		cfg.Observer = h
	}
	if n.setup.authorizes {
		cfg.Authorize = h.authorize
	}
	if n.setup.hasHooks {
		cfg.Reconcile, cfg.Replay, cfg.Durable, cfg.Observer, cfg.MaxRequestBodyOf = h.reconcile, h.replay, h, h, h.maxRequestBody
		cfg.ReadOnly = slices.DeleteFunc(slices.Clone(n.spec.operationsOr(generated.Operations)), func(op *runtime.Operation) bool {
			return strings.TrimSuffix(op.ID, renamedSuffix) != "planTableScan"
		})
	}
	return must(runtime.NewGuard(records, cfg))
}

// smallestStore does only what the store.Store contract requires. It implements no optional
// interfaces, and ignores a claim's Retry and NoTakeover hints.
type smallestStore struct {
	store.Store
	onUnplannedTakeover func()
}

func (s smallestStore) Reserve(ctx context.Context, claim store.Claim) (store.Reservation, error) {
	isUnplanned := claim.NoTakeover
	claim.Retry, claim.NoTakeover = false, false
	reservation, err := s.Store.Reserve(ctx, claim)
	if isUnplanned && reservation.TakenOver {
		s.onUnplannedTakeover()
	}
	return reservation, err
}

// TestSetupsTakeEffect fails if a setup silently behaves like the defaults.
func TestSetupsTakeEffect(t *testing.T) {
	for name, want := range map[string]map[counter]int{
		"echo4/defaults/router-stock/append/java1.12/500-after/nothing":                   {handlerRuns: 1, commits: 0, rollbacks: 0, authorizations: 0},
		"echo4/transactional/router-stock/append/java1.12/500-after/nothing":              {handlerRuns: 2, commits: 1, rollbacks: 1},
		"http/transactional/router-bare/append/duckdb/panic-after/nothing":                {handlerRuns: 2, commits: 1, rollbacks: 1},
		"register/hooks-transactional/pre-bare/drop-table/java1.12/crash-after/nothing":   {handlerRuns: 2, commits: 1, rollbacks: 1},
		"register/hooks-transactional/pre-bare/create-table/java1.12/lost-after/nothing":  {handlerRuns: 1, commits: 1, replays: 1},
		"http/authorize/router-stock/create-namespace/java1.12/lost-after/nothing":        {handlerRuns: 1, reads: 1, authorizations: 3},
		"echo5/authorize/pre-stock/create-namespace/java1.12/lost-after/stranger-retries": {handlerRuns: 1, forbidden: 1},
		"handler/hooks/router-stock/append/java1.12/crash-after/nothing":                  {handlerRuns: 1, reconciliations: 1, durabilityWaits: 1},
		"echo4/hooks/router-stock/create-view/java1.12/lost-after/nothing":                {handlerRuns: 1, replays: 1, observedReplays: 1},
		"echo4/defaults/router-stock/append/java1.12/crash-before/nothing":                {handlerRuns: 2, unplannedTakeovers: 0},
		"echo4/smallest-store/router-stock/append/java1.12/crash-before/nothing":          {handlerRuns: 2, unplannedTakeovers: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			got := runCell(t, name)
			if !got.isCleanSuccess() {
				t.Errorf("%s: success = %t, harm = %v; want success without harm", name, got.isSuccess, got.harm)
			}
			for c, n := range want {
				if got.counts[c] != n {
					t.Errorf("%s: %s is %d, want %d", name, c, got.counts[c], n)
				}
			}
		})
	}
}
