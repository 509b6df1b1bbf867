package runtime

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// The guard knows where Iceberg's operations have secrets, and their replays get new ones from the
// catalog. It can't know that of another API, so such a record is opaque: it holds the whole response,
// encrypted, and a keyed hash of the request. Names decide only whether a retry must prove that it
// comes from the first caller. An addition to Iceberg's spec is sealed only if it needs that proof.

// isOpaque reports whether all of op's records are sealed. Only other specs describe their keys.
func (op *Operation) isOpaque() bool { return op.CheckKey != nil || len(op.Passwords) > 0 }

// checkSealKey returns an error if op's records would outlive the key that opens them. g may be nil.
func (g *Guard) checkSealKey(op *Operation) error {
	if g == nil || !g.lacksSealKey || !op.needsPrincipal() {
		return nil
	}
	return fmt.Errorf("runtime: operation %q needs Config.SealKey, which encrypts its records; make one with "+
		"\"openssl rand -hex 32\", give every node the same one, and keep it out of the database", op.ID)
}

func (k *keyedRequest) secret() binding.Secret {
	return binding.Secret{SealKey: k.g.cfg.SealKey, Key: k.key.Claim.Key}
}

// keyedCredentials stands for the caller's credentials in the readable part of a record.
func (k *keyedRequest) keyedCredentials() []string {
	if len(k.caller.Credentials()) == 0 {
		return nil
	}
	return []string{k.secret().Sum("credentials", k.caller.Credentials()...).String()}
}

// needsSeal reports whether a response has a secret that it would be incomplete without, and notes
// whether a retry needs proof. If a replay can load the secrets instead, it lists their fields in note.
func (k *keyedRequest) needsSeal(a *attempt, header http.Header, body []byte, note *outcome.Note) bool {
	responses := k.state.responses
	hasSecret := func(body []byte) bool { return len(body) > 0 && outcome.HasSecret(body, responses.SecretsIn(body)) }
	switch {
	case !a.succeeded && !responses.HasErrorSecret(secretname.WithoutSignatures(body)):
		return false // an error is clear without its headers and signatures
	case a.succeeded && k.hasNeededHeader(a, header):
		note.NeedsProof = true
		return true
	case a.succeeded && !hasSecret(body):
		return false
	case a.succeeded && !k.state.op.isOpaque():
		note.Missing = strings.Join(k.recovery().ReloadableFields(body), ",")
	}
	note.NeedsProof = note.Missing == "" && hasSecret(k.withoutEchoes(body))
	return note.Missing == ""
}

// jsonString matches a string, and the colon that follows a name.
var jsonString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"(?:\s*:)?`)

// withoutEchoes empties the values that a body repeats from the request, such as a device's token.
// They tell a retry nothing, because it has to send them too.
func (k *keyedRequest) withoutEchoes(body []byte) []byte {
	isSent := map[string]bool{}
	isBound := func(name string) bool { return !slices.Contains(k.state.op.Credentials, RequestField{"query", name}) }
	for _, value := range k.sentValues(isBound) {
		isSent[value] = true
	}
	return jsonString.ReplaceAllFunc(body, func(quoted []byte) []byte {
		var value string
		if json.Unmarshal(quoted, &value) == nil && isSent[value] {
			return []byte(`""`)
		}
		return quoted
	})
}

// hasNeededHeader reports whether a success would be incomplete without a secret header.
func (k *keyedRequest) hasNeededHeader(a *attempt, header http.Header) bool {
	responses := k.state.responses
	for name, values := range header {
		// A signed-in caller's undeclared token is probably from middleware that renews it; see isNeededCookie.
		if responses.IsSecretHeader(name, values) || (responses.IsTokenHeader(name, values) && !isSignedIn(k.principalOf(a))) {
			return true
		}
	}
	return slices.ContainsFunc(header["Set-Cookie"], func(line string) bool { return k.isNeededCookie(a, line) })
}

// isNeededCookie reports whether a cookie is new, and either the spec declares it or it signs the caller
// in. Any other is probably from session or CSRF middleware, which will send it again if it matters.
func (k *keyedRequest) isNeededCookie(a *attempt, line string) bool {
	cookie, err := http.ParseSetCookie(line)
	if err != nil {
		return !isSignedIn(k.principalOf(a))
	}
	if sent, err := k.r.Cookie(cookie.Name); cookie.Value == "" || (err == nil && sent.Value == cookie.Value) {
		return false
	}
	return slices.Contains(k.state.op.SecretHeaders, "Set-Cookie") || (!isSignedIn(k.principalOf(a)) && outcome.IsSessionCookie(cookie))
}

func (k *keyedRequest) principalOf(a *attempt) string {
	return cmp.Or(a.principal.Name(), Principal(k.r.Context()))
}

// seal returns o and its note, encrypted.
func (k *keyedRequest) seal(o *store.Outcome, a *attempt, note outcome.Note) *store.Outcome {
	k.warnAboutSealKey()
	public := k.state.responses.PublicHeader(o.Header)
	if o.Kind == store.KindSummary { // Config.Replay decides who gets new secrets
		o.Header = public
	}
	if (note.NeedsProof || len(public) < len(o.Header)) && k.hasProofOfOwner(k.principalOf(a)) {
		note.Tokens = k.digest(k.caller.Tokens()...)
	}
	note.AddTo(o)
	return outcome.Seal(o, k.secret())
}

// warnAboutSealKey logs once that an addition to Iceberg's spec uses the default key. Unlike another
// API, it isn't refused at startup, because most additions never seal a response.
func (k *keyedRequest) warnAboutSealKey() {
	if k.g.lacksSealKey && !k.g.hasSealedWithoutKey.Swap(true) {
		k.log().Warn("a response was encrypted with a random key, so its retry gets 500 after a restart or on another node; " +
			"set Config.SealKey to the same secret on every node (logged once)")
	}
}

// checkProof returns the part of an opened outcome that the retry may see, or an error if that would
// lack a secret.
func (k *keyedRequest) checkProof(o *store.Outcome) (*store.Outcome, error) {
	note := outcome.NoteOf(o)
	switch {
	case o.Kind == store.KindSealed:
		return k.openFormat8(o, note)
	case !note.IsWhole, note.Tokens != "" && note.Tokens == k.digest(k.caller.Tokens()...) && k.isCallerInNote(note):
		return o, nil
	case note.NeedsProof && note.Tokens == "":
		return nil, errNoProof
	case note.NeedsProof:
		return nil, outcome.ErrOtherTokens
	}
	return &store.Outcome{Status: o.Status, Header: k.state.responses.PublicHeader(o.Header), Kind: o.Kind, Payload: o.Payload}, nil
}

// isCallerInNote reports whether a retry has the principal in note or, failing that, its credentials,
// which CheckReplay skips with Config.Authorize. A note has neither if the binding has the principal.
func (k *keyedRequest) isCallerInNote(note outcome.Note) bool {
	if principal := Principal(k.r.Context()); principal != "" && note.Principal == k.digest(principal) {
		return true
	}
	return note.Credentials == "" || note.Credentials == k.digest(k.caller.Credentials()...)
}

var errNoProof = errors.New("the request needs a principal and its token, a password, or a token and a random UUID as its key; " +
	"declare the token's header or cookie as a security scheme, and have any gateway forward it")

// unreadableRecordError returns the error for a retry that can't open its record, or compare its hash.
func (k *keyedRequest) unreadableRecordError(err error) error {
	switch {
	case errors.Is(err, binding.ErrOtherSecret):
		return k.notReplayableError("it contains secrets that this server cannot decrypt",
			fmt.Errorf("%w; set Config.SealKey to the same secret on every node and across restarts", err))
	case errors.Is(err, errNoProof):
		return k.notReplayableError("it contains secrets, and nothing in the request proves who sent it", err)
	case errors.Is(err, outcome.ErrOtherTokens):
		return k.notReplayableError("it contains secrets, and this retry lacks the credentials of the first request", err)
	}
	return k.notReplayableError("it was written by a newer release", err)
}

// openFormat8 is checkProof for a response that was sealed in format 8, under the caller's tokens.
func (k *keyedRequest) openFormat8(o *store.Outcome, note outcome.Note) (*store.Outcome, error) {
	var principal store.Hash
	if note.Principal == "" { // otherwise the binding depends on where the guard runs
		principal = k.binding.Principal
	}
	if len(o.Payload) == 0 {
		return nil, errNoProof
	} else if !k.isCallerInNote(note) {
		return nil, outcome.ErrOtherTokens
	}
	return outcome.OpenFormat8(o, k.secret(), k.state.op.ID, principal, k.caller.Tokens())
}
