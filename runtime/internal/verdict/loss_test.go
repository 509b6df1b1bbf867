package verdict

import (
	"slices"
	"testing"
)

// request is a kind of request, as far as decisions about a lost attempt are concerned.
type request int

const (
	opaque          request = iota
	creation                // also a registration without overwrite
	commitWithFiles         // it adds a snapshot or creates a table
	otherCommit
	change // a drop, a rename or another request whose object is compared
	scanPlan
)

// anyEvidence picks evidence that Config.Reconcile or a subrequest can produce for a request.
func anyEvidence(c *chooser, kind request) (e Evidence) {
	e.Unverified = c.either()
	e.Creates = kind == creation || kind == commitWithFiles && c.either()
	traces := []Trace{NoProof, ResultShown, RuledOut}
	switch kind {
	case commitWithFiles, otherCommit:
		traces = append(traces, FilesInUse, NotInHistory)
	case change:
		traces = append(traces, Unchanged, SameFile)
	}
	switch e.Trace = pick(c, traces...); e.Trace {
	case NoProof, FilesInUse:
		e.Read = pick(c, allReads...)
	case ResultShown, RuledOut:
		e.Read = pick(c, ReadFound, ReadMissing, ReadUnsupported) // Config.Reconcile needs no subrequest
	default:
		e.Read = ReadFound
	}
	e.MayBeOld = isOneOf(e.Trace, NotInHistory, Unchanged) && c.either()
	e.MayBeOtherTable = isOneOf(kind, commitWithFiles, otherCommit) && e.Trace == NoProof && c.either()
	e.MayStillApply = kind == commitWithFiles && e.Trace == NotInHistory && c.either()
	return e
}

func anySafety(c *chooser, kind request) bool {
	return isOneOf(kind, creation, commitWithFiles, scanPlan) || kind == otherCommit && c.either()
}

// looksNotApplied reports whether the attempt had not been applied as of the loaded state.
func looksNotApplied(e Evidence) bool {
	return isOneOf(e.Trace, NotInHistory, RuledOut) || isOneOf(e.Trace, Unchanged, SameFile) && !e.Unverified
}

// isProvenNotApplied reports whether the evidence proves that the attempt hasn't been applied yet.
func isProvenNotApplied(e Evidence) bool { return looksNotApplied(e) && !e.MayBeOld }

type lossSituation struct {
	LossFacts
	hasHook, hookRejects bool
}

func anyLoss(c *chooser) (s lossSituation) {
	kind := pick(c, opaque, creation, commitWithFiles, otherCommit, change, scanPlan)
	s.Evidence, s.SafeToRepeat = anyEvidence(c, kind), anySafety(c, kind)
	s.Overwrites = !s.SafeToRepeat && (kind == otherCommit || kind == change && s.Trace != SameFile && c.either())
	s.hasHook = c.either()
	s.hookRejects = s.hasHook && c.either()
	if kind == opaque {
		s.ReadOnly, s.MayBeFirst = c.either(), c.either()
	}
	return s
}

// isHarmlessToRepeat reports whether a rerun changes nothing if the lost attempt was applied.
func (s lossSituation) isHarmlessToRepeat() bool {
	mayBeUndone := s.Trace == FilesInUse || s.MayBeOtherTable || s.Creates && s.Unverified
	return s.ReadOnly || s.SafeToRepeat && !mayBeUndone
}

func TestAfterLoss(t *testing.T) {
	t.Parallel()
	type situation = lossSituation
	decide := func(s situation) Verdict {
		if s.hasHook {
			s.RefuseRerun = once(t, s.hookRejects)
		}
		return AfterLoss(s.LossFacts)
	}
	runs := func(v Verdict) bool { return isOneOf(v.Action, Run, RunAsFirst) }

	checkAll(t, anyLoss, decide, rulesIn(t, "loss.go", "AfterLoss"), []invariant[situation]{
		{
			promise: "rule 2: a request runs again only if it was not applied, or if a second run is harmless",
			isBroken: func(s situation, v Verdict) bool {
				return runs(v) && !isProvenNotApplied(s.Evidence) && !s.isHarmlessToRepeat()
			},
			exceptions: map[string]func(situation) bool{
				"Config.RefuseRerun has allowed the run": func(s situation) bool { return s.hasHook && !s.hookRejects },
				"the drop meets the same metadata file, and would otherwise fail for good after each crash": func(s situation) bool {
					return s.Trace == SameFile
				},
				"if an old read hides a rename or a creation, the second run fails unless a rival has freed the name": func(s situation) bool {
					return looksNotApplied(s.Evidence) && !s.Overwrites
				},
				"without reads, no creation could ever follow a crash": func(s situation) bool {
					return s.Creates && s.Trace == NoProof && s.Read == ReadUnsupported
				},
				"with Config.Volatile, a first request with an old key must not fail after a restart": func(s situation) bool {
					return s.MayBeFirst
				},
			},
		},
		{
			promise:  "rule 2: exactly the requests that were applied get a success without a run",
			isBroken: func(s situation, v Verdict) bool { return (v.Action == Succeed) != (s.Trace == ResultShown) },
		},
		{
			promise: "rule 2: no request runs again without proof if Config.RefuseRerun refuses it, or while a later read may bring proof",
			isBroken: func(s situation, v Verdict) bool {
				return runs(v) && (s.hookRejects || s.Read == ReadFailed) && !looksNotApplied(s.Evidence) && s.Trace != SameFile
			},
		},
		{
			promise: "rule 2: a read that may lag lets no request overwrite values",
			isBroken: func(s situation, v Verdict) bool {
				return runs(v) && s.Overwrites && s.MayBeOld && (!s.hasHook || s.hookRejects)
			},
		},
		{
			promise: "rule 4: a retry can get a 4xx only if the lost attempt has no effect",
			isBroken: func(s situation, v Verdict) bool {
				return !isOneOf(v.Action, Succeed, Run, TryLater, StateUnknown) && (v.Action != RunAsFirst || s.Trace != RuledOut)
			},
		},
		{
			promise:  "a request that was not applied makes progress",
			isBroken: func(s situation, v Verdict) bool { return isProvenNotApplied(s.Evidence) && !runs(v) },
		},
	})
}

func TestAfterRerun(t *testing.T) {
	t.Parallel()
	statuses := slices.Concat([]int{200}, rejections, serverFails)
	build := func(c *chooser) (f RerunFacts) {
		f.Status = pick(c, statuses...)
		f.Succeeded = f.Status == 200 || f.Status == 307 && c.either() // a redirect can be the success of a non-Iceberg API
		f.Evidence = anyEvidence(c, pick(c, opaque, creation, commitWithFiles, otherCommit, change, scanPlan))
		return f
	}
	isNeverApplied := func(f RerunFacts) bool { return isProvenNotApplied(f.Evidence) && !f.MayStillApply }

	checkAll(t, build, AfterRerun, rulesIn(t, "loss.go", "AfterRerun"), []invariant[RerunFacts]{
		{
			promise: "rule 4: a second run is refused only with proof that the lost attempt is never applied",
			isBroken: func(f RerunFacts, v Verdict) bool {
				return isOneOf(v.Action, Keep, KeepUnknown) && !f.Succeeded && slices.Contains(rejections, f.Status) && !isNeverApplied(f)
			},
			exceptions: map[string]func(RerunFacts) bool{
				"a drop has no files to delete, and its table is still there": func(f RerunFacts) bool { return f.Trace == SameFile },
			},
		},
		{
			promise: "rule 2: a 5xx ends the doubt about the lost attempt only with proof",
			isBroken: func(f RerunFacts, v Verdict) bool {
				return v.Action == Keep && slices.Contains(serverFails, f.Status) && !isNeverApplied(f)
			},
		},
		{
			promise:  "rule 2: a success needs a proof",
			isBroken: func(f RerunFacts, v Verdict) bool { return v.Action == Succeed && f.Trace != ResultShown },
		},
		{
			promise: "an applied request gets a success",
			isBroken: func(f RerunFacts, v Verdict) bool {
				return f.Succeeded && v.Action != Keep || !f.Succeeded && f.Trace == ResultShown && v.Action != Succeed
			},
		},
	})
}

func TestAfterFailure(t *testing.T) {
	t.Parallel()
	build := func(c *chooser) (f FailureFacts) {
		kind := pick(c, creation, otherCommit, change)
		f.Evidence, f.SafeToRepeat, f.IsCommit = anyEvidence(c, kind), anySafety(c, kind), kind == otherCommit
		f.IsSilent, f.IsSlow = c.either(), c.either()
		f.MayStillRun = !f.IsSilent && c.either()
		f.IsUncheckedDrop = kind == change && f.Read == ReadFailed && c.either()
		return f
	}

	checkAll(t, build, AfterFailure, rulesIn(t, "loss.go", "AfterFailure"), []invariant[FailureFacts]{
		{
			promise: "rule 2: a success needs a proof",
			isBroken: func(f FailureFacts, v Verdict) bool {
				return f.Trace != ResultShown && (isOneOf(v.Action, Succeed, KeepAndStoreSuccess) || v.Action == Keep && f.IsSilent)
			},
			exceptions: map[string]func(FailureFacts) bool{
				"in net/http a handler without a response means success, and the catalog does not contradict it": func(f FailureFacts) bool {
					return f.IsSilent && isOneOf(f.Trace, NoProof, FilesInUse) && f.Read != ReadFailed && !(f.Creates && f.Read == ReadMissing)
				},
			},
		},
		{
			promise: "rule 2: a retry trusts an unchanged catalog only if the attempt has ended, and a timely read has shown no change",
			isBroken: func(f FailureFacts, _ Verdict) bool {
				showsNoChange := looksNotApplied(f.Evidence) || f.Creates && f.Read == ReadMissing
				return f.Trace != ResultShown && !f.LeavesUnverified() && (f.IsSlow || f.MayStillRun || !showsNoChange)
			},
			exceptions: map[string]func(FailureFacts) bool{
				"the history of a table shows a commit later too":      func(f FailureFacts) bool { return f.IsCommit && !f.MayStillRun },
				"without reads, no creation could ever follow a fault": func(f FailureFacts) bool { return f.Creates && f.Read == ReadUnsupported },
				"of two overlapping creations, one fails":              func(f FailureFacts) bool { return f.Creates && f.MayStillRun && !f.IsSlow },
				"an outage must not make a drop fail for good":         func(f FailureFacts) bool { return f.IsUncheckedDrop && !f.IsSlow && !f.MayStillRun },
				"the retry of this drop runs in any case":              func(f FailureFacts) bool { return f.Trace == SameFile },
			},
		},
		{
			promise: "rule 4: the guard adds no refusal",
			isBroken: func(_ FailureFacts, v Verdict) bool {
				return !isOneOf(v.Action, Keep, KeepAndStoreSuccess, Succeed, StateUnknown)
			},
		},
	})
}
