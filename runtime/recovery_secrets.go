package runtime

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/secretname"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// This file keeps the secrets and the large metadata of a response out of its record, and completes the
// replay of such a record.

// maxStoredMetadata is the size in bytes from which a response with a table or view is loaded again
// for a replay. Smaller responses are stored, so that a replay also works after a rename or a drop.
const maxStoredMetadata = 32 << 10

func (r *ruleRecovery) findSecrets(body []byte, note *replayNote) (secrets []Secret, omit bool) {
	secrets = r.state.op.Secrets
	if !r.rule.ReturnsDetails() {
		return secrets, false
	}
	response := splitObject(body)
	note.uuid, note.hadSecrets = r.uuidOf(response), len(secrets) > 0 && r.hasSecrets(response)
	if r.isLoadedForReplay(response, len(body)) {
		return nil, true
	}
	return slices.Concat(secrets, undeclaredSecrets(response)), false
}

// isLoadedForReplay reports whether the record omits a response, because its metadata is large or has a secret.
func (r *ruleRecovery) isLoadedForReplay(response jsonObject, size int) bool {
	if r.canLoad(response) {
		return size > maxStoredMetadata || hasSecretProperty(splitObject(response["metadata"]))
	}
	return r.rule.IsStaged(r.decodedBody) && hasSecretProperty(splitObject(response["metadata"]))
}

// canLoad reports whether a replay can load a response from the catalog.
func (r *ruleRecovery) canLoad(response jsonObject) bool {
	for name := range response {
		if !slices.Contains(loadedMembers, name) {
			return false
		}
	}
	return r.rule.ReturnsObject() && response.isCommitted() && r.uuidOf(response) != "" && r.state.position.canRead && !isSigned(r.r)
}

// hasSecrets reports whether a response has a secret beside its metadata.
func (r *ruleRecovery) hasSecrets(response jsonObject) bool {
	rest := jsonObject{}
	for name, text := range response {
		if name != "metadata" && string(text) != "[]" {
			rest[name] = text
		}
	}
	text := rest.text()
	safe, _ := removeSecrets(text, r.state.op.Secrets)
	return !slices.Equal(safe, text)
}

// needsSecrets reports whether the client cannot use the stored response, which has no secrets.
func (r *ruleRecovery) needsSecrets(note replayNote) bool {
	isDelegated, canRead := r.r.Header.Get(delegationHeader) != "", r.state.position.canRead
	if note.uuid == "" && !note.hadSecrets { // earlier releases did not record it
		return isDelegated && canRead && r.rule.ReturnsObject() && len(r.state.op.Secrets) > 0
	}
	return note.hadSecrets && (isDelegated || canRead && (note.uuid != "" || r.isHarmless()))
}

// rebuild returns a stored success with the current state and new credentials of its object. found is the
// caller's read of path. The result is nil if that is another object, or if the credentials are missing.
func (r *ruleRecovery) rebuild(o *store.Outcome, note replayNote, path string, found reading) *attempt {
	body, _ := storedBody(o)
	response := splitObject(body)
	if response == nil {
		response = jsonObject{}
	} else if note.uuid == "" {
		note.uuid = r.uuidOf(response)
	}
	if found.result != verdict.ReadFound || !r.rule.ReturnsObject() || note.uuid == "" || r.uuidOf(found.object) != note.uuid {
		return nil
	}
	r.copyLoadedMembers(response, found.object)
	if note.hadSecrets && !r.hasSecrets(response) {
		if credentials := r.readFor(forCredentials, path+"/credentials").object["storage-credentials"]; credentials != nil {
			response["storage-credentials"] = credentials
		}
		if !r.hasSecrets(response) {
			return nil
		}
	}
	return r.newSuccess(o.Status, response)
}

// undeclaredSecrets returns the secrets of an Iceberg response that its spec may not declare. Servers
// answer a commit with the body of loadTable, and users put credentials into properties.
func undeclaredSecrets(response jsonObject) (secrets []Secret) {
	for _, secret := range tableSecrets {
		if member, _, _ := strings.Cut(secret.Pointer[1:], "/"); response[member] != nil {
			secrets = append(secrets, secret)
		}
	}
	if hasSecretProperty(response) {
		secrets = append(secrets, Secret{"/properties", true})
	}
	if hasSecretProperty(splitObject(response["metadata"])) {
		secrets = append(secrets, Secret{"/metadata/properties", true})
	}
	return secrets
}

// hasSecretProperty reports whether a namespace or metadata has a property with the name of a secret.
func hasSecretProperty(object jsonObject) bool {
	for name := range splitObject(object["properties"]) {
		if secretname.Matches(name) {
			return true
		}
	}
	return false
}
