package metadata_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/metadata"
	"github.com/onceberg/onceberg/runtime"
)

var histories = flag.Int("histories", 400, "the `number` of random histories in TestRandomTransactions")

// history is a random sequence of events around one transaction.
type history struct {
	*testCatalog
	random *rand.Rand
	// older holds the earlier versions of each table, which an event can register again.
	older map[string][]*metadata.Table
	// replaces holds a REPLACE TABLE for each table, built at the same time as the transaction.
	replaces map[string]change
	// events lists what has happened to each table since the transaction was built.
	events map[string][]string
}

var (
	tableNames = []string{"a", "b", "c"}
	eventKinds = []string{
		"append", "append", "append", "append", "column", "column", "property", "expire", "expire", "expire",
		"rollback", "rollback", "replace", "recreate", "rename", "register",
	}
)

func pick[T any](random *rand.Rand, values []T) T { return values[random.IntN(len(values))] }

func (h *history) runEvent(ctx context.Context, name, kind string) {
	if h.tables[name] == nil {
		return
	}
	h.older[name] = append(h.older[name], h.tables[name])
	var err error
	switch kind {
	case "recreate":
		h.create(ctx, name)
	case "rename":
		h.tables[name+"-renamed"] = h.tables[name]
		delete(h.tables, name)
	case "register":
		h.tables[name] = pick(h.random, h.older[name])
	case "replace":
		err = h.commit(ctx, h.replaces[name])
	default:
		err = h.commit(ctx, h.newChangeOf(name, kind))
	}
	if err == nil {
		h.events[name] = append(h.events[name], kind)
	}
}

func (h *history) newChangeOf(name, kind string) change {
	return map[string]func(string) change{
		"append": h.append, "column": h.addColumn, "property": h.setProperty, "expire": h.expire, "rollback": h.rollBack,
	}[kind](name)
}

// newHistory builds a transaction, applies it if isApplied is set, and then runs other events.
func newHistory(ctx context.Context, seed uint64, isApplied bool) (*history, []change) {
	random := rand.New(rand.NewPCG(seed, 0))
	h := &history{
		testCatalog: newTestCatalog(ctx, pick(random, []int{1, 2, 2}), tableNames...), random: random,
		older: map[string][]*metadata.Table{}, replaces: map[string]change{}, events: map[string][]string{},
	}
	h.omitsUUID = random.IntN(4) == 0
	for range random.IntN(7) {
		h.runEvent(ctx, pick(random, tableNames), "append")
	}
	var changes []change
	names := tableNames[:2+random.IntN(2)]
	for _, name := range names {
		changes = append(changes, h.newChangeOf(name, pick(random, []string{"append", "append", "append", "column", "property"})))
		h.replaces[name] = h.replace(name)
		h.older[name] = append(h.older[name], h.tables[name])
	}
	if isApplied {
		must(0, h.commit(ctx, changes...))
	}
	clear(h.events)
	for range random.IntN(9) {
		h.runEvent(ctx, pick(random, names), pick(random, eventKinds))
	}
	return h, changes
}

func isRejection(status int) bool { return status >= 400 && status < 500 }

// hidesTransaction reports whether the events have left a table that adds a snapshot in the same
// state as a real conflict would. docs/library/handlers.md lists these limits.
func (h *history) hidesTransaction(ch change) bool {
	events := h.events[ch.table]
	return ch.snapshot != 0 && (slices.Contains(events, "register") || h.omitsUUID && slices.Contains(events, "recreate"))
}

// isOrdinaryConflict reports whether ch adds a snapshot and its table is still the same.
func (h *history) isOrdinaryConflict(ch change) bool {
	return ch.snapshot != 0 && h.tables[ch.table] != nil && !slices.Contains(h.events[ch.table], "recreate")
}

// With no guard to load the remaining tables, a transaction gets no 4xx while a table uses its
// files, and ordinary conflicts keep theirs. Run it with -v for the counts.
func TestRandomTransactions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testRandomTransactions) // tables reject snapshots with old timestamps
}

func testRandomTransactions(t *testing.T) {
	ctx := t.Context()
	counts := map[string]int{}
	for seed := range uint64(*histories) {
		isApplied := seed%2 == 0
		h, changes := newHistory(ctx, seed, isApplied)
		_, failed, err := h.try(ctx, changes...) // without the body, Apply knows of no other tables
		if !isRejection(status(0, err)) {
			continue
		}
		_, _, err = h.try(runtime.WithRawBody(ctx, transactionBody(changes...)), changes...)
		isRejected := isRejection(status(0, err))
		if !isRejected && !isStateUnknown(nil, err) {
			t.Fatalf("seed %d: got %v", seed, err)
		}

		shape, mustReject, mustNotReject := h.classify(changes, failed, isApplied)
		if isRejected && mustNotReject || !isRejected && mustReject {
			t.Errorf("seed %d, %s, format %d, table %s after %v: got %v", seed, shape, h.format, failed.table, h.events, err)
		}
		counts[fmt.Sprintf("%s: rejected %t", shape, isRejected)]++
	}
	for _, shape := range []string{
		"applied: rejected false",
		"conflict of a snapshot: rejected true",
		"conflict with no later snapshot: rejected true",
		"conflict of a change without a snapshot: rejected false",
	} {
		if counts[shape] == 0 {
			t.Errorf("none of the %d histories covers %q", *histories, shape)
		}
	}
	for _, shape := range slices.Sorted(maps.Keys(counts)) {
		t.Log(shape, counts[shape])
	}
}

// classify describes a transaction that stopped at the change failed, and says which response it needs.
func (h *history) classify(changes []change, failed change, isApplied bool) (shape string, mustReject, mustNotReject bool) {
	remaining := changes[slices.Index(changes, failed)+1:]
	addsSnapshot := func(ch change) bool { return ch.snapshot != 0 }
	switch {
	case !isApplied && !slices.ContainsFunc(remaining, addsSnapshot):
		return "conflict with no later snapshot", true, false
	case !isApplied && h.isOrdinaryConflict(failed):
		return "conflict of a snapshot", true, false
	case !isApplied && failed.snapshot == 0 && h.tables[failed.table] != nil:
		return "conflict of a change without a snapshot", false, true
	case !isApplied:
		return "conflict with a missing or recreated table", false, false
	case !h.usesFilesOf(changes):
		return "applied, but no file is in use", false, false
	case h.hidesTransaction(failed):
		return "applied, and the failing table hides it", false, false
	case h.isOnlyInRenamedTables(changes, remaining):
		return "applied, and only a renamed table shows it", false, false
	}
	return "applied", false, true
}

// isOnlyInRenamedTables reports whether a handler can't reach any table that uses the files.
func (h *history) isOnlyInRenamedTables(changes, remaining []change) bool {
	return !slices.ContainsFunc(changes, func(ch change) bool {
		isReachable := h.tables[ch.table] != nil || slices.Contains(remaining, ch)
		return isReachable && h.usesFilesOf([]change{ch})
	})
}
