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
	"github.com/onceberg/onceberg/store"
)

// This file uses reads to find out whether a failed attempt has changed an Iceberg catalog. It is
// needed only in two-phase mode. A commit can be found in its table. For a drop, a rename and other
// requests that must not run twice, the guard compares the object before and after the attempt.

// evidence describes the start of the first attempt. The reservation keeps it as store.Claim.Audit.
type evidence struct {
	start  int64  // in Unix milliseconds, by the clock of the node
	before string // see fingerprint
	file   string // see fileDigest
}

const (
	evidenceFormat = "start=%d before=%q file=%q"
	unobservedMark = "unobserved " // see keyedRequest.wasUnobserved
	// slowAttempt is the duration from which other requests may have undone a change during its attempt.
	slowAttempt = 5 * time.Second
)

// adoptEvidence takes over the evidence of a lost attempt. If its lease has run out, its node has crashed.
func (k *keyedRequest) adoptEvidence(lost *store.Record) {
	k.claim.Audit = lost.Audit
	k.wasUnobserved = strings.HasPrefix(lost.Audit, unobservedMark) || lost.LeaseExpiresAt.Sub(lost.CreatedAt) >= k.claim.Lease
}

func (k *keyedRequest) evidence() (e evidence) {
	_, _ = fmt.Sscanf(strings.TrimPrefix(k.claim.Audit, unobservedMark), evidenceFormat, &e.start, &e.before, &e.file) // missing values prove nothing
	return e
}

// collectEvidence runs before the key is reserved.
func (k *keyedRequest) collectEvidence() {
	if k.g.transactional != nil || k.state.iceberg == "" || !k.canRead() || k.keyPredatesGuard() {
		return
	}
	if !k.state.iceberg.isTableCommit() && !k.mayRunAgain() {
		path, _ := k.objectPaths()
		k.before = k.read(path)
	}
	k.claim.Audit = fmt.Sprintf(evidenceFormat, k.g.cfg.Now().UnixMilli(), k.fingerprint(k.before), k.fileDigest(k.before))
}

func (x *exchange) mayRunAgain() bool {
	return commitcheck.MayRunAgain(string(x.state.iceberg), x.decodedBody())
}

// fingerprint returns a digest of the part of an object that the request changes. It is empty if the
// read has not returned a valid object.
func (k *keyedRequest) fingerprint(found reading) string {
	if found.result != readFound {
		return ""
	}
	object := commitcheck.Object{Location: found.object["metadata-location"], Metadata: found.object["metadata"], Properties: propertiesOf(found.object)}
	if footprint := object.Footprint(string(k.state.iceberg), k.decodedBody()); footprint != "" {
		return k.digest(footprint)
	}
	return ""
}

// fileDigest returns a digest of the metadata location of a table or view, or an empty string.
func (k *keyedRequest) fileDigest(found reading) string {
	if !found.object.isCommitted() {
		return ""
	}
	return k.digest(string(found.object["metadata-location"]))
}

func propertiesOf(namespace jsonObject) (properties map[string]string) {
	_ = json.Unmarshal(namespace["properties"], &properties) // the member is optional
	return properties
}

// finding is the result of the reads after a failed attempt.
type finding struct {
	state   commitcheck.State
	success *attempt // the response, if the attempt was applied and the guard can build it
	read    readResult
	// mustNotRun is true if the request could be applied twice, although commitcheck.MayRunAgain allows it.
	mustNotRun bool
	// isSuperseded is true if a commit can never be applied, not even by a handler that still runs.
	isSuperseded bool
	// mayStillApply is true if a commit has files, and the tables would accept it from such a handler.
	mayStillApply bool
}

// inspect finds out whether an earlier attempt was applied.
func (k *keyedRequest) inspect(ctx context.Context) finding {
	if request := k.parseCommit(); request != nil {
		return k.inspectCommit(ctx, request)
	}
	if k.state.iceberg != "" && k.mayRunAgain() && !k.isHarmless() { // the request creates an object
		_, path := k.objectPaths()
		found := finding{read: k.readPatiently(path).result}
		found.mustNotRun = k.wasUnobserved && found.read != readUnsupported // the object may have another name now
		return found
	}
	before := k.evidence().before
	if before == "" {
		return finding{}
	}
	source, _ := k.objectPaths()
	now := k.readPatiently(source)
	found := finding{read: now.result}
	switch {
	case now.result != readFound && now.result != readMissing:
	case k.fingerprint(now) != before:
		if found.success = k.successOfChange(before, now); found.success != nil {
			found.state, found.success = commitcheck.Applied, k.whenDurable(ctx, found.success)
		}
	case !k.wasUnobserved,
		// With the same metadata file, it is exactly the table or view that the client wants to drop. Somebody
		// may have registered that file again, so its files must stay.
		!strings.EqualFold(k.r.URL.Query().Get("purgeRequested"), "true") &&
			k.r.Method == http.MethodDelete && now.object.isCommitted() && k.fileDigest(now) == k.evidence().file:
		found.state = commitcheck.NotApplied
	}
	return found
}

func (k *keyedRequest) inspectCommit(ctx context.Context, request *commitcheck.Request) finding {
	if start := k.evidence().start; start != 0 {
		request.Start = time.UnixMilli(start)
	}
	state := k.findCommit(request)
	found := finding{state: state.State, read: state.last.result, mustNotRun: state.KeepFiles, isSuperseded: state.Superseded}
	found.mayStillApply = state.State == commitcheck.NotApplied && request.IsRecognizable() && !state.isOutdated(request)
	switch {
	case state.InEffect:
		found.success = k.commitSuccess(ctx, state)
	case k.wasUnobserved && createsTable(request) && found.read != readUnsupported:
		found.mustNotRun = true
	case strings.HasPrefix(k.claim.Audit, unobservedMark) && !request.IsRecognizable():
		found.state = commitcheck.Unknown
	}
	return found
}

func createsTable(request *commitcheck.Request) bool {
	return slices.ContainsFunc(request.Changes, func(c commitcheck.Change) bool { return c.Commit.Creates() })
}

// successOfChange returns the response to a request if the changed object shows its result, or nil.
// No read shows the result of a drop: a missing table may have been renamed.
func (k *keyedRequest) successOfChange(before string, now reading) *attempt {
	switch k.state.iceberg {
	case "renameTable", "renameView":
		_, destination := k.objectPaths()
		if k.fingerprint(k.readPatiently(destination)) == before {
			return k.newSuccess(http.StatusNoContent, nil)
		}
	case "replaceView":
		if commit, err := commitcheck.Parse(k.decodedBody()); err == nil {
			if inEffect, _ := commit.IsInEffect(now.object["metadata"]); inEffect {
				return k.loadedSuccess(now.object)
			}
		}
	case "registerTable", "registerView":
		if k.r.Header.Get(delegationHeader) == "" && slices.Equal(now.object["metadata-location"], splitObject(k.decodedBody())["metadata-location"]) {
			return k.loadedSuccess(now.object)
		}
	case "updateProperties":
		if now.result == readFound {
			return k.successOfProperties(propertiesOf(now.object))
		}
	}
	return nil
}

// successOfProperties returns the response to updateProperties if its changes are in effect, or nil.
func (k *keyedRequest) successOfProperties(now map[string]string) *attempt {
	if !(commitcheck.Object{Properties: now}).HasProperties(k.decodedBody()) {
		return nil
	}
	request, before := k.outline(), propertiesOf(k.before.object)
	response := map[string][]string{"updated": {}, "removed": {}}
	response["updated"] = append(response["updated"], slices.Sorted(maps.Keys(request.Updates))...)
	for _, name := range request.Removals {
		list := "missing"
		if _, existed := before[name]; existed || k.wasLost { // a retry has not seen the earlier properties
			list = "removed"
		}
		response[list] = append(response[list], name)
	}
	text, _ := json.Marshal(response) // cannot fail on strings
	return k.newSuccess(http.StatusOK, splitObject(text))
}

// verify looks at the catalog after an attempt that has not reported a definite result. It returns the
// response to send, and the attempt to store for the retry. It looks at once, because other requests
// may hide the change before the retry arrives.
func (k *keyedRequest) verify(ctx context.Context, a *attempt) (sent, stored *attempt) {
	k.mayRunFor = a.mayRunFor
	if a.succeeded && !a.isSilent || k.state.iceberg == "" || !k.canRead() || k.isHarmless() {
		return a, a
	}
	isSlow, request := time.Since(k.startedAt) > slowAttempt, k.parseCommit()
	if request != nil && request.IsRecognizable() {
		a = k.correctCommit(a, k.isKeyFresh())
		if !a.succeeded && createsTable(request) {
			k.isUnobserved = isSlow || k.inspect(ctx).read != readMissing
		}
		return a, a
	}
	if isClientError(a.status) && a.classify(true) != resultUnknown || a.isMarkedNotApplied() {
		return a, a
	}
	found := k.inspect(ctx)
	switch {
	case found.success != nil && a.succeeded:
		return found.success, found.success
	case found.success != nil:
		found.success.principal = a.principal
		return a, found.success
	case a.succeeded && (found.state == commitcheck.NotApplied || found.read == readFailed || found.read == readMissing && k.mayRunAgain()):
		a = k.failedAttempt(ctx, silenceError())
	}
	switch {
	case request != nil: // the table has a history
		k.isUnobserved = k.mayRunFor > 0
	case k.mayRunAgain():
		k.isUnobserved = isSlow || found.read != readMissing && found.read != readUnsupported
	default:
		k.isUnobserved = isSlow || k.mayRunFor > 0 || found.state != commitcheck.NotApplied
	}
	return a, a
}

// isKeyFresh reports whether an earlier attempt with the key would still have its record.
func (k *keyedRequest) isKeyFresh() bool { return k.keyAge() <= k.claim.Retain }
