package recovery

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
)

// This file uses subrequests to determine whether a failed attempt changed an Iceberg catalog,
// which matters only in two-phase mode. A commit can be found in its table. For drops, renames and
// other requests that must not run twice, the guard compares the object before and after the
// attempt.

func (r *Recovery) isSafeToRepeat() bool {
	return commitcheck.MayRunAgain(r.Rule.StandardID(), r.decodedBody())
}

func propertiesOf(namespace httpmsg.Object) (properties map[string]string) {
	_ = json.Unmarshal(namespace["properties"], &properties) // the field is optional
	return properties
}

// creates reports whether the request adds an object and cannot replace one. commit is the result
// of parseCommit.
func (r *Recovery) creates(commit *commitcheck.Request) bool {
	if commit != nil {
		return slices.ContainsFunc(commit.Changes, func(c commitcheck.Change) bool { return c.Commit.Creates() })
	}
	return r.isSafeToRepeat() && !r.IsHarmless()
}

// inspect loads the request's object and compares it with its state before the first attempt.
func (r *Recovery) inspect(h *History) (found Finding) {
	if request := r.parseCommit(); request != nil {
		found = r.inspectCommit(h, request)
	} else if r.creates(nil) {
		_, path := r.objectPaths()
		found.Creates = true
		found.Read = r.Subrequests.GetPatiently(path).Result
	} else if first := preImageOf(h); first.before != "" {
		found = r.inspectObject(h, first)
	}
	found.Overwrites = r.Rule.Effect != iceberg.Create && !r.isSafeToRepeat()
	found.Unverified = isLossUnverified(h)
	return found
}

func (r *Recovery) inspectCommit(h *History, request *commitcheck.Request) (found Finding) {
	if start := preImageOf(h).start; start != 0 {
		request.Start = time.UnixMilli(start)
	}
	state := r.findCommit(request)
	found.Read = state.last.Result
	found.Creates = r.creates(request)
	// The handler of a commit without a snapshot outlived its attempt and may still apply it.
	mayStillRun := strings.HasPrefix(h.audit, unverifiedMark) && !request.IsRecognizable() && !found.Creates
	switch {
	case state.InEffect:
		found.Trace = verdict.ResultShown
		found.Success = r.commitSuccess(state.last.Object)
	case state.KeepFiles:
		found.Trace = verdict.FilesInUse
	case state.Superseded:
		found.Trace = verdict.RuledOut
	case state.State == commitcheck.NotApplied && !mayStillRun:
		isAcceptable := !state.failsRequirement()
		found.Trace = verdict.NotInHistory
		found.MayStillApply = isAcceptable && request.IsRecognizable()
		found.MayBeOld = isAcceptable && !r.Settings.ConsistentReads
	default:
		found.MayBeOtherTable = !r.hasSameTables(h, state)
	}
	return found
}

func (r *Recovery) inspectObject(h *History, first preImage) (found Finding) {
	source, _ := r.objectPaths()
	now := r.Subrequests.GetPatiently(source)
	found.Read = now.Result
	found.MayBeOld = !r.isDrop() && !r.Settings.ConsistentReads
	switch {
	case now.Result != verdict.ReadFound && now.Result != verdict.ReadMissing:
	case r.fingerprint(h, now) != first.before:
		if success := r.successOfChange(h, first.before, now); success != nil {
			found.Trace = verdict.ResultShown
			found.Success = success
		}
	case r.HTTP.Method == http.MethodDelete && first.hasFileOf(h, now):
		found.Trace = verdict.SameFile
	default:
		found.Trace = verdict.Unchanged
	}
	return found
}

// hasFileOf reports whether the loaded table or view has the same metadata file as when the first
// attempt started.
func (s preImage) hasFileOf(h *History, now subrequest.Response) bool {
	if !isCommitted(now.Object) {
		return false
	}
	return fileDigest(h, now) == s.file || isVersionBefore(now, s.start)
}

// successOfChange returns the request's success response if the changed object shows its result, or
// else nil. A drop can never be confirmed this way, because a missing table may have been renamed.
func (r *Recovery) successOfChange(h *History, before string, now subrequest.Response) *Success {
	switch r.Rule.Effect {
	case iceberg.Rename:
		_, destination := r.objectPaths()
		if r.fingerprint(h, r.Subrequests.GetPatiently(destination)) == before {
			return &Success{http.StatusNoContent, nil}
		}
	case iceberg.Replace:
		if commit, err := commitcheck.Parse(r.decodedBody()); err == nil {
			if inEffect, _ := commit.IsInEffect(now.Object["metadata"]); inEffect {
				return r.loadedSuccess(now.Object)
			}
		}
	case iceberg.Register:
		// The client needs credentials, but the subrequest didn't ask for any.
		if subrequest.NeedsDelegation(r.HTTP.Header) {
			return nil
		}
		requested := httpmsg.SplitObject(r.decodedBody())["metadata-location"]
		if slices.Equal(now.Object["metadata-location"], requested) {
			return r.loadedSuccess(now.Object)
		}
	case iceberg.SetProperties:
		if now.Result == verdict.ReadFound {
			return r.successOfProperties(h, propertiesOf(now.Object))
		}
	}
	return nil
}

// successOfProperties returns the response to a property update that is in effect, or else nil.
func (r *Recovery) successOfProperties(h *History, now map[string]string) *Success {
	if !(commitcheck.Object{Properties: now}).HasProperties(r.decodedBody()) {
		return nil
	}
	request := iceberg.ParsePropertyChanges(r.decodedBody())
	before := propertiesOf(r.before.Object)
	response := map[string][]string{"updated": {}, "removed": {}}
	response["updated"] = append(response["updated"], slices.Sorted(maps.Keys(request.Updates))...)
	for _, name := range request.Removals {
		list := "missing"
		// A retry never saw the earlier properties, so it assumes that they existed.
		if _, existed := before[name]; existed || h.WasLost {
			list = "removed"
		}
		response[list] = append(response[list], name)
	}
	text, _ := json.Marshal(response) // cannot fail on strings
	return &Success{http.StatusOK, httpmsg.SplitObject(text)}
}
