package matrix

import (
	"slices"
	"strings"
)

// limit describes a kind of cell that no response can save without harming other cells. Any limit
// that users can run into must also be in docs/library/guarantees.md, or a page that it links to.
type limit struct {
	reason string
	harm   harm // the harms that the limit excuses
	// witness names a cell that would fail without this limit; see checkWitnesses.
	witness string
	covers  func(cell) bool
	// mayExceedControl allows the harm to be worse than the control's.
	mayExceedControl bool
}

func oneOf(name, names string) bool { return slices.Contains(strings.Fields(names), name) }

var limits = []*limit{
	{
		reason:  "DuckDB deletes its files after the 502 of a gateway, and sends no further request",
		harm:    filesLost,
		witness: "echo4/defaults/handler-bare/append/duckdb/gateway-502-after/renamed",
		covers: func(c cell) bool {
			return c.engine == duckDB && c.fault.name == "gateway-502-after" && !c.entry.isProxy
		},
	},
	{
		reason:  "DuckDB deletes its files after every failure, and neither a response nor a read has shown the success",
		harm:    filesLost,
		witness: "echo5/defaults/group-stock/append/duckdb/504-after/renamed",
		covers: func(c cell) bool {
			hasNoProof := !c.seesSuccess() && (c.readsLag() || oneOf(c.event.name, "right-revoked reads-fail snapshots-expire name-reused renamed"))
			return c.engine == duckDB && (c.fault.name == "half-transaction" || hasNoProof)
		},
	},
	{
		reason:  "without a key or a snapshot, a repeated request looks like a new one",
		harm:    appliedTwice | falseRefusal,
		witness: "proxy/defaults/memory/add-column/duckdb/503-after/renamed",
		covers:  func(c cell) bool { return !c.ours.hasKey && !c.op.addsFile },
	},
	{
		reason:  "without a key, the repeated creation of a table that has another name now looks like a new one",
		harm:    appliedTwice,
		witness: "echo4/defaults/handler-gzip/create-as-select/duckdb/slow-after/renamed",
		covers: func(c cell) bool {
			return !c.ours.hasKey && c.op.creates && oneOf(c.event.name, "renamed reads-lag-renamed")
		},
	},
	{
		reason:  "the client or the proxy gets only the refusal of a gateway's repetition, which equals that of a first attempt",
		harm:    filesLost | falseRefusal,
		witness: "proxy/defaults/memory/append/java1.12/gateway-repeats-after/reads-lag",
		covers: func(c cell) bool {
			return c.entry.isClientSide() && oneOf(c.fault.name, "gateway-repeats-after half-transaction") &&
				(c.readsLag() || oneOf(c.event.name, "token-expires right-revoked name-reused renamed"))
		},
	},
	{
		reason:  "a gateway breaks the promise of 503 with Retry-After, and the snapshots that would show it have expired or the reads lag",
		harm:    filesLost | appliedTwice,
		witness: "proxy/defaults/memory/append/java1.12/gateway-503-retry-after/snapshots-expire",
		covers: func(c cell) bool {
			return c.entry.isProxy && !c.ours.hasKey && c.fault.name == "gateway-503-retry-after" && (c.event.name == "snapshots-expire" || c.readsLag())
		},
	},
	{
		reason: "newer snapshots expire during a commit without a key; its 409 has no proof, and becomes an unknown state",
		harm:   blocked, mayExceedControl: true,
		witness: "handler/defaults/router-bare/append/pyiceberg/slow-before/snapshots-expire",
		covers: func(c cell) bool {
			isLate := c.fault.name == "slow-before" || c.backend.rollout.oldNodeGets != noRequest // Java then retries without a key
			return !c.ours.hasKey && (isLate || oneOf(c.fault.name, "409-after commit-conflicts-before")) && c.event.name == "snapshots-expire"
		},
	},
	{
		reason: "in two-phase mode, a 409 after the deadline of an outer timeout middleware may follow a change, and becomes an unknown state",
		harm:   blocked, mayExceedControl: true,
		witness: "mount4/defaults/group-gzip/first-append/java1.11/slow-before/snapshots-expire",
		covers: func(c cell) bool {
			isLate := c.backend.isStock && c.fault.name == "slow-before"
			return !c.setup.isTransactional && isLate && c.op.route.method == "POST" && oneOf(c.event.name, "rival-commits reads-lag-rival-commits snapshots-expire")
		},
	},
	{
		reason:  "the catalog applies half of a transaction and refuses it, while the changed table gets another name, its reads lag or hooks replace them",
		harm:    filesLost,
		witness: "echo4/defaults/router-bare/transaction/java1.11/half-transaction/renamed",
		covers: func(c cell) bool {
			return c.fault.name == "half-transaction" && (c.entry.needsHooks || c.readsLag() || oneOf(c.event.name, "name-reused renamed"))
		},
	},
	{
		reason: "a rival restores the earlier state between a change and its handler's immediate failure; " +
			"each read equals that after a failure before the change, whose retry must run",
		harm: appliedTwice, mayExceedControl: true,
		witness: "echo4/defaults/pre-stock/create-view/java1.12/500-after/renamed",
		covers: func(c cell) bool {
			isRestored := c.op.creates && c.event.name == "renamed" || c.op.route.kind == namespaces && c.event.name == "name-reused"
			return isRestored && oneOf(c.fault.name, "500-after 502-after 503-after 504-after panic-after commit-fails-after")
		},
	},
	{
		reason: "a creation, drop or rename is applied and fails, and a rival frees or reuses the name before the reads catch up; " +
			"each read equals that after a failure before the change, whose retry must run",
		harm: appliedTwice, mayExceedControl: true,
		witness: "http/defaults/group-gzip/register-table/java1.12/500-after/reads-lag-renamed",
		covers: func(c cell) bool {
			isLostAfterChange := c.fault.inHandler != nil && strings.HasSuffix(c.fault.name, "-after")
			isHidden := oneOf(c.event.name, "reads-lag-renamed reads-lag-name-reused")
			return !c.setup.isTransactional && isLostAfterChange && isHidden
		},
	},
	{
		reason: "after a crash, a timeout, an outage or a slow rollback, the drop of a namespace does not run again: " +
			"no UUID shows that it is still the same",
		harm: blocked, mayExceedControl: true,
		witness: "echo4/defaults/pre-bare/drop-namespace/java1.12/crash-before/outage-begins",
		covers: func(c cell) bool {
			isRolledBack := c.backend.hasTransactions() && oneOf(c.fault.name, "disconnect-before disconnect-after crash-after deadline-after slow-after")
			isUnobserved := c.event.name == "outage-begins" || oneOf(c.fault.name, "crash-before deadline-before slow-before")
			return c.ours.hasKey && c.op.name == "drop-namespace" && (isRolledBack || isUnobserved)
		},
	},
	{
		reason: "no load has shown the object before a drop that fails; another one may have its name by the retry, so the drop does not run again",
		harm:   blocked, mayExceedControl: true,
		witness: "echo4/defaults/router-stock/drop-table/java1.11/panic-before/outage",
		covers: func(c cell) bool {
			return c.ours.hasKey && isDrop(c.op) && oneOf(c.event.name, "outage first-read-fails never-loads reads-lag-far")
		},
	},
	{
		reason: "http.TimeoutHandler hides the end of a slow drop; a second run must not overlap it, and a missing object is no proof",
		harm:   blocked, mayExceedControl: true,
		witness: "http-first/defaults/router-gzip/drop-view/java1.11/slow-before/outage-begins",
		covers:  func(c cell) bool { return c.ours.hasKey && c.op.route.method == "DELETE" && c.hidesHandler() },
	},
	{
		reason: "without Protect or Register, an authentication before the guard refuses the retry, and no code of ours runs",
		harm:   filesLost | falseRefusal | blocked, mayExceedControl: true,
		witness: "echo4-middleware/hooks/router-stock/append/java1.12/lost-after/token-expires",
		covers: func(c cell) bool {
			if c.isWorse() && !c.setup.hasHooks { // only a server that is expected to call Refuse advertises keys
				return false
			}
			return c.entry.isInside && c.backend.auth == onRouter && oneOf(c.event.name, "token-expires right-revoked")
		},
	},
	{
		reason: "a gateway repeats an applied change of a property with an expired token; a 401 would let PyIceberg apply it again",
		harm:   blocked, mayExceedControl: true,
		witness: "proxy-keys/defaults/memory/set-properties/pyiceberg/gateway-repeats-after/token-expires",
		covers: func(c cell) bool {
			return c.entry.name == "proxy-keys" && c.on(sameNode).String() == "set-properties/pyiceberg/gateway-repeats-after/token-expires"
		},
	},
	{
		reason: "the proxy's retries have an expired token, and DuckDB's repetition gets a new key; the slow first attempt makes it a conflict",
		harm:   falseRefusal | blocked, mayExceedControl: true,
		witness: "proxy-keys/hooks/tls-http2/add-column/duckdb/slow-before/token-expires",
		covers: func(c cell) bool {
			isSlow := oneOf(c.fault.name, "running-before slow-before") && c.event.name == "token-expires"
			return c.entry.name == "proxy-keys" && c.engine == duckDB && c.op.name == "add-column" && isSlow
		},
	},
	{
		reason: "the replay of a slow creation needs new credentials, which reads that lag cannot give; DuckDB's repetition then gets a new key from the proxy",
		harm:   falseRefusal | blocked, mayExceedControl: true,
		witness: "proxy-keys/defaults/memory/create-table/duckdb/running-before/reads-lag",
		covers: func(c cell) bool {
			isOvertaken := c.fault.gatewayTimesOut || oneOf(c.fault.name, "overtaken-before slow-before")
			return c.entry.name == "proxy-keys" && c.engine == duckDB && c.op.needsCredentials && c.readsLag() && isOvertaken
		},
	},
	{
		reason: "the right is revoked during a slow login; with the proxy's key the late commit is checked again and does not run, without a key it runs",
		harm:   blocked, mayExceedControl: true,
		witness: "proxy-keys/defaults/tls-http2/append/duckdb/slow-login-before/right-revoked",
		covers: func(c cell) bool {
			return c.entry.name == "proxy-keys" && c.engine == duckDB && c.fault.name == "slow-login-before" && c.event.name == "right-revoked"
		},
	},
	{
		reason:  "during a rolling deploy, a node without the guard responds as the control does",
		harm:    filesLost | appliedTwice | falseRefusal | falseSuccess,
		witness: "echo5-group/defaults/mixed-retry-bare/append/duckdb/lost-after/nothing",
		covers:  func(c cell) bool { return c.backend.rollout.oldNodeGets != noRequest },
	},
	{
		reason: "a generated handler hangs after its drop; Java repeats the drop without a key after the guard's timeout, but not after its own",
		harm:   appliedTwice | falseRefusal, mayExceedControl: true,
		witness: "register/smallest-store/mixed-retry-bare/drop-table/java1.11/deadline-after/rival-commits",
		covers: func(c cell) bool {
			isGenerated := oneOf(c.entry.name, "register handler handler-alone")
			hidesKeys := c.backend.rollout.hidesLifetime || c.entry.isInside
			return isGenerated && hidesKeys && !c.backend.isStock && c.op.route.method == "DELETE" && c.fault.name == "deadline-after"
		},
	},
	{
		reason: "the caller loses its token or right during a commit that is rolled back; no read can confirm the refusal, so it becomes an unknown state",
		harm:   blocked, mayExceedControl: true,
		witness: "echo5/smallest-store/tx-before-router-stock-pool1/append/pyiceberg/409-after/token-expires",
		covers: func(c cell) bool {
			isRejected := c.backend.tx.side == beforeGuard && oneOf(c.event.name, "token-expires right-revoked")
			// Behind the guard, the harm needs an earlier cell to have shown the server that tokens are
			// reusable, so these cells can't be witnesses.
			hasExpired := c.engine.name == "pyiceberg" && c.event.name == "token-expires"
			return c.backend.hasTransactions() && (isRejected || hasExpired) && oneOf(c.fault.name, "409-after commit-conflicts-before")
		},
	},
	{
		reason: "in two-phase mode, a generated handler continues after a disconnect, as it does with a key; a repetition without a key then meets its change",
		harm:   falseRefusal | blocked, mayExceedControl: true,
		witness: "mount5/defaults/handler-bare-quiet/create-table/duckdb/disconnect-in-login/rival-commits",
		covers: func(c cell) bool {
			authenticatesInFunction := oneOf(c.entry.name, "register handler mount4 mount5") && c.backend.auth == inHandler
			isNewRequest := !c.ours.hasKey && !c.op.addsFile
			return authenticatesInFunction && isNewRequest && c.fault == disconnectInLogin
		},
	},
	{
		reason:  "hooks replace the guard's reads, and the handler fails after its change; no success is remembered for DuckDB's retry",
		harm:    filesLost,
		witness: "routes/hooks/router-bare/append/duckdb/503-after/read-fails",
		covers: func(c cell) bool {
			return c.entry.needsHooks && !c.setup.isTransactional && c.engine == duckDB && !c.seesSuccess()
		},
	},
	{
		reason: "hooks replace the guard's reads, so the 409 of a commit that may be applied becomes an unknown state; " +
			"PyIceberg and old Java would recover from that 409, but only while a load still shows its snapshot",
		harm: blocked, mayExceedControl: true,
		witness: "routes/hooks/router-bare/first-append/pyiceberg/gateway-repeats-after/nothing",
		covers: func(c cell) bool {
			return c.entry.needsHooks && (c.isOldJava() || c.engine.name == "pyiceberg" && c.fault.name == "gateway-repeats-after")
		},
	},
	{
		reason:  "old Java resends after a gateway's 504 and is rejected, while its first attempt is still in authentication and unknown to the guard",
		harm:    filesLost,
		witness: "register/defaults/router-gzip/overwrite/java1.6.1/slow-login-before/token-expires",
		covers: func(c cell) bool {
			isRejected := oneOf(c.event.name, "token-expires right-revoked")
			return c.isOldJava() && !c.entry.isProxy && c.fault.name == "slow-login-before" && isRejected
		},
	},
	{
		reason:  "DuckDB 1.5 resends after a gateway's 504 and is rejected by another node, while its first attempt is still in authentication",
		harm:    filesLost,
		witness: "echo5/transactional/pre-stock/transaction/duckdb/slow-login-before/right-revoked/other-node",
		covers: func(c cell) bool {
			return c.engine == duckDB && c.node != sameNode && c.fault.name == "slow-login-before" && c.event.name == "right-revoked"
		},
	},
	{
		reason: "Java resends without a key after snapshots expire; nothing proves the conflict, so it gets an unknown state instead of rebasing",
		harm:   blocked, mayExceedControl: true,
		witness: "register/authorize/pre-stock/append/java1.6.1/gateway-503-retry-before/snapshots-expire",
		covers: func(c cell) bool {
			isJava := c.isOldJava() || c.entry.isInside && strings.HasPrefix(c.engine.name, "java")
			return isJava && !c.ours.hasKey && c.event.name == "snapshots-expire"
		},
	},
	{
		reason: "without keys, the proxy can't safely resend a first append, which old Java would resend after a 502, 503 or 504",
		harm:   blocked, mayExceedControl: true,
		witness: "proxy/defaults/tls-http1/first-append/java1.9.2/503-before/nothing",
		covers: func(c cell) bool {
			return c.isOldJava() && c.entry.name == "proxy" && c.op.name == "first-append" && strings.HasSuffix(c.fault.name, "-before")
		},
	},
	{
		reason: "while loads keep failing, the guard neither reruns nor replays the proxy's keyed commit; old Java's keyless resend needs no load",
		harm:   blocked, mayExceedControl: true,
		witness: "proxy-keys/defaults/tls-http2/first-append/java1.6.1/502-before/reads-fail",
		covers: func(c cell) bool {
			return c.isOldJava() && c.entry.name == "proxy-keys" && c.event.name == "reads-fail"
		},
	},
	{
		reason: "without keys, a gateway times out during a slow login and the proxy's load fails; DuckDB's drop or rename is then applied too late",
		harm:   falseRefusal | blocked, mayExceedControl: true,
		witness: "proxy/defaults/tls-http1-far/drop-namespace/duckdb/slow-login-before/never-loads",
		covers: func(c cell) bool {
			isDropOrRename := isDrop(c.op) || strings.HasPrefix(c.op.name, "rename-")
			hasNoLoad := oneOf(c.event.name, "read-is-silent never-loads")
			return c.entry.name == "proxy" && c.engine == duckDB && isDropOrRename && c.fault.name == "slow-login-before" && hasNoLoad
		},
	},
	{
		reason: "in two-phase mode, http.TimeoutHandler hides the success of a generated handler after a disconnect, and no load can show it to DuckDB",
		harm:   filesLost | blocked, mayExceedControl: true,
		witness: "handler/defaults/handler-stock-quiet/first-append/duckdb/disconnect-in-login/reads-fail",
		covers: func(c cell) bool {
			isHidden := c.entry.name == "handler" && !c.setup.isTransactional && c.backend.isStock && c.backend.auth == inHandler
			return isHidden && c.engine == duckDB && c.fault == disconnectInLogin && c.event.name == "reads-fail"
		},
	},
	{
		reason: "a late commit's recheck waits for the only connection, which transaction middleware before the guard holds; " +
			"the client's own load gets it first, and doesn't find the commit",
		harm: blocked, mayExceedControl: true,
		witness: "echo5-group/defaults/tx-before-router-stock-errors-pool1/append/java1.11/slow-login-before/stranger-retries",
		covers: func(c cell) bool {
			hasWaited := c.backend.tx.side == beforeGuard && c.backend.tx.poolSize == 1
			return hasWaited && c.engine.name == "java1.11" && c.op.addsFile && c.fault.name == "slow-login-before"
		},
	},
	{
		reason: "a gateway repeats an applied commit with a registered step; PyIceberg would recover from its rejection, but gets an unknown state",
		harm:   blocked, mayExceedControl: true,
		witness: "echo5/hooks/pre-stock/registered-append/pyiceberg/gateway-repeats-after/token-expires",
		covers: func(c cell) bool {
			return slices.Contains(registeredOperations, c.op) && c.engine.name == "pyiceberg" && c.fault.name == "gateway-repeats-after"
		},
	},
	{
		reason: "the guard answers a panic with 500, as recovery middleware would; DuckDB 2.0 resends a POST only if the connection breaks",
		harm:   blocked, mayExceedControl: true,
		witness: "echo4-first/transactional/handler-bare/create-namespace/duckdb2/panic-after/stranger-retries",
		covers: func(c cell) bool {
			return c.isDuckDB2() && !c.backend.isStock && oneOf(c.fault.name, "panic-before panic-after")
		},
	},
	{
		reason: "a crashed node or a hung handler holds the key for longer than DuckDB 2.0 waits",
		harm:   blocked, mayExceedControl: true,
		witness: "proxy-keys/defaults/tls-http2/rename-table/duckdb2/crash-before/nothing",
		covers: func(c cell) bool {
			isHeld := oneOf(c.fault.name, "crash-before crash-after deadline-before")
			hasShortLease := c.op.addsFile && !c.op.creates && c.fault.name != "deadline-before"
			return c.isDuckDB2() && c.ours.hasKey && isHeld && !hasShortLease && (c.ours.last.isTimeout || c.ours.last.is(503))
		},
	},
	{
		reason: "DuckDB 2.0's token expires after an attempt with an unknown outcome; it would renew after a 401, " +
			"but looks the same as without a secret, when it would delete its files or give up on a request that may be applied",
		harm: blocked, mayExceedControl: true,
		witness: "echo4-first/defaults/group-stock/first-append/duckdb2-secret/crash-before/token-expires/other-node",
		covers: func(c cell) bool {
			isUnknown := c.entry.isProxy || !c.setup.isTransactional
			return c.engine == duckDB2WithSecret && isUnknown && oneOf(c.fault.name, "crash-before crash-after lost-before")
		},
	},
	{
		reason: "PyIceberg's token expires after a keyed attempt; a 401 would make it drop that key, and without a load a lost attempt stays unknown",
		harm:   blocked, mayExceedControl: true,
		witness: "http/defaults/group-gzip/first-append/pyiceberg-keys/gateway-repeats-after/token-expires",
		covers: func(c cell) bool {
			return c.engine == pyIcebergWithKeys && c.ours.hasKey && c.event.name == "token-expires" && c.ours.last.is(500, 502)
		},
	},
	briefWaits,
}

// briefWaits can coincide with any other limit, so excuses treats it separately.
var briefWaits = &limit{
	reason: "a read must pass a transaction middleware before the guard; it waits 2 seconds for the connection of its own request, which then makes way",
	harm:   briefSelfWait, mayExceedControl: true,
	witness: "echo4-group/defaults/tx-before-group-stock-pool1/drop-view/java1.11/none/nothing",
	covers:  func(c cell) bool { return c.backend.hasTransactions() && c.backend.tx.side == beforeGuard },
}

// hidesHandler reports whether http.TimeoutHandler responds while the handler is still running,
// which it does after a disconnect as well as a timeout.
func (c cell) hidesHandler() bool {
	return oneOf(c.fault.name, "slow-before slow-after disconnect-before disconnect-after") && c.backend.isStock && oneOf(c.entry.name, "http http-first http-group handler")
}

// seesSuccess reports whether the handler's success reaches onceberg code that is tracking the
// request.
func (c cell) seesSuccess() bool {
	return c.entry.name != "proxy" && !c.hidesHandler() &&
		!oneOf(c.fault.name, "500-after 500-sent-after 502-after 503-after 504-after deadline-after panic-after crash-after commit-fails-after")
}

// excuses reports whether the limit accounts for the cell's harm.
func (l *limit) excuses(c cell) bool {
	if c.mishandlesRegisteredStep() || c.newClientLosesMoreFiles() {
		return false
	}
	if c.ours.harm != briefSelfWait && briefWaits.covers(c) {
		c.ours.harm &^= briefSelfWait
	}
	return c.ours.harm&^l.harm == 0 && (l.mayExceedControl || !c.isWorse()) && l.covers(c)
}

// findLimit returns the first limit that excuses the cell's harm, or nil.
func (c cell) findLimit() *limit {
	if numbers := c.limitNumbers(); len(numbers) > 0 {
		return limits[numbers[0]-1]
	}
	return nil
}

// limitNumbers returns the one-based positions of all limits that excuse the cell's harm.
func (c cell) limitNumbers() (numbers []int) {
	for i, l := range limits {
		if l.excuses(c) {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}
