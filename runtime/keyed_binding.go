package runtime

import (
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/internal/wire/secretname"
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// sentKeys returns the values of the key header. A key that is only repeated counts once. fetch and
// gateways join repeats with commas, which would make a new key or an invalid one.
func (op *Operation) sentKeys(header http.Header) []string {
	values := header.Values(op.KeyHeader)
	joined := strings.Join(values, ", ")
	if !strings.Contains(joined, ",") {
		return values
	}
	key := withoutRepeats(joined, ", ")
	// Gateways may omit the space, but so does a short list such as 7,7.
	compact := listSeparator.ReplaceAllString(key, ",")
	if first := withoutRepeats(compact, ","); first != compact && len(first) >= secretname.MinTokenLength {
		key = first
	}
	if key == joined || op.keyError(strings.Trim(key, `"`), key) != nil { // the spec's keys may be lists
		return values
	}
	return []string{key}
}

var listSeparator = regexp.MustCompile(`\s*,\s*`)

// withoutRepeats returns the shortest text that yields list when it is repeated with separator.
func withoutRepeats(list, separator string) string {
	list += separator
	period := strings.Index((list + list)[1:], list) + 1
	return list[:period-len(separator)]
}

// recordKey returns the key under which the request's record is stored. Any error is a 400.
func recordKey(r *http.Request, op *Operation, values []string, anyVersion bool) (string, error) {
	if op.CheckKey == nil || len(values) != 1 {
		return parseKey(op.KeyHeader, values, anyVersion)
	}
	key := values[0]
	if quotedKey.MatchString(key) {
		key = keyEscapes.Replace(key[1 : len(key)-1])
	}
	if key == "" {
		return "", Errorf(http.StatusBadRequest, "", "%s must not be empty", op.KeyHeader)
	}
	if err := op.keyError(key, values[0]); err != nil {
		return "", Errorf(http.StatusBadRequest, "", "%s is invalid: %v", op.KeyHeader, err)
	}
	if id, err := parseKey(op.KeyHeader, []string{key}, true); err == nil {
		return id, nil
	}
	return binding.DeriveKey(Principal(r.Context()), key), nil
}

// keyError checks a key against the spec, whose pattern may include the quotes that it was sent with.
func (op *Operation) keyError(key, sent string) error {
	if op.CheckKey == nil {
		return nil
	}
	err := op.CheckKey(key)
	if err != nil && sent != key && op.CheckKey(sent) == nil {
		return nil
	}
	return err
}

// quotedKey matches an RFC 8941 string, the key format of the IETF draft.
var (
	quotedKey  = regexp.MustCompile(`^"([^"\\]|\\["\\])*"$`)
	keyEscapes = strings.NewReplacer(`\"`, `"`, `\\`, `\`)
)

// parseKey returns the idempotency key in lowercase. The header must have exactly one value, a UUID
// in 8-4-4-4-12 form, which must be a UUIDv7 unless anyVersion is true.
func parseKey(header string, values []string, anyVersion bool) (string, error) {
	if len(values) != 1 {
		return "", Errorf(http.StatusBadRequest, "", "%s must be sent exactly once", header)
	}
	id, err := uuid.Parse(values[0])
	switch {
	case err != nil || len(values[0]) != 36:
		return "", Errorf(http.StatusBadRequest, "", "%s must be a 36-character UUID", header)
	case id.Variant() != uuid.RFC4122:
		return "", Errorf(http.StatusBadRequest, "", "%s must be an RFC 9562 UUID", header)
	case id.Version() != 7 && !anyVersion:
		return "", Errorf(http.StatusBadRequest, "", "%s must be a version 7 UUID, not version %d", header, id.Version())
	}
	return strings.ToLower(values[0]), nil
}

// newBinding reads the body and returns the hashes that identify the request, its principal and its
// tenant.
func (k *keyedRequest) newBinding(key string) (_ store.Binding, err error) {
	if _, err := k.state.readBody(k.r); err != nil {
		return store.Binding{}, err
	}
	for _, v := range k.state.pathValues {
		if _, _, err := k.state.pathValue(v.Name); err != nil {
			return store.Binding{}, err
		}
	}
	request := k.boundRequest(key)
	var bound store.Binding
	tenant := binding.Tenant
	switch op := k.state.op; {
	case op.isAlwaysSealed():
		bound, err = request.Conceal(request.Secret.Scheme())
		tenant = request.Secret.Tenant
	case op.hasSecretPath():
		bound, err = request.Conceal(binding.SaltedScheme)
	default:
		bound = request.Binding()
	}
	tenantHeaders := k.g.cfg.TenantHeaders
	if k.state.op.declaresHost() {
		tenantHeaders = append(slices.Clip(tenantHeaders), "Host")
	}
	bound.Operation += tenant(k.entryRequest(), tenantHeaders)
	return bound, err
}

// hasSecretPath reports whether a path parameter is a password or token.
func (op *Operation) hasSecretPath() bool {
	isInPath := func(name string) bool { return strings.Contains(op.Path, "{"+name+"}") }
	return slices.ContainsFunc(op.Passwords, isInPath) || slices.ContainsFunc(op.RequestTokens, isInPath)
}

// routeToLog returns r's method and path, or the path template if the path has a secret.
func (op *Operation) routeToLog(r *http.Request) string {
	if op.hasSecretPath() {
		return r.Method + " " + op.Path
	}
	return logText(r.Method + " " + r.URL.EscapedPath())
}

func (op *Operation) declaresHost() bool {
	return slices.Contains(op.Selectors, RequestField{"header", "Host"})
}

func (k *keyedRequest) boundRequest(key string) binding.Request {
	return binding.Request{
		HTTP:        k.r,
		OperationID: k.state.op.ID,
		PathValues:  k.state.pathValues,
		Body:        k.state.body,
		Principal:   Principal(k.r.Context()),
		Selectors:   fieldsOf(k.state.op.Selectors),
		Credentials: fieldsOf(k.state.op.Credentials),
		Secret:      binding.Secret{SealKey: k.g.cfg.SealKey, Key: key},
	}
}

// isSameRequest reports whether record is bound to this request. It returns an error if the record
// uses an unknown hash version or another Config.SealKey.
func (k *keyedRequest) isSameRequest(record *store.Record) (bool, error) {
	own := k.binding
	stored := record.Binding
	if stored.Principal != own.Principal && !k.isPrincipalInNote(record) {
		return false, nil
	}

	request := k.boundRequest(k.key.Claim.Key)
	return request.Matches(own, stored)
}

// isPrincipalInNote reports whether record was written for this principal by a guard that ran ahead
// of authentication. Such a guard stores the principal in the outcome's note rather than in the
// binding.
func (k *keyedRequest) isPrincipalInNote(record *store.Record) bool {
	name := Principal(k.r.Context())
	return name != "" && record.Final() && outcome.NoteOf(record.Outcome).Principal == k.digest(name)
}

func (k *keyedRequest) digest(values ...string) string {
	return binding.Digest(k.key.Claim.Key, values...)
}

func (k *keyedRequest) secret() binding.Secret {
	return binding.Secret{SealKey: k.g.cfg.SealKey, Key: k.key.Claim.Key}
}

// keyedCredentials stands for the caller's credentials in the readable part of a record.
func (k *keyedRequest) keyedCredentials(credentials []string) []string {
	if len(credentials) == 0 {
		return nil
	}
	return []string{k.secret().Sum("credentials", credentials...).String()}
}

// comparedCredentials returns the credentials that a retry without a principal must repeat. They
// include trackers' cookies unless the key is random, because guests may share any other key.
func (k *keyedRequest) comparedCredentials() []string {
	if k.state.op.isNonIceberg() && k.proofRequest("").HasRandomKey() {
		return identity.WithoutTrackers(k.caller.Credentials())
	}
	return k.caller.Credentials()
}
