package runtime

import (
	"log/slog"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// policyOf returns the operation's settings that determine what its records contain.
func policyOf(op *Operation) *outcome.Policy {
	policy := &outcome.Policy{
		Headers:      op.Headers,
		StoredFields: op.StoredFields,
		IsIceberg:    op.CheckKey == nil, // only other specs describe their keys
	}
	for _, secret := range op.Secrets {
		policy.Secrets = append(policy.Secrets, outcome.Secret(secret))
	}
	return policy
}

// outcomeOf returns the outcome to store for an attempt: the handler's summary, or else the
// response body with secrets removed. If the body is too large, or contains large metadata that a
// replay can load, the outcome is store.KindOmitted and has no body.
func (k *keyedRequest) outcomeOf(a *attempt) *store.Outcome {
	o := k.state.responses.New(a.status, a.header)
	note := k.newNote(a)
	if a.state.summarized && a.succeeded {
		o.Kind = store.KindSummary
		o.Payload = a.state.summary
	} else if body, ok := k.bodyToStore(a, &note); ok {
		outcome.SetBody(o, body)
	}
	note.AddTo(o)
	return o
}

// bodyToStore returns the response body with secrets removed, or false if the record must omit it.
func (k *keyedRequest) bodyToStore(a *attempt, note *outcome.Note) (body []byte, ok bool) {
	body, err := httpmsg.Decode(a.header, k.w.Header(), a.body.Bytes(), httpmsg.MaxBody)
	ok = err == nil
	// Generated handlers have already filtered their response.
	if ok && k.state.position.WrapsServer() && httpmsg.IsJSON(a.header) {
		body = k.state.op.filter(a.status, body)
	}
	if ok && a.succeeded {
		secrets, omit := k.recovery().FindSecrets(body, note)
		if omit {
			return nil, false
		}
		if len(body) > 0 && len(secrets) > 0 {
			body, ok = outcome.RemoveSecrets(body, secrets)
		}
	} else if ok { // an error message may quote a signed URL
		body = secretname.WithoutSignatures(body)
	}
	if !ok || int64(len(body)) > k.g.cfg.MaxStoredBody {
		k.observe(EventOmitted)
		k.log().Warn("response stored without its body, so it cannot be replayed", slog.Int("bytes", len(body)))
		return nil, false
	}
	return body, true
}

// newNote returns a note identifying the attempt's caller. It is empty if the request has a
// principal, which the binding already covers.
func (k *keyedRequest) newNote(a *attempt) (note outcome.Note) {
	if Principal(k.r.Context()) != "" {
		return note
	}
	note.WasAnonymous = k.caller.LacksRequiredAuth()
	if credentials := k.caller.Credentials(); len(credentials) > 0 {
		note.Credentials = k.digest(credentials...)
	}
	if name := a.principal.Name(); name != "" {
		note.Principal = k.digest(name)
	}
	return note
}
