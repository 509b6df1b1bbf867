package recovery

import (
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
	"github.com/onceberg/onceberg/runtime/internal/verdict"
	"github.com/onceberg/onceberg/store"
)

// This file keeps the secrets and the large metadata of a response out of its record, and completes the
// replay of such a record.

// maxStoredMetadata is the size in bytes from which a response with a table or view is loaded again
// for a replay. Smaller responses are stored, so that a replay also works after a rename or a drop.
const maxStoredMetadata = 32 << 10

// maxStoredCreation replaces maxStoredMetadata for a creation. It happens once for each table, so it cannot fill the
// store as commits can, and the schema of a wide table alone exceeds the lower limit.
const maxStoredCreation = 256 << 10

// storedMetadataLimit returns the size in bytes up to which the record keeps a response that a replay could load.
func storedMetadataLimit(rule *iceberg.Rule, maxBody int64) int64 {
	if rule.Effect == iceberg.Create {
		return min(maxStoredCreation, maxBody)
	}
	return maxStoredMetadata
}

// MetadataToStore returns the metadata of a table or view without its secrets. isWhole is false if a secret was removed. The
// result is nil if the metadata is too large for a record, and a replay can load it from location. rule may be nil.
func MetadataToStore(rule *iceberg.Rule, responses *outcome.Policy, location string, metadata []byte) (stored []byte, isWhole bool) {
	limit := int64(maxStoredMetadata)
	if rule != nil {
		limit = storedMetadataLimit(rule, httpmsg.MaxBody) // Config.MaxStoredBody does not limit a summary
	}
	if location != "" && int64(len(metadata)) > limit {
		return nil, false
	}

	response := httpmsg.Object{"metadata": metadata}.Text() // the pointers of secrets begin at the response
	isOutsideMetadata := func(s outcome.Secret) bool { return !slices.Contains([]string{"metadata", "*", "**", ""}, s.Path()[0]) }
	secrets := slices.DeleteFunc(responses.SecretsIn(response), isOutsideMetadata)
	if !outcome.HasSecret(response, secrets) {
		return metadata, true
	}
	safe, _ := outcome.RemoveSecrets(response, secrets) // nil if the metadata is no JSON
	return httpmsg.SplitObject(safe)["metadata"], false
}

// FindSecrets returns the parts of a successful response that must not be stored, and adds the facts
// about its object to note. If omit is true, a replay loads the whole body instead.
func (r *Recovery) FindSecrets(body []byte, note *outcome.Note) (secrets []outcome.Secret, omit bool) {
	if r.Rule == nil {
		return r.secretsWithoutRule(body), false
	}
	if !r.Rule.ReturnsDetails() && r.Rule.Effect != iceberg.Plan {
		return r.Operation.Responses.SecretsIn(body), false
	}
	response := httpmsg.SplitObject(body)
	note.UUID = r.uuidOf(response)
	note.HadSecrets = r.vendsCredentials() && r.hasCredentials(response)
	canLoad := r.canLoad(response)
	if canLoad && int64(len(body)) > storedMetadataLimit(r.Rule, r.Settings.MaxStoredBody) {
		return nil, true
	}
	secrets = r.Operation.Responses.SecretsIn(body)
	// Metadata or a scan plan without some of its values is wrong. So a replay loads it, or runs the handler again.
	if outcome.HasSecret(body, slices.DeleteFunc(slices.Clone(secrets), r.isOutsideData)) {
		if canLoad || r.IsHarmless() {
			return nil, true
		}
		note.HasReducedMetadata = r.Rule.ReturnsObject() // the record keeps the members that a load may lack
	}
	return secrets, false
}

// canLoad reports whether a replay can load a response from the catalog. A partial rule does not rely on its
// load, which the server may lack.
func (r *Recovery) canLoad(response httpmsg.Object) bool {
	if r.Rule.IsPartial() {
		return false
	}
	for name := range response {
		isLoaded := slices.Contains(loadedFields, name) || outcome.IsCredentialsName(name)
		if !isLoaded && !slices.Contains(r.Operation.Responses.Secrets, outcome.Secret{Pointer: "/" + name}) {
			return false
		}
	}

	hasIdentifiableObject := r.Rule.ReturnsObject() && isCommitted(response) && r.uuidOf(response) != ""
	return hasIdentifiableObject && r.Position.CanSend && !identity.IsSigned(r.HTTP)
}

// vendsCredentials reports whether clients take credentials from the operation's response. Some servers
// send credentials after a commit too, but no client reads them.
func (r *Recovery) vendsCredentials() bool {
	return len(r.Operation.Responses.Secrets) > 0 || r.Rule.Response == iceberg.Loaded || r.Rule.Effect == iceberg.Plan
}

// declaresSecretIn reports whether the spec declares a secret in a member of the operation's response.
func (r *Recovery) declaresSecretIn(field string) bool {
	return slices.ContainsFunc(r.Operation.Responses.Secrets, func(s outcome.Secret) bool { return strings.HasPrefix(s.Pointer+"/", "/"+field+"/") })
}

// hasCredentials reports whether a response has a secret beside the metadata and the properties of its object.
func (r *Recovery) hasCredentials(response httpmsg.Object) bool {
	rest := httpmsg.Object{}
	for name, text := range response {
		if name != "metadata" && string(text) != "[]" {
			rest[name] = text
		}
	}
	text := rest.Text()
	isProperty := func(s outcome.Secret) bool { return strings.Contains(s.Pointer, "/properties/") }
	return outcome.HasSecret(text, slices.DeleteFunc(r.Operation.Responses.SecretsIn(text), isProperty))
}

// isOutsideData reports whether a response still has its whole metadata or scan plan without a secret.
func (r *Recovery) isOutsideData(s outcome.Secret) bool {
	field := s.Path()[0]
	if r.Rule.Effect == iceberg.Plan {
		return outcome.IsCredentialsName(field) || field == "config"
	}
	return field != "metadata" && field != "metadata-location"
}

// needsSecrets reports whether the client cannot use the stored response, which has no secrets.
func (r *Recovery) needsSecrets(note outcome.Note) bool {
	isDelegated := r.HTTP.Header.Get(subrequest.DelegationHeader) != ""
	canSend := r.Position.CanSend
	if note.UUID == "" && !note.HadSecrets { // earlier releases did not record it
		mayHaveHadSecrets := r.Rule.ReturnsObject() && len(r.Operation.Responses.Secrets) > 0
		return isDelegated && canSend && mayHaveHadSecrets
	}

	if note.HasReducedMetadata && canSend {
		return true // the record lacks a part of the metadata, and a load can restore it
	}
	if !note.HadSecrets {
		return false
	}
	if isDelegated {
		return true // the client has asked for credentials, so it has none of its own
	}
	if !canSend {
		return false
	}
	// New secrets come from a load of the same object, or from a second run.
	return note.UUID != "" || r.IsHarmless()
}

// rebuild returns a stored success with the current state and new credentials of its object. found is the
// response to the subrequest for path. The result is nil if that is another object, or if the credentials are missing.
func (r *Recovery) rebuild(o *store.Outcome, note outcome.Note, path string, found subrequest.Response) *Success {
	body, _ := outcome.Body(o)
	response := httpmsg.SplitObject(body)
	if response == nil {
		response = httpmsg.Object{}
	} else if note.UUID == "" {
		note.UUID = r.uuidOf(response)
	}

	if found.Result != verdict.ReadFound || !r.Rule.ReturnsObject() {
		return nil
	}
	isSameObject := note.UUID != "" && r.uuidOf(found.Object) == note.UUID
	if !isSameObject {
		return nil
	}

	r.copyLoadedFields(response, found.Object)
	if note.HadSecrets && !r.hasCredentials(response) {
		maps.Copy(response, r.Subrequests.GetWithCredentials(path+"/credentials").Object)
		if !r.hasCredentials(response) {
			return nil
		}
	}
	return &Success{o.Status, response}
}
