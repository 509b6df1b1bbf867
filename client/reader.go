package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime"
)

// firstLoadTimeout fits three loads into DuckDB's 30-second timeout. It doubles after each timeout,
// up to Options.AttemptTimeout.
const firstLoadTimeout = 4 * time.Second

// reader loads the objects that a mutation targets, using the mutation's credentials. It is safe
// for concurrent use.
type reader struct {
	options   *Options
	op        *runtime.Operation
	standard  iceberg.Operation
	mutation  *http.Request
	separator iceberg.Separator // as advertised by the server
	timeouts  atomic.Int32
}

// splitPath splits the mutation's escaped path after its prefix.
func (r *reader) splitPath() (base string, segments []string) {
	segments = strings.Split(r.mutation.URL.EscapedPath(), "/")
	start := max(len(segments)-strings.Count(r.standard.Path, "/"), 1)
	return strings.Join(segments[:start], "/"), segments[start:]
}

// objectPath returns the path of the mutation's object before the mutation is applied.
func (r *reader) objectPath(body []byte) string {
	base, segments := r.splitPath()
	before, _ := r.standard.ObjectPaths(segments, func() []byte { return body }, r.separator)
	return base + before
}

// pathOf returns the path of the table that change applies to.
func (r *reader) pathOf(change commitcheck.Change) string {
	if !r.standard.IsTransaction() {
		return r.mutation.URL.EscapedPath()
	}
	base, _ := r.splitPath()
	return base + r.standard.PathOf(iceberg.Identifier{Namespace: change.Namespace, Name: change.Name}, r.separator)
}

// loadedObject is a table, a view or a namespace. The zero value is an object that does not exist.
type loadedObject struct {
	Location, Metadata []byte // JSON
	Namespace          []string
	Properties         map[string]string
}

// parseObject parses a load response without decoding or copying the metadata.
func parseObject(text []byte) (object loadedObject, err error) {
	d := jsonread.NewDecoder(text)
	for name := range d.Members() {
		switch {
		case jsonread.IsField(name, "metadata-location"):
			object.Location = d.Value()
		case jsonread.IsField(name, "metadata"):
			object.Metadata = d.Value()
		case jsonread.IsField(name, "namespace"):
			err = json.Unmarshal(d.Value(), &object.Namespace)
		case jsonread.IsField(name, "properties"):
			err = json.Unmarshal(d.Value(), &object.Properties)
		}
		if err != nil {
			return object, fmt.Errorf("field %q: %w", name, err)
		}
	}
	return object, d.Finish()
}

func (o loadedObject) commitResponse() []byte {
	return slices.Concat([]byte(`{"metadata-location":`), o.Location, []byte(`,"metadata":`), o.Metadata, []byte("}"))
}

func (r *reader) load(ctx context.Context, path string) (loadedObject, error) {
	timeout := timeoutError{min(firstLoadTimeout<<min(r.timeouts.Load(), 16), r.options.AttemptTimeout)}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout.after, timeout)
	defer cancel()
	object, err := r.get(ctx, path)
	if err == nil {
		return object, nil
	}
	if errors.Is(context.Cause(ctx), timeout) {
		r.timeouts.Add(1)
	}
	return loadedObject{}, fmt.Errorf("loading %s: %w", path, err)
}

// Limits for loadWithRetries: enough to outlast a short outage while leaving time for DuckDB's
// retry.
const (
	maxLoadAttempts = 6
	loadRetryBudget = 2 * time.Second
)

// loadWithRetries is like load, but retries a failure at least once unless access was denied.
func (r *reader) loadWithRetries(ctx context.Context, path string) (loadedObject, error) {
	clock := r.options.Clock
	end := clock.Now().Add(loadRetryBudget)
	for n := 1; ; n++ {
		object, err := r.load(ctx, path)
		pause := backoff(r.options, n)
		if err == nil || isDenied(err) {
			return object, err
		}

		if n == maxLoadAttempts {
			return object, err
		}
		if n > 1 && clock.Now().After(end) {
			return object, err
		}
		if stop := clock.Wait(ctx, min(pause, loadRetryBudget)); stop != nil {
			return object, err
		}
	}
}

func (r *reader) get(ctx context.Context, path string) (object loadedObject, err error) {
	request, err := newRead(ctx, r.mutation, r.op, origin(r.mutation)+path)
	if err != nil {
		return object, err
	}
	request.URL.RawQuery = r.mutation.URL.RawQuery // it may select the tenant
	request.Header.Set("Cache-Control", "no-cache")
	request.Header.Del("X-Iceberg-Access-Delegation") // vending storage credentials is slow
	response, err := r.options.roundTrip(request)
	if err != nil {
		return object, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, r.options.MaxBuffer))
	switch {
	case err != nil:
		return object, err
	case response.StatusCode != http.StatusOK:
		// An ingress may return its own 404 while the catalog restarts.
		if statusErr := newStatusError(response, text); statusErr.Status != http.StatusNotFound || statusErr.Unrecognized {
			return object, statusErr
		}
		return object, nil
	case int64(len(text)) == r.options.MaxBuffer:
		return object, fmt.Errorf("response too large (%d bytes or more)", len(text))
	}
	object, err = parseObject(text)
	switch {
	case err != nil || object.Namespace != nil:
		return object, err
	case object.Metadata == nil:
		return object, errors.New("the response has no metadata")
	// A staged table already has its commit's UUID, but doesn't exist yet.
	case len(object.Location) == 0 || string(object.Location) == "null":
		return loadedObject{}, nil
	}
	return object, nil
}

// isDenied reports whether err is a response that rejects the caller's credentials.
func isDenied(err error) bool {
	statusErr, ok := errors.AsType[*StatusError](err)
	return ok && isCallerSpecific(statusErr.Status)
}
