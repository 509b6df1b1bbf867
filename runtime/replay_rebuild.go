package runtime

import (
	"net/http"
	"slices"

	"github.com/onceberg/onceberg/store"
)

// This file completes the replays whose record lacks the secrets or the large metadata of a response.

// maxStoredMetadata is the size in bytes from which a response with a table or view is loaded again
// for a replay. Smaller responses are stored, so that a replay also works after a rename or a drop.
const maxStoredMetadata = 32 << 10

// loadedMembers are the members of a response that loadTable and loadView return too.
var loadedMembers = []string{"metadata", "metadata-location", "config", "storage-credentials", "remote-signing-config", "read-restrictions"}

// isLoadedForReplay reports whether the record omits a response, because its metadata is large or has a secret.
func (k *keyedRequest) isLoadedForReplay(response jsonObject, size int) bool {
	if k.canRebuild(response) {
		return size > maxStoredMetadata || hasSecretProperty(splitObject(response["metadata"]))
	}
	return k.isStagedCreate() && hasSecretProperty(splitObject(response["metadata"]))
}

// canRebuild reports whether a replay can load a response from the catalog.
func (k *keyedRequest) canRebuild(response jsonObject) bool {
	for name := range response {
		if !slices.Contains(loadedMembers, name) {
			return false
		}
	}
	return k.state.iceberg.returnsObject() && response.isCommitted() && response.uuid() != "" && k.canRead() && !isSigned(k.r)
}

// needsSecrets reports whether the client cannot use the stored response, which has no secrets.
func (k *keyedRequest) needsSecrets(note replayNote) bool {
	isDelegated := k.r.Header.Get(delegationHeader) != ""
	if note.uuid == "" && !note.hadSecrets { // earlier releases did not record it
		return isDelegated && k.canRead() && k.state.iceberg.returnsObject() && len(k.state.op.Secrets) > 0
	}
	return note.hadSecrets && (isDelegated || k.canRead() && (note.uuid != "" || k.isHarmless()))
}

// replayFromCatalog replays a success with the current state of its object. The spec allows a newer
// state. found is the caller's read of path.
func (k *keyedRequest) replayFromCatalog(o *store.Outcome, note replayNote, path string, found reading) error {
	body, _ := storedBody(o)
	response := splitObject(body)
	if response == nil {
		response = jsonObject{}
	} else if note.uuid == "" {
		note.uuid = response.uuid()
	}
	isSameObject := found.result == readFound && k.state.iceberg.returnsObject() && note.uuid != "" && found.object.uuid() == note.uuid
	if isSameObject {
		k.copyLoadedMembers(response, found.object)
		if note.hadSecrets && !k.hasSecrets(response) {
			if credentials := k.readFor(forCredentials, path+"/credentials").object["storage-credentials"]; credentials != nil {
				response["storage-credentials"] = credentials
			}
		}
	}
	switch {
	case isSameObject && (!note.hadSecrets || k.hasSecrets(response)):
		header := o.Header.Clone()
		delete(header, "ETag") // it describes the first response
		return k.sendReplay(k.newSuccess(o.Status, response), header)
	case k.isHarmless():
		return k.repeatHarmless()
	case note.hadSecrets:
		return k.notReplayableError("the catalog returns no new credentials for the same object", nil)
	}
	return k.replayStored(o)
}

// copyLoadedMembers replaces the members of a response by those of a loaded table or view.
func (x *exchange) copyLoadedMembers(response, loaded jsonObject) {
	for _, name := range loadedMembers {
		if text := loaded[name]; text != nil && (x.state.iceberg != "updateTable" || name == "metadata" || name == "metadata-location") {
			response[name] = text
		}
	}
}

// newSuccess returns a response that the guard has built. body may be nil.
func (x *exchange) newSuccess(status int, body jsonObject) *attempt {
	a := &attempt{status: status, succeeded: true, header: x.w.Header().Clone()}
	if body != nil {
		a.header.Set("Content-Type", "application/json")
		a.body.Write(body.text())
	}
	return a
}

// loadedSuccess returns the response to a commit with a table or view that a read has returned.
func (x *exchange) loadedSuccess(loaded jsonObject) *attempt {
	response := jsonObject{}
	x.copyLoadedMembers(response, loaded)
	return x.newSuccess(http.StatusOK, response)
}

// hasSecrets reports whether a response has a secret beside its metadata.
func (x *exchange) hasSecrets(response jsonObject) bool {
	rest := jsonObject{}
	for name, text := range response {
		if name != "metadata" && string(text) != "[]" {
			rest[name] = text
		}
	}
	text := rest.text()
	safe, _ := removeSecrets(text, x.state.op.Secrets)
	return !slices.Equal(safe, text)
}

func (x *exchange) isStagedCreate() bool {
	return x.state.iceberg == "createTable" && x.outline().IsStaged
}

// isHarmless reports whether a request leaves the catalog's objects unchanged.
func (x *exchange) isHarmless() bool { return x.state.iceberg.isPlanning() || x.isStagedCreate() }

// repeatHarmless runs a harmless request whose response cannot be replayed. Only the handler can give
// credentials for a plan or a staged table, and check the caller's right to them.
func (k *keyedRequest) repeatHarmless() error {
	k.observe(EventExecuted)
	k.state.key = k.claim.Key
	return k.runWithoutKey()
}
