package client

import (
	"bytes"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
)

// DuckDB repeats every mutation without a key, unless it gets a 502. It also renews its token after
// a 401, and accepts a commit's 200 without its body. Behind a proxy it must succeed wherever these
// habits let it succeed on a direct connection, but it must not drop or overwrite newer work.

// duckDBRetryBudget ends retries before DuckDB's timeout of 30 seconds, after which it repeats a request.
const duckDBRetryBudget = 15 * time.Second

// duckDBRetries reports whether DuckDB would repeat a request after its first attempt, or has repeated it.
func (l *retryLoop) duckDBRetries() bool {
	a := l.first
	if a.response == nil {
		return a.truncatedSuccess == nil
	}
	return l.hasCallerKey || a.wasResent || slices.Contains([]int{408, 429, 500, 503, 504}, a.response.StatusCode)
}

// respondToDuckDB replaces the error of a mutation with a response that lets DuckDB continue.
func (l *retryLoop) respondToDuckDB(err error, isProtected bool) (*http.Response, error) {
	switch {
	case l.truncatedSuccess != nil:
		return newResponse(l.request, http.StatusOK, l.truncatedSuccess), nil
	case isProtected || l.duckDBRetries():
		return l.askForNewToken(err)
	}
	return nil, err
}

// askForNewToken replaces an error with a 401 if the token has expired. It is for engines that then
// renew their token and repeat the request. Java would delete the files of its commit.
func (l *retryLoop) askForNewToken(err error) (*http.Response, error) {
	if statusErr, ok := errors.AsType[*StatusError](err); !ok || statusErr.Status != http.StatusUnauthorized {
		return nil, err
	}
	return newResponse(l.request, http.StatusUnauthorized, []byte(`{"error":{"code":401,"type":"NotAuthorizedException",`+
		`"message":"The catalog no longer accepts the token. The request may have been applied."}}`)), nil
}

// resendForDuckDB sends DuckDB's repetition of a commit to a server with keys. Only a success saves
// the files. So if the key brings none, the server gets the commit as on a direct connection.
func (c *commitLoop) resendForDuckDB(hasSameKey bool) (*http.Response, error) {
	if hasSameKey {
		c.stopAt = c.options.Clock.Now()
		c.awaitsRunning = true
		if response := c.sendCommit(); response != nil {
			return response, nil
		}
	}
	if found := c.lookup.check(c.request.Context()); found.InEffect {
		return c.respond(found), nil
	}

	c.keyed = false
	c.stopAt = time.Time{}
	c.history = commitcheck.Attempts{MayHaveApplied: true}
	c.request.Header.Del(c.op.KeyHeader)
	if response := c.sendCommit(); response != nil {
		return response, nil
	}
	return c.pollUntilResolved()
}

// sendForDuckDB sends a mutation that no snapshot identifies. If the outcome is unknown and a
// repetition is harmless, the error has the reason ErrUnresolved.
func (l *retryLoop) sendForDuckDB(r *reader, body []byte) (*http.Response, error) {
	ctx := l.request.Context()
	var targets []target
	mayRunAgain := commitcheck.MayRunAgain(l.op.ID, body)
	if !mayRunAgain {
		targets = r.targetsOf(body)
	}
	start := l.options.Clock.Now()
	for i := range targets {
		targets[i].before, targets[i].beforeErr = r.load(ctx, targets[i].path)
	}

	l.stopAt = l.options.Clock.Now().Add(duckDBRetryBudget)
	l.awaitsRestart = l.keyed // if DuckDB reaches its timeout meanwhile, its repetition gets the same key
	response, err := l.send()
	if err == nil || !l.mayHaveApplied || !l.duckDBRetries() {
		return response, err
	}
	if !mayRunAgain && targets == nil { // no load can show that a repetition is harmless
		return response, err
	}
	return nil, l.checkRetry(r, targets, start, body, err)
}

// checkRetry returns the error for a mutation that has failed with cause. It has the reason ErrUnresolved,
// which lets DuckDB repeat the mutation, unless a load shows that the repetition could destroy newer work.
func (l *retryLoop) checkRetry(r *reader, targets []target, start time.Time, body []byte, cause error) error {
	for _, s := range targets {
		now, err := r.loadWithRetries(l.request.Context(), s.path)
		switch {
		case err != nil && !isDenied(err) && !s.before.exists(): // a table that never loads must still be dropped
		case err != nil:
			return l.newError(l.attempts, err, causeOf(cause))
		case s.mayBeUnchanged(now, start), now.isUnchanged(s.before, l.standard.ID, body):
		case s.isInEffect == nil || !s.isInEffect(now):
			return cause
		}
	}
	return l.unresolved(nil, cause)
}

// target is an object that a mutation changes.
type target struct {
	path       string
	before     loadedObject
	beforeErr  error
	isInEffect func(loadedObject) bool // optional
}

// isUnchanged also needs the same metadata file, because a client cannot look right after the attempt.
func (o loadedObject) isUnchanged(before loadedObject, operation string, body []byte) bool {
	footprint := o.footprint(operation, body)
	return footprint != "" && footprint == before.footprint(operation, body) && bytes.Equal(o.Location, before.Location)
}

// mayBeUnchanged replaces isUnchanged if the load before the mutation has failed, or was too old to have the
// object. The object must be still missing, or older than start. A namespace has no age.
func (s target) mayBeUnchanged(now loadedObject, start time.Time) bool {
	if !now.exists() {
		return !s.before.exists() && s.beforeErr == nil
	}
	if s.before.exists() {
		return false
	}
	return now.Namespace != nil || iceberg.ExistedBefore(now.Metadata, start)
}

func (o loadedObject) exists() bool { return o.Location != nil || o.Namespace != nil }

func (o loadedObject) footprint(operation string, body []byte) string {
	if !o.exists() {
		return ""
	}
	return commitcheck.Object{Location: o.Location, Metadata: o.Metadata, Properties: o.Properties}.Footprint(operation, body)
}

// targetsOf returns the objects of a commit, a drop, a rename or a change of properties. For other
// operations it returns nil, so the caller is not invited to repeat them.
func (r *reader) targetsOf(body []byte) (targets []target) {
	if commit := parseCommit(r.standard.Rule, body); commit != nil {
		for _, change := range commit.Changes {
			targets = append(targets, target{path: r.pathOf(change), isInEffect: func(table loadedObject) bool {
				inEffect, err := change.Commit.IsInEffect(table.Metadata)
				return inEffect && err == nil
			}})
		}
		return targets
	}
	switch op := r.standard; {
	case op.Effect == iceberg.Drop && op.Method == http.MethodDelete, op.Effect == iceberg.Rename:
		return []target{{path: r.objectPath(body)}}
	case op.Effect == iceberg.SetProperties:
		return []target{{path: r.objectPath(body), isInEffect: func(namespace loadedObject) bool {
			return namespace.Namespace != nil && commitcheck.Object{Properties: namespace.Properties}.HasProperties(body)
		}}}
	}
	return nil
}
