package runtime

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file uses reads to find out whether a failed attempt has changed an Iceberg catalog. It is
// needed only in two-phase mode. A commit can be found in its table. For a drop, a rename and other
// requests that must not run twice, the guard compares the object before and after the attempt.

// firstState describes the start of the first attempt. The reservation keeps it as store.Claim.Audit. If no read
// has returned the object before the attempt, a later read may supply it; see recovery_identity.go.
type firstState struct {
	start  int64  // in Unix milliseconds, by the clock of the node
	before string // see fingerprint
	file   string // see fileDigest
}

const (
	evidenceFormat = "start=%d before=%q file=%q"
	// slowAttempt is the duration from which other requests may have undone a change during its attempt.
	slowAttempt = 5 * time.Second
)

// firstStateOf returns the zero value if the evidence is missing or damaged. If a store has cut off only the
// digest of the file, the other values are still valid.
func firstStateOf(k *keyedRequest) (s firstState) {
	if n, _ := fmt.Sscanf(strings.TrimPrefix(k.preImage, unobservedMark), evidenceFormat, &s.start, &s.before, &s.file); n < 2 {
		return firstState{}
	}
	return s
}

func (s firstState) String() string { return fmt.Sprintf(evidenceFormat, s.start, s.before, s.file) }

// replaceFirstState changes the evidence that the attempt leaves for its retry.
func replaceFirstState(k *keyedRequest, s firstState) {
	if strings.HasPrefix(k.preImage, unobservedMark) {
		k.setEvidence(unobservedMark + s.String())
	} else {
		k.setEvidence(s.String())
	}
}

func (r *ruleRecovery) collectEvidence(k *keyedRequest) string {
	if !r.state.position.CanSend {
		return ""
	}
	if r.rule.Effect != iceberg.Commit && !r.isSafeToRepeat() && r.mayLoadFirst() {
		path, _ := r.objectPaths()
		r.before = r.subrequests().Get(path)
	}
	first := firstState{r.g.cfg.Now().UnixMilli(), r.fingerprint(k, r.before), fileDigest(k, r.before)}
	if failsToLoad(r.before) {
		first.file = unreadableFile
	}
	return first.String()
}

func (r *ruleRecovery) isSafeToRepeat() bool {
	return commitcheck.MayRunAgain(r.rule.StandardID(), r.decodedBody())
}

// fingerprint returns a digest of the part of an object that the request changes. It is empty if the
// read has not returned a valid object.
func (r *ruleRecovery) fingerprint(k *keyedRequest, found subrequest.Response) string {
	if found.Result != verdict.ReadFound {
		return ""
	}
	if r.rule.IsPartial() {
		return r.partialFingerprint(k, found.Object)
	}
	object := commitcheck.Object{
		Location:   found.Object["metadata-location"],
		Metadata:   found.Object["metadata"],
		Properties: propertiesOf(found.Object),
	}
	if footprint := object.Footprint(r.rule.StandardID(), r.decodedBody()); footprint != "" {
		return k.digest(footprint)
	}
	return ""
}

// fileDigest returns a digest of the metadata location of a table or view, or an empty string.
func fileDigest(k *keyedRequest, found subrequest.Response) string {
	if !isCommitted(found.Object) {
		return ""
	}
	return k.digest(string(found.Object["metadata-location"]))
}

func propertiesOf(namespace httpmsg.Object) (properties map[string]string) {
	_ = json.Unmarshal(namespace["properties"], &properties) // the member is optional
	return properties
}

// verify reads at once, because other requests may hide the change before the retry arrives.
func (r *ruleRecovery) verify(ctx context.Context, k *keyedRequest, a *attempt) (sent, stored *attempt, isUnobserved bool) {
	if a.origin == admission.FromAuthentication && k.isKeyFresh() { // the handler has not run
		return a, a, false
	}
	if a.reportsSuccess() || !r.state.position.CanSend || r.isHarmless() {
		return a, a, false
	}

	isSlow := time.Since(k.handlerStart) > slowAttempt
	request := r.parseCommit()
	if request != nil {
		isUnknown := a.isSilent || a.classify(true) == resultUnknown
		if isUnknown {
			r.rememberTables(k, request)
		}
	}
	if request == nil || !request.IsRecognizable() {
		return r.verifyChange(ctx, k, a, verdict.FailureFacts{IsSlow: isSlow, IsCommit: request != nil})
	}

	a = r.correct(a, k.isKeyFresh())
	// The history of a table shows a commit later too, but a new table may get another name.
	if a.succeeded || !r.creates(request) {
		return a, a, false
	}
	isUnobserved = isSlow || r.inspect(ctx, k).Read != verdict.ReadMissing
	return a, a, isUnobserved
}

// verifyChange is verify for a request that has no random ID to look for.
func (r *ruleRecovery) verifyChange(
	ctx context.Context, k *keyedRequest, a *attempt, facts verdict.FailureFacts,
) (sent, stored *attempt, isUnobserved bool) {
	isRefusal := httpmsg.IsClientError(a.status) && a.classify(true) != resultUnknown
	if isRefusal || a.isMarkedNotApplied() {
		return a, a, false
	}

	found := r.inspect(ctx, k)
	facts.IsSilent = a.succeeded
	facts.MayStillRun = a.mayRunFor > 0
	facts.SafeToRepeat = r.isSafeToRepeat()
	facts.Evidence = found.Evidence
	if r.isDrop() {
		wasNeverSeen := found.Read == verdict.ReadMissing && r.before.Result == verdict.ReadMissing
		facts.IsUncheckedDrop = found.Read == verdict.ReadFailed || wasNeverSeen
	}

	switch v := verdict.AfterFailure(facts); v.Action {
	case verdict.Succeed:
		return found.success.withReason(v.Rule), found.success, false
	case verdict.KeepAndStoreSuccess:
		found.success.inheritPrincipal(a)
		return a, found.success, false
	case verdict.StateUnknown:
		a = r.failedAttempt(ctx, verdictError(v, nil))
	}
	return a, a, facts.LeavesUnobserved()
}

// showsSuccess needs less proof than inspect, because the handler has made its change. The only question is
// whether that change was rolled back a moment ago.
func (r *ruleRecovery) showsSuccess(a *attempt) bool {
	if r.isHarmless() {
		return true
	}
	if request := r.parseCommit(); request != nil {
		request.Start = r.g.cfg.Now().Add(-time.Since(r.startedAt))
		return r.findCommit(request).State == commitcheck.Applied
	}
	k := r.keyed
	if k == nil { // nothing is stored
		return true
	}
	// These changes have no random ID, so a rival may have made a similar one after a rollback. A transaction
	// that has ended usually shows itself: a read from the inner layer has it in its context, and fails.
	path, _ := r.objectPaths()
	if r.state.position.IsInnerDirect && r.subrequests().GetDirectly(path).Result == verdict.ReadFailed {
		return false
	}

	now := r.subrequests().GetPatiently(path)
	switch {
	case r.rule.Effect == iceberg.Create || r.creates(nil):
		return r.showsCreation(a, now)
	case r.rule.Effect == iceberg.Drop: // the object may also have been renamed, so a transaction must be ruled out
		return now.Result == verdict.ReadMissing && r.state.position.IsInnerDirect
	default:
		return r.successOfChange(k, firstStateOf(k).before, now) != nil
	}
}

// showsCreation reports whether a read has returned the object that the handler has reported as created in a.
func (r *ruleRecovery) showsCreation(a *attempt, now subrequest.Response) bool {
	if now.Result != verdict.ReadFound {
		return false
	}

	body, _ := httpmsg.Decode(a.header, nil, a.body.Bytes(), httpmsg.MaxBody)
	created := httpmsg.SplitObject(body)
	isOtherObject := created != nil && r.uuidOf(now.Object) != r.uuidOf(created)
	return !isOtherObject && hasPropertiesOf(now.Object, created)
}

func (r *ruleRecovery) lossFacts(*keyedRequest) verdict.LossFacts {
	return verdict.LossFacts{SafeToRepeat: r.isSafeToRepeat()}
}

func (r *ruleRecovery) findLostAttempt(ctx context.Context, k *keyedRequest) finding {
	_, path := r.objectPaths()
	found, isFinal := r.askReconcile(ctx, k, path)
	if !isFinal {
		return r.inspect(ctx, k)
	}
	request := r.parseCommit()
	found.Creates = r.creates(request)
	found.Unobserved = isLossUnobserved(k)
	found.MayBeOtherTable = found.Trace == verdict.NoProof && len(unboundChanges(request)) > 0
	return found
}

// creates reports whether the request adds an object, and cannot replace one. commit is the result of parseCommit.
func (r *ruleRecovery) creates(commit *commitcheck.Request) bool {
	if commit != nil {
		return slices.ContainsFunc(commit.Changes, func(c commitcheck.Change) bool { return c.Commit.Creates() })
	}
	return r.isSafeToRepeat() && !r.isHarmless()
}

// isLossUnobserved reports whether the lost attempt is unobserved. A store that has lost the evidence may also
// have lost its mark. A key that is older than a volatile store has no evidence in the first place.
func isLossUnobserved(k *keyedRequest) bool {
	if k.wasUnobserved {
		return true
	}
	expectsEvidence := k.wasLost() && !k.keyPredatesGuard()
	return expectsEvidence && firstStateOf(k) == firstState{}
}

// askReconcile calls Config.Reconcile if the caller may see its result. If isFinal is false, the hook has
// no result, and reads may find one. path loads the object of the request, and may be empty.
func (r reader) askReconcile(ctx context.Context, k *keyedRequest, path string) (_ finding, isFinal bool) {
	if r.g.cfg.Reconcile != nil && r.g.cfg.Authorize == nil { // the hook's response needs the same right as a replay
		found := r.subrequests().Get(path)
		if path == "" || r.state.standard.IsPartial() {
			found, _ = r.readRights(found, true)
		}
		if found.LeavesRightUnknown() || r.subrequests().MayBeRefused(found) {
			return finding{Evidence: verdict.Evidence{Read: found.Result}}, true
		}
	}
	found := k.reconcile(ctx)
	return found, found.Trace != verdict.NoProof
}

// inspect reads the object of the request, and compares it with the state before the first attempt.
func (r *ruleRecovery) inspect(ctx context.Context, k *keyedRequest) (found finding) {
	if request := r.parseCommit(); request != nil {
		found = r.inspectCommit(ctx, k, request)
	} else if r.creates(nil) {
		_, path := r.objectPaths()
		found.Creates = true
		found.Read = r.subrequests().GetPatiently(path).Result
	} else if first := firstStateOf(k); first.before != "" {
		found = r.inspectObject(ctx, k, first)
	} else if r.isDrop() && first.start != 0 {
		found = r.inspectUnseenDrop(k, first)
	}
	found.Overwrites = !isOneOf(r.rule.Effect, iceberg.Create, iceberg.Drop, iceberg.Rename) && !r.isSafeToRepeat()
	found.Unobserved = isLossUnobserved(k)
	return found
}

func (r *ruleRecovery) inspectCommit(ctx context.Context, k *keyedRequest, request *commitcheck.Request) (found finding) {
	if start := firstStateOf(k).start; start != 0 {
		request.Start = time.UnixMilli(start)
	}
	state := r.findCommit(request)
	found.Read = state.last.Result
	found.Creates = r.creates(request)
	// The handler of a change without a snapshot has outlived its attempt, and may still apply the change.
	mayStillRun := strings.HasPrefix(k.preImage, unobservedMark) && !request.IsRecognizable() && !found.Creates
	switch {
	case state.InEffect:
		found.Trace = verdict.ResultShown
		found.success = r.commitSuccess(ctx, state.last.Object)
	case state.KeepFiles:
		found.Trace = verdict.FilesInUse
	case state.Superseded:
		found.Trace = verdict.RuledOut
	case state.State == commitcheck.NotApplied && !mayStillRun:
		isAcceptable := !state.failsRequirement()
		found.Trace = verdict.NotInHistory
		found.MayStillApply = isAcceptable && request.IsRecognizable()
		found.MayBeOld = isAcceptable && !r.g.cfg.ConsistentReads
	default:
		found.MayBeOtherTable = !r.hasSameTables(k, state)
	}
	return found
}

func (r *ruleRecovery) inspectObject(ctx context.Context, k *keyedRequest, first firstState) (found finding) {
	source, _ := r.objectPaths()
	now := r.subrequests().GetPatiently(source)
	found.Read = now.Result
	found.MayBeOld = r.rule.Effect != iceberg.Drop && !r.g.cfg.ConsistentReads
	switch {
	case now.Result != verdict.ReadFound && now.Result != verdict.ReadMissing:
	case r.fingerprint(k, now) != first.before:
		if success := r.successOfChange(k, first.before, now); success != nil {
			found.Trace = verdict.ResultShown
			found.success = r.whenDurable(ctx, success)
		}
	case r.r.Method == http.MethodDelete && first.hasFileOf(k, now):
		found.Trace = verdict.SameFile
	default:
		found.Trace = verdict.Unchanged
	}
	return found
}

// hasFileOf reports whether a read has returned the metadata file that its table or view had at the start of the first attempt.
func (s firstState) hasFileOf(k *keyedRequest, now subrequest.Response) bool {
	if !isCommitted(now.Object) {
		return false
	}
	return fileDigest(k, now) == s.file || isVersionBefore(now, s.start)
}

// successOfChange returns the response to a request if the changed object shows its result, or nil.
// No read shows the result of a drop: a missing table may have been renamed.
func (r *ruleRecovery) successOfChange(k *keyedRequest, before string, now subrequest.Response) *attempt {
	switch r.rule.Effect {
	case iceberg.Rename:
		_, destination := r.objectPaths()
		if r.fingerprint(k, r.subrequests().GetPatiently(destination)) == before {
			return r.newSuccess(http.StatusNoContent, nil)
		}
	case iceberg.Replace:
		if commit, err := commitcheck.Parse(r.decodedBody()); err == nil {
			if inEffect, _ := commit.IsInEffect(now.Object["metadata"]); inEffect {
				return r.loadedSuccess(now.Object)
			}
		}
	case iceberg.Register:
		if r.r.Header.Get(subrequest.DelegationHeader) != "" { // the client needs credentials, and the read has asked for none
			return nil
		}
		requested := httpmsg.SplitObject(r.decodedBody())["metadata-location"]
		if slices.Equal(now.Object["metadata-location"], requested) {
			return r.loadedSuccess(now.Object)
		}
	case iceberg.SetProperties:
		if now.Result == verdict.ReadFound {
			return r.successOfProperties(k, propertiesOf(now.Object))
		}
	}
	return nil
}

// successOfProperties returns the response to a change of properties if it is in effect, or nil.
func (r *ruleRecovery) successOfProperties(k *keyedRequest, now map[string]string) *attempt {
	if !(commitcheck.Object{Properties: now}).HasProperties(r.decodedBody()) {
		return nil
	}
	request := iceberg.ParsePropertyChanges(r.decodedBody())
	before := propertiesOf(r.before.Object)
	response := map[string][]string{"updated": {}, "removed": {}}
	response["updated"] = append(response["updated"], slices.Sorted(maps.Keys(request.Updates))...)
	for _, name := range request.Removals {
		list := "missing"
		if _, existed := before[name]; existed || k.wasLost() { // a retry has not seen the earlier properties
			list = "removed"
		}
		response[list] = append(response[list], name)
	}
	text, _ := json.Marshal(response) // cannot fail on strings
	return r.newSuccess(http.StatusOK, httpmsg.SplitObject(text))
}
