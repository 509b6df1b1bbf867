package runtime

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// The replay of an Iceberg operation gets new secrets from the catalog. Usually nothing can supply
// those of another operation, so its record holds the whole response, encrypted.

// needsSeal reports whether a response must be encrypted, and returns the secret headers that o lacks.
// If a replay can load the secrets instead, it lists their fields in note.
func (k *keyedRequest) needsSeal(o *store.Outcome, a *attempt, body []byte, note *outcome.Note) (withheld http.Header, ok bool) {
	if k.state.isIceberg {
		return nil, false
	}
	responses := k.state.responses
	withheld = responses.Withheld(o, a.header, k.preset)
	switch {
	case k.echoesPassword(o.Header, body):
		for name, values := range withheld {
			o.Header[name] = append(o.Header[name], values...)
		}
		withheld, o.Header = o.Header, http.Header{}
		return withheld, true
	case !a.succeeded: // an error is clear without its cookies and signatures
		return withheld, responses.HasErrorSecret(a.header, secretname.WithoutSignatures(body))
	case k.hasNewValue(withheld):
		return withheld, true
	case len(body) == 0 || !outcome.HasSecret(body, responses.SecretsIn(body)):
		return nil, false
	}
	note.Missing = strings.Join(k.recovery().ReloadableFields(body), ",")
	return withheld, note.Missing == ""
}

// minEchoLength is the length of the shortest password that is unlikely to occur by chance.
const minEchoLength = 6

// echoesPassword reports whether a response quotes a password from the request, as a validation error
// or the Location under a secret path may.
func (k *keyedRequest) echoesPassword(header http.Header, body []byte) bool {
	names := k.state.op.Passwords
	passwords := k.sentValues(names)
	for _, name := range names {
		value, _, _ := k.state.pathValue(name)
		passwords = append(passwords, value)
	}
	passwords = slices.DeleteFunc(passwords, func(password string) bool { return len(password) < minEchoLength })
	if len(passwords) == 0 {
		return false
	}
	text := header.Get("Location") + "\n" + string(body)
	text += html.UnescapeString(text)
	return slices.ContainsFunc(passwords, func(password string) bool {
		return slices.ContainsFunc(spellingsOf(password), func(spelling string) bool { return strings.Contains(text, spelling) })
	})
}

// spellingsOf returns a value as it appears in text, in JSON and in a URL.
func spellingsOf(value string) []string {
	escaped, _ := json.Marshal(value) // a string can't fail
	quoted := strconv.Quote(value)
	return []string{value, string(escaped[1 : len(escaped)-1]), quoted[1 : len(quoted)-1], url.PathEscape(value), url.QueryEscape(value)}
}

// hasNewValue reports whether withheld has anything but the request's own cookies, which CSRF and
// session middleware send back with every response.
func (k *keyedRequest) hasNewValue(withheld http.Header) bool {
	for name, values := range withheld {
		if name != "Set-Cookie" || slices.ContainsFunc(values, k.isNewCookie) {
			return true
		}
	}
	return false
}

func (k *keyedRequest) isNewCookie(line string) bool {
	cookie, err := http.ParseSetCookie(line)
	if err != nil {
		return true
	}
	sent, err := k.r.Cookie(cookie.Name)
	return err != nil || sent.Value != cookie.Value
}

// seal stores an encrypted response in o. If no retry could prove that it may see the response, the
// payload stays empty.
func (k *keyedRequest) seal(o *store.Outcome, a *attempt, note outcome.Note, withheld http.Header, body []byte) error {
	if !k.hasProofOfOwner(cmp.Or(a.principal.Name(), Principal(k.r.Context()))) {
		o.Kind = store.KindSealed
		return nil
	}
	if k.g.needsSealKey.Swap(false) {
		k.log().Warn("a response with secrets was encrypted with a random key, so its retry gets 500 after a restart or on another node; " +
			"set Config.SealKey to the same secret on every node (logged once)")
	}
	return k.sealFor(note).Close(o, note, withheld, body)
}

func (k *keyedRequest) sealFor(note outcome.Note) outcome.Seal {
	seal := outcome.Seal{Secret: k.g.cfg.SealKey, Key: k.key.Claim.Key, Operation: k.state.op.ID, Tokens: k.caller.Tokens()}
	if note.Principal == "" { // otherwise the binding depends on where the guard runs
		seal.Principal = k.binding.Principal
	}
	return seal
}

// replaySealed sends an encrypted response to a retry that has the first request's credentials.
func (k *keyedRequest) replaySealed(o *store.Outcome) error {
	if len(o.Payload) == 0 {
		return k.notReplayableError("it contains secrets, and nothing in the request proves who sent it", errors.New(
			"the request needs a principal and its token, a password, or a token and a random UUID as its key; "+
				"declare the token's header or cookie as a security scheme, and have any gateway forward it"))
	}
	note := outcome.NoteOf(o)
	withheld, body, err := k.sealFor(note).Open(o)
	// Config.Authorize turns off the usual comparison of callers.
	if name := Principal(k.r.Context()); err == nil && !k.isCallerInNote(name, note) {
		err = outcome.ErrOtherTokens
	}
	if errors.Is(err, outcome.ErrOtherSecret) {
		return k.notReplayableError("it contains secrets that this server cannot decrypt",
			fmt.Errorf("%w; set Config.SealKey to the same secret on every node and across restarts", err))
	} else if err != nil {
		return k.notReplayableError("it contains secrets, and this retry lacks the credentials of the first request", err)
	}

	a := &attempt{status: o.Status, header: k.w.Header().Clone()}
	outcome.RemoveDefaults(a.header, o)
	for name, values := range withheld {
		if name == "Set-Cookie" {
			values = append(a.header[name], values...)
		}
		a.header[name] = values
	}
	a.body.Write(body)
	return k.sendStored(a, o.Header)
}

// isCallerInNote reports whether a retry has the principal in note or, failing that, its credentials.
// A note is empty if the binding has the principal.
func (k *keyedRequest) isCallerInNote(principal string, note outcome.Note) bool {
	if principal != "" && note.Principal == k.digest(principal) {
		return true
	}
	return note.Credentials == "" || note.Credentials == k.digest(k.caller.Credentials()...)
}
