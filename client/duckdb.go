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

// duckDBPatience ends retries before DuckDB's timeout of 30 seconds, after which it repeats a request.
const duckDBPatience = 15 * time.Second

// duckDBRepeats reports whether DuckDB would repeat a request after its first attempt, or has repeated it.
func (l *retryLoop) duckDBRepeats() bool {
	a := l.first
	if a.response == nil {
		return a.cutSuccess == nil
	}
	return l.hasCallersKey || a.wasResent || slices.Contains([]int{408, 429, 500, 503, 504}, a.response.StatusCode)
}

// respondToDuckDB replaces the error of a mutation with a response that lets DuckDB continue.
func (l *retryLoop) respondToDuckDB(err error, isProtected bool) (*http.Response, error) {
	switch {
	case l.cutSuccess != nil:
		return newResponse(l.request, http.StatusOK, l.cutSuccess), nil
	case isProtected || l.duckDBRepeats():
		return l.askForNewToken(err)
	}
	return nil, err
}

// askForNewToken replaces an error with a 401 if the token has expired. It is for engines that then
// renew their token and repeat the request. Java would delete the files of its commit.
func (l *retryLoop) askForNewToken(err error) (*http.Response, error) {
	if refusal, ok := errors.AsType[*StatusError](err); !ok || refusal.Status != http.StatusUnauthorized {
		return nil, err
	}
	return newResponse(l.request, http.StatusUnauthorized, []byte(`{"error":{"code":401,"type":"NotAuthorizedException",`+
		`"message":"The catalog no longer accepts the token. The request may have been applied."}}`)), nil
}

// repeatForDuckDB sends DuckDB's repetition of a commit to a server with keys. Only a success saves
// the files. So if the key brings none, the server gets the commit as on a direct connection.
func (c *commitLoop) repeatForDuckDB(hasSameKey bool) (*http.Response, error) {
	if hasSameKey {
		c.stopAt = c.options.Clock.Now()
		c.awaitsRunning = true
		if response := c.sendCommit(); response != nil {
			return response, nil
		}
	}
	if found := c.lookup.look(c.request.Context()); found.InEffect {
		return c.respond(found), nil
	}

	c.keyed = false
	c.stopAt = time.Time{}
	c.history = commitcheck.Attempts{MayHaveApplied: true}
	c.request.Header.Del(c.op.KeyHeader)
	if response := c.sendCommit(); response != nil {
		return response, nil
	}
	return c.lookUntilProven()
}

// sendForDuckDB sends a mutation that no snapshot identifies. If the outcome is unknown and a
// repetition is harmless, the error has the reason ErrUnresolved.
func (l *retryLoop) sendForDuckDB(r *reader, body []byte) (*http.Response, error) {
	ctx := l.request.Context()
	var subjects []subject
	mayRunAgain := commitcheck.MayRunAgain(l.op.ID, body)
	if !mayRunAgain {
		subjects = r.subjectsOf(body)
	}
	start := l.options.Clock.Now()
	for i := range subjects {
		subjects[i].before, subjects[i].beforeErr = r.load(ctx, subjects[i].path)
	}

	l.stopAt = l.options.Clock.Now().Add(duckDBPatience)
	l.awaitsRestart = l.keyed // if DuckDB reaches its timeout meanwhile, its repetition gets the same key
	response, err := l.send()
	if err == nil || !l.mayHaveApplied || !l.duckDBRepeats() {
		return response, err
	}
	if !mayRunAgain && subjects == nil { // no load can show that a repetition is harmless
		return response, err
	}
	return nil, l.checkRepetition(r, subjects, start, body, err)
}

// checkRepetition returns the error for a mutation that has failed with cause. It has the reason ErrUnresolved,
// which lets DuckDB repeat the mutation, unless a load shows that the repetition could destroy newer work.
func (l *retryLoop) checkRepetition(r *reader, subjects []subject, start time.Time, body []byte, cause error) error {
	for _, s := range subjects {
		now, err := r.loadPatiently(l.request.Context(), s.path)
		switch {
		case err != nil && !isDenied(err) && !s.before.exists(): // a table that never loads must still be dropped
		case err != nil:
			return l.newError(l.attempts, err, causeOf(cause))
		case s.mayBeAsBefore(now, start), now.isUnchanged(s.before, l.standard.ID, body):
		case s.isInEffect == nil || !s.isInEffect(now):
			return cause
		}
	}
	return l.unresolved(nil, cause)
}

// subject is an object that a mutation changes.
type subject struct {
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

// mayBeAsBefore replaces isUnchanged if the load before the mutation has failed, or was too old to have the
// object. The object must be still missing, or older than start. A namespace has no age.
func (s subject) mayBeAsBefore(now loadedObject, start time.Time) bool {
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

// subjectsOf returns the objects of a commit, a drop, a rename or a change of properties. For other
// operations it returns nil, so the caller is not invited to repeat them.
func (r *reader) subjectsOf(body []byte) (subjects []subject) {
	if commit := parseCommit(r.standard.Rule, body); commit != nil {
		for _, change := range commit.Changes {
			subjects = append(subjects, subject{path: r.pathOf(change), isInEffect: func(table loadedObject) bool {
				inEffect, err := change.Commit.IsInEffect(table.Metadata)
				return inEffect && err == nil
			}})
		}
		return subjects
	}
	switch op := r.standard; {
	case op.Effect == iceberg.Drop && op.Method == http.MethodDelete, op.Effect == iceberg.Rename:
		return []subject{{path: r.objectPath(body)}}
	case op.Effect == iceberg.SetProperties:
		return []subject{{path: r.objectPath(body), isInEffect: func(namespace loadedObject) bool {
			return namespace.Namespace != nil && commitcheck.Object{Properties: namespace.Properties}.HasProperties(body)
		}}}
	}
	return nil
}
