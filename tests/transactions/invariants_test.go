package transactions_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

type invariant string

const (
	terminates       invariant = "nothing hangs"
	noPanic          invariant = "nothing panics"
	failureIsAtomic  invariant = "a failed request stores nothing"
	noLostWrite      invariant = "a successful request stores each acknowledged write whose transactions committed"
	noSilentLoss     invariant = "a write is never lost without a warning"
	noExtraWrite     invariant = "a successful request stores no failed or rolled-back write"
	readsAreComplete invariant = "a read is complete or fails"
	noFalseDuplicate invariant = "in sequential code, a fresh write never reports a duplicate"
	matchesBoth      invariant = "if a pool and a plain transaction agree on a sequential handler's success or 409, so does the guard"
	matchesPool      invariant = "without failing steps or overlapping transactions, the result matches the pool's"
	hooksWork        invariant = "a hook can use the database that bun passes to it"
	noFalseWarning   invariant = "sequential code gets no warning about concurrency"
)

// rollbackWarning identifies the warning about a rollback in concurrent code.
const rollbackWarning = "rolled back a savepoint"

type violation struct {
	broken invariant
	detail string
}

// check runs a handler, and returns its first violation outside the known limits, or nil.
func (s *server) check(h handler, schedules int) *violation {
	if isExcused(s.target, h, terminates) {
		return nil
	}
	if !h.isConcurrent() {
		schedules = 1
	}
	pool := s.runOnPool(h)
	driverTx := s.runInDriverTx(h)
	for range schedules {
		got := s.runBehindGuard(h)
		for _, v := range slices.Concat(got.violations, checkRows(got), compare(h, got, pool, driverTx)) {
			if !isExcused(s.target, h, v.broken) {
				v.detail += fmt.Sprintf("\npool:        %s\ntransaction: %s\nguard:       %s\n%s", pool, driverTx, got, got.log)
				return &v
			}
		}
	}
	return nil
}

func (o outcome) String() string {
	return fmt.Sprintf("status %d, acknowledged %v, stored %v", o.status, o.acknowledged, o.stored)
}

func without(ids, others []int) []int {
	return slices.DeleteFunc(slices.Clone(ids), func(id int) bool { return slices.Contains(others, id) })
}

// checkRows compares the stored rows with what the handler and the client were told.
func checkRows(got outcome) (found []violation) {
	if !got.succeeded() {
		if len(got.stored) > 0 {
			found = append(found, violation{broken: failureIsAtomic})
		}
		return found
	}
	if lost := without(got.acknowledged, got.stored); len(lost) > 0 {
		found = append(found, violation{noLostWrite, fmt.Sprint("lost ", lost)})
		if !strings.Contains(got.log, rollbackWarning) {
			found = append(found, violation{noSilentLoss, fmt.Sprint("lost ", lost)})
		}
	}
	if extra := without(got.stored, slices.Concat(got.acknowledged, got.canceled)); len(extra) > 0 {
		found = append(found, violation{noExtraWrite, fmt.Sprint("unexpected ", extra)})
	}
	return found
}

// compare checks the guard's outcome against the two references.
func compare(h handler, got, pool, driverTx outcome) (found []violation) {
	if !h.isConcurrent() {
		isDefinite := pool.succeeded() || pool.status == http.StatusConflict
		if isDefinite && agree(pool, driverTx) && !agree(pool, got) {
			found = append(found, violation{broken: matchesBoth})
		}
		if strings.Contains(got.log, rollbackWarning) {
			found = append(found, violation{broken: noFalseWarning})
		}
	}
	isHarmless := !contains(h.steps, is(failingWrite)) && !overlaps(h.steps, is(transaction))
	if isHarmless && !agree(pool, got) {
		found = append(found, violation{broken: matchesPool})
	}
	return found
}

func agree(a, b outcome) bool {
	if a.status != b.status {
		return false
	}
	return !a.succeeded() || len(a.stored) == len(b.stored)
}
