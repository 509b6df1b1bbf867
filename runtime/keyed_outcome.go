package runtime

import (
	"bytes"
	"cmp"
	"log/slog"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/runtime/internal/proof"
	"github.com/onceberg/onceberg/runtime/internal/redact"
	"github.com/onceberg/onceberg/store"
)

// This file turns a response into the outcome to store, which takes one of two forms:
//
//	readableOutcome   without its secrets, which a replay loads, and with its settings encrypted
//	sealedOutcome     whole and encrypted
//
// The guard knows where Iceberg's operations have secrets, so their outcomes are readable. It can't
// know that of a non-Iceberg API, so those are sealed, and names decide only whether a retry must
// prove that it comes from the first caller; see package proof. An addition to Iceberg's spec is
// sealed if it declares a password, or returns a new cookie or a secret that a replay can't load.

// isAlwaysSealed reports whether op's responses are sealed whatever they contain.
func (op *Operation) isAlwaysSealed() bool { return op.isNonIceberg() || len(op.Passwords) > 0 }

// policyOf returns the operation's settings that determine what its records contain.
func policyOf(op *Operation) *redact.Policy {
	policy := &redact.Policy{
		Headers:          op.Headers,
		SecretHeaders:    op.SecretHeaders,
		StoredFields:     op.StoredFields,
		UsesIcebergNames: !op.isNonIceberg(),
	}
	for _, secret := range op.Secrets {
		policy.Secrets = append(policy.Secrets, redact.Secret(secret))
	}
	for _, secret := range op.ErrorSecrets {
		policy.ErrorSecrets = append(policy.ErrorSecrets, redact.Secret(secret))
	}
	return policy
}

// storedResponse is what an attempt contributes to its record.
type storedResponse struct {
	// Response has no Header for Iceberg's operations. Its Body is the summary if isSummary is true.
	proof.Response
	isSummary bool
	hasBody   bool // false for a summary, and for a body that can't be decoded
	note      outcome.Note
	// checksum is set if Body lacks its metadata, which is in a file with this checksum.
	checksum string
}

// outcomeOf returns the outcome to store for an attempt. If the body is too large, or contains large
// metadata that a replay can load, the outcome has no body.
func (k *keyedRequest) outcomeOf(a *attempt) *store.Outcome {
	response := k.responseToStore(a)
	if response.note.Principal != "" {
		k.warnAboutLatePrincipal()
	}
	if k.needsSeal(a, &response) {
		return k.sealedOutcome(a, response)
	}
	return k.readableOutcome(a, response)
}

// responseToStore returns the handler's summary, or else the decompressed body that the client gets.
func (k *keyedRequest) responseToStore(a *attempt) storedResponse {
	response := storedResponse{Succeeded: a.succeeded, note: k.newNote(a)}
	response.note.Commit = k.commitDigest
	if !k.state.isAlwaysReadable {
		response.Header = outcome.WholeHeader(a.header, k.preset)
	}
	response.isSummary = a.state.summarized && a.succeeded
	if response.isSummary || a.header.Get("Content-Encoding") != "" { // a replay sends other bytes
		outcome.RemoveDigests(response.Header)
	}
	if response.isSummary {
		response.Body = a.state.summary
		response.note.WasEmpty = a.encode == nil && a.body.Len() == 0
		response.note.WasNull = string(bytes.TrimSpace(a.body.Bytes())) == "null"
		return response
	}

	parts, err := k.bodyParts(a)
	response.hasBody = err == nil
	if file := k.state.writtenFile(); file != nil && response.hasBody && a.succeeded && k.state.isAlwaysReadable {
		response.Body, response.checksum = k.recovery().WithoutFile(parts, file)
	}
	if response.checksum == "" {
		response.Body = httpmsg.Join(parts)
	}
	return response
}

// bodyParts returns the decompressed body that the client gets.
func (k *keyedRequest) bodyParts(a *attempt) ([][]byte, error) {
	if a.encode != nil { // DeferBodyParts has already encoded them
		return a.encode()
	}
	body, err := httpmsg.Decode(a.header, k.w.Header(), a.body.Bytes(), httpmsg.MaxBody)
	// Generated handlers have already filtered their response.
	if err == nil && k.state.position.WrapsServer() && httpmsg.IsJSON(a.header) {
		body = k.state.op.filter(a.status, body)
	}
	return [][]byte{body}, err
}

// needsSeal chooses between the two forms. If a replay can load an addition's secrets, it lists
// their fields in the response's note.
func (k *keyedRequest) needsSeal(a *attempt, response *storedResponse) bool {
	if k.state.op.isAlwaysSealed() {
		return true
	}
	if k.state.isAlwaysReadable || !response.hasBody {
		return false
	}
	request := k.proofRequest(a.principal.Name())
	setsCookie := response.Succeeded && slices.ContainsFunc(response.Header["Set-Cookie"], request.IsNewCookie)
	if setsCookie || request.HasSecretHeader(response.Response) || k.state.responses.HasTokenInURL(response.Header) {
		return true
	}
	if !request.HasSecretBody(response.Response) {
		return false
	}
	if response.Succeeded {
		response.note.Missing = strings.Join(k.recovery().ReloadableFields(response.Body), ",")
	}
	return response.note.Missing == ""
}

// readableOutcome returns an outcome with the declared headers and a body without secrets.
func (k *keyedRequest) readableOutcome(a *attempt, response storedResponse) *store.Outcome {
	o := outcome.New(a.status, k.state.responses.SafeHeader(a.header))
	if outcome.DeletesCookies(response.Header) {
		o.Header["Set-Cookie"] = response.Header["Set-Cookie"]
	}
	var omit bool
	switch {
	case !response.hasBody:
	case !response.Succeeded: // an error message may quote a signed URL
		response.Body = secretname.WithoutSignatures(response.Body)
	case k.state.isAlwaysReadable || k.state.rule() != nil:
		omit = k.redact(&response)
	}
	if !omit {
		k.setPayload(o, response)
	}
	response.note.AddTo(o)
	return o
}

// redact reduces a successful response to what may be stored readable. It returns true if the record
// has no body, so that a replay must read the metadata file or load the table.
func (k *keyedRequest) redact(response *storedResponse) (omit bool) {
	note := &response.note
	response.Body, response.hasBody, omit = k.recovery().Redact(response.Body, k.settingsKeys, note)
	if response.checksum != "" && response.hasBody {
		note.WithoutFile, note.Checksum = string(response.Body), response.checksum
	}
	return omit || response.checksum != ""
}

// settingsKeys returns the keys for outcome.HideSettings. They depend on the user or the credentials, so
// that anyone else gets the settings of their own load.
func (k *keyedRequest) settingsKeys() outcome.SettingsKeys {
	tokens := k.caller.Tokens()
	credentials := slices.Concat(identity.WithoutTrackers(k.caller.Credentials()), tokens)
	owner := credentials
	// The binding has the principal, and without loads, only the first caller gets any data.
	isOnlyCaller := k.proofRequest("").IsSignedIn() || k.g.cfg.SingleUser || !k.state.position.CanSend
	if isOnlyCaller {
		owner = nil
	}
	return outcome.SettingsKeys{
		Own:        k.secret().Sum("settings", owner...),
		Spare:      binding.Secret{Key: k.key.Claim.Key}.Sum("settings", credentials...),
		NeedsSpare: bytes.Equal(k.g.cfg.SealKey, processSealKey),
		IsShared:   !isOnlyCaller && len(credentials) == 0,
		Tokens:     tokens,
	}
}

// sealedOutcome returns the whole response, encrypted together with what a retry must repeat.
func (k *keyedRequest) sealedOutcome(a *attempt, response storedResponse) *store.Outcome {
	k.warnAboutSealKey()
	request := k.proofRequest(a.principal.Name())
	note := response.note
	note.IsWhole = true
	note.NeedsProof = response.hasBody && request.NeedsProof(response.Response)
	if response.hasBody && response.Succeeded && !note.NeedsProof && k.state.rule() != nil {
		note.UUID = k.recovery().UUIDIn(response.Body)
	}

	o := &store.Outcome{Status: a.status, Header: response.Header, Kind: store.KindOmitted}
	public := request.PublicHeader(o.Header)
	if response.isSummary { // Config.Replay decides who gets new secrets
		o.Header = public
	}
	quotesSignature := !response.Succeeded && secretname.HasSignedURL(response.Body)
	hasSecrets := note.NeedsProof || len(public) < len(o.Header) || quotesSignature
	if hasSecrets && request.HasProof(k.proofCredentials()) {
		note.Tokens = k.digest(k.caller.Tokens()...)
	}
	k.setPayload(o, response)
	note.AddTo(o)
	return outcome.Seal(o, k.secret())
}

// setPayload adds the summary or the body to o, unless the body is unusable or too large.
func (k *keyedRequest) setPayload(o *store.Outcome, response storedResponse) {
	switch {
	case response.isSummary:
		o.Kind = store.KindSummary
		o.Payload = response.Body
	case response.hasBody && int64(len(response.Body)) <= k.g.cfg.MaxStoredBody:
		outcome.SetBody(o, response.Body)
	default:
		k.observe(EventOmitted)
		k.log().Warn("response stored without its body, so it cannot be replayed", slog.Int("bytes", len(response.Body)))
	}
}

// proofRequest describes the request to package proof. latePrincipal is the principal that was set
// behind the guard, if any.
func (k *keyedRequest) proofRequest(latePrincipal string) *proof.Request {
	op := k.state.op
	return &proof.Request{
		HTTP:      k.r,
		Body:      k.state.body,
		Key:       k.key.Claim.Key,
		Principal: cmp.Or(latePrincipal, Principal(k.r.Context())),
		Policy:    k.state.responses,
		Passwords: op.Passwords,
		Tokens:    op.RequestTokens,
		Schemes:   fieldsOf(op.Credentials),
	}
}

func (k *keyedRequest) proofCredentials() proof.Credentials {
	return proof.Credentials{HasAny: len(k.caller.Tokens()) > 0, HasDeclared: k.caller.HasToken()}
}

// newNote returns a note identifying the attempt's caller. It is empty if the binding already covers
// the request's principal.
func (k *keyedRequest) newNote(a *attempt) (note outcome.Note) {
	if bound := Principal(k.r.Context()); bound != "" {
		// Authentication behind the guard replaced a placeholder, such as "guest", that callers share.
		if name := a.principal.Name(); name != "" && name != bound && k.state.op.isNonIceberg() {
			note.Principal = k.digest(name)
		}
		return note
	}
	note.WasAnonymous = k.caller.LacksRequiredAuth()
	if credentials := k.comparedCredentials(); len(credentials) > 0 {
		note.Credentials = k.digest(credentials...)
	}
	if name := a.principal.Name(); name != "" {
		note.Principal = k.digest(name)
	}
	return note
}

// warnAboutLatePrincipal logs once that the server authenticates behind the guard. A replay never
// gets that far, so it is withheld unless a subrequest authenticates the caller instead.
func (k *keyedRequest) warnAboutLatePrincipal() {
	isUnchecked := k.state.op.isNonIceberg() || k.state.position.ReliesOnHooks
	if isUnchecked && !k.g.hasLatePrincipal.Swap(true) {
		k.g.cfg.Logger.Error("WithPrincipal was called after the guard, so retries get 500 instead of a replay; install Middleware and Protect as in "+
			"https://github.com/onceberg/onceberg/blob/main/docs/library/existing-server.md#authentication-on-a-group-or-route (logged once)",
			"operation", k.state.op.ID)
	}
}

// warnAboutSealKey logs once that an addition to Iceberg's spec uses the default key. Unlike a
// non-Iceberg API, it isn't refused at startup, because most additions never seal a response.
func (k *keyedRequest) warnAboutSealKey() {
	if k.g.lacksSealKey && !k.g.hasSealedWithoutKey.Swap(true) {
		k.log().Warn("a response was encrypted with a random key, so its retry gets 500 after a restart or on another node; " +
			"set Config.SealKey to the same secret on every node (logged once)")
	}
}
