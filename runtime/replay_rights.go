package runtime

import (
	"cmp"
	"net/http"
	"net/url"

	"github.com/onceberg/onceberg/store"
)

// noteHeader is a stored header that is never sent. Its value is a replayNote, as a URL query.
const noteHeader = "Onceberg-Replay"

// replayNote has the facts about the first attempt that a replay needs.
type replayNote struct {
	credentials, principal string // digests; empty if the sender had none, or if the binding has the principal
	uuid                   string // of the table or view in the response
	hadSecrets             bool
	wasAnonymous           bool // the server has served it without the authentication that the spec requires
}

func noteOf(o *store.Outcome) replayNote {
	values, _ := url.ParseQuery(o.Header.Get(noteHeader))
	return replayNote{values.Get("credentials"), values.Get("principal"), values.Get("uuid"), values.Has("renew"), values.Has("anonymous")}
}

func (n replayNote) addTo(o *store.Outcome) {
	if n == (replayNote{}) {
		return
	}
	values := url.Values{}
	for name, value := range map[string]string{"credentials": n.credentials, "principal": n.principal, "uuid": n.uuid} {
		if value != "" {
			values.Set(name, value)
		}
	}
	if n.hadSecrets {
		values.Set("renew", "1")
	}
	if n.wasAnonymous {
		values.Set("anonymous", "1")
	}
	o.Header.Set(noteHeader, values.Encode())
}

// newNote returns a note that identifies the sender of an attempt.
func (k *keyedRequest) newNote(a *attempt) (note replayNote) {
	if Principal(k.r.Context()) != "" {
		return note
	}
	note.wasAnonymous = k.lacksRequiredAuth()
	if credentials := k.credentials(); len(credentials) > 0 {
		note.credentials = k.digest(credentials...)
	}
	if name := a.principal.name(); name != "" {
		note.principal = k.digest(name)
	}
	return note
}

// replay sends a recorded response, if the caller may see it. A replay does not reach the handler, which
// may check the rights. So the guard reads the object of the request as the caller.
func (k *keyedRequest) replay(o *store.Outcome) error {
	note := noteOf(o)
	isAuthorized := k.g.cfg.Authorize != nil && (Principal(k.r.Context()) != "" || !k.canRead())
	isIncomplete := k.state.iceberg != "" && isSuccess(o.Status) && o.Kind != store.KindSummary &&
		(o.Kind == store.KindOmitted || k.needsSecrets(note))
	var found reading
	_, path := k.objectPaths()
	if isIncomplete {
		found = k.readFor(forCredentials, cmp.Or(path, namespacesPath))
	} else if !isAuthorized {
		found = k.read(cmp.Or(path, namespacesPath))
	}
	if !isAuthorized && found.result == readFound && k.mayHaveRightsOutside() {
		if outer := k.readFromOutside(path); outer.result == readDenied && outer.status == http.StatusForbidden {
			found = outer
		}
	}
	switch {
	case isOneOf(found.result, readFailed, readDenied) && k.state.iceberg.isTableCommit() && isSuccess(o.Status) &&
		deletesAfterAnyError(k.r) && k.isFirstCaller(note, found): // a proxy has added the key
		return k.sendReplay(k.commitSuccess(k.r.Context(), commitState{}), nil)
	case found.result == readFailed:
		k.observe(EventInProgress)
		return unavailableError("This request was executed before, but the catalog cannot be read for its replay", nil)
	case note.principal != "" && found.principal != "" && note.principal != k.digest(found.principal):
		return k.keyReusedError()
	case k.lacksRequiredAuth() && !note.wasAnonymous:
		return k.refuseOtherCaller(o)
	case isAuthorized, k.hasDroppedItsRights(o, note, found):
	case found.result == readDenied && (path != "" || found.status != http.StatusForbidden):
		if found.status == http.StatusForbidden && isSuccess(o.Status) && k.isStagedCreate() {
			return k.repeatHarmless() // nobody has rights on a table that does not exist yet
		}
		k.observe(EventRefused)
		return k.g.Refuse(k.r, k.state.op, k.refusalOf(found))
	case !k.isFirstCaller(note, found) && !k.couldRead(o, note, found):
		return k.refuseOtherCaller(o)
	}
	if isIncomplete {
		return k.replayFromCatalog(o, note, path, found)
	}
	if found.principal != "" && Principal(k.r.Context()) == "" { // for Config.Replay
		k.r = k.r.WithContext(WithPrincipal(k.r.Context(), found.principal))
	}
	return k.replayStored(o)
}

// isFirstCaller reports whether the retry has the principal or the credentials of the first attempt.
func (k *keyedRequest) isFirstCaller(note replayNote, found reading) bool {
	if note.principal != "" && (found.principal != "" || note.credentials == "") {
		return note.principal == k.digest(found.principal)
	}
	if note.credentials == "" { // also if an earlier release has written the record
		return Principal(k.r.Context()) != "" || !k.mayBeRefused(found)
	}
	return note.credentials == k.digest(k.credentials()...)
}

// mayHaveRightsOutside reports whether a middleware before the entry point may allow this creation, but
// forbid the read of its object. The replay would have new storage credentials.
func (k *keyedRequest) mayHaveRightsOutside() bool {
	return k.state.iceberg.returnsObject() && !k.state.op.StateUnknown && k.state.entry.Server != nil && len(k.credentials()) > 0
}

// hasDroppedItsRights reports whether the first caller repeats a drop, and still has access to the catalog.
// Catalogs delete the grants of an object with the object, and then forbid its read.
func (k *keyedRequest) hasDroppedItsRights(o *store.Outcome, note replayNote, found reading) bool {
	return k.r.Method == http.MethodDelete && o.Status == http.StatusNoContent && found.status == http.StatusForbidden &&
		k.isFirstCaller(note, found) && k.read(namespacesPath).result == readFound
}

// couldRead reports whether a read proves that a caller with other credentials may see a response.
func (k *keyedRequest) couldRead(o *store.Outcome, note replayNote, found reading) bool {
	switch {
	case k.state.iceberg == "", k.state.iceberg.isPlanning() && o.Status == http.StatusOK:
		return false // a plan may depend on its caller's row filters
	case isSuccess(o.Status) && (len(o.Payload) > 0 || o.Kind == store.KindOmitted):
		return found.result == readFound && found.object.uuid() == note.uuid
	}
	// The response shows no object, so it is enough that the caller is authenticated.
	return found.result != readUnsupported || k.read(namespacesPath).result == readFound
}

// refuseOtherCaller responds to a retry with other credentials. They may be a renewed token of the
// first caller, who must not conclude that the request has failed.
func (k *keyedRequest) refuseOtherCaller(o *store.Outcome) error {
	if isSuccess(o.Status) && k.isHarmless() {
		return k.repeatHarmless()
	}
	k.observe(EventRefused)
	if len(k.credentials()) == 0 || k.lacksRequiredAuth() {
		return k.g.Refuse(k.r, k.state.op, Errorf(http.StatusUnauthorized, "", "A retry needs the credentials of the first request"))
	}
	return stateUnknownError("This request was executed before with other credentials; its response is not replayed", nil)
}
