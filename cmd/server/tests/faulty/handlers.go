package faulty

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
)

// executeAndReplay sends the stored response to a retry, but also executes the retry.
func executeAndReplay(g *guard) http.Handler {
	var seen sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key, ok := parseUUIDv7([]string{r.Header.Get("Idempotency-Key")})
		fingerprint := readRequest(r).fingerprint()
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		retry := r.Clone(r.Context())
		retry.Body = io.NopCloser(bytes.NewReader(body))
		a := serve(g, r)
		if _, loaded := seen.LoadOrStore(key+fingerprint, true); loaded && ok && isMutation(r) && isFinalStatus(a.status) {
			serve(g.catalog, retry)
		}
		a.send(w)
	})
}

// respondWhileRunning returns an install function for a server that sends a to any retry that
// arrives while the first attempt is running.
func respondWhileRunning(a *response) func(*guard) http.Handler {
	return changeGuard(func(g *guard) {
		g.delayTested()
		g.onDuplicate = func(_ context.Context, existing *record) *response {
			select {
			case <-existing.done:
				return existing.response
			default:
				return a
			}
		}
	})
}

func store401(g *guard) http.Handler {
	var rejected sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		if a, found := rejected.Load(key); found && isMutation(r) {
			a.(*response).send(w)
			return
		}
		a := serve(g, r)
		if a.status == http.StatusUnauthorized && key != "" {
			rejected.Store(key, a)
		}
		a.send(w)
	})
}

func replayToAnyone(g *guard) http.Handler {
	var responses sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		authenticated := principalOf(r) != ""
		if a, found := responses.Load(key); found && !authenticated {
			a.(*response).send(w)
			return
		}
		a := serve(g, r)
		if authenticated && isMutation(r) {
			responses.Store(key, a)
		}
		a.send(w)
	})
}

// ignoreNewKeys replaces a request's key with that of the first identical request.
func ignoreNewKeys(g *guard) http.Handler {
	var keys sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if values := r.Header.Values("Idempotency-Key"); len(values) == 1 && isMutation(r) {
			if key, ok := parseUUIDv7(values); ok {
				first, _ := keys.LoadOrStore(readRequest(r).fingerprint(), key)
				r.Header.Set("Idempotency-Key", first.(string))
			}
		}
		g.ServeHTTP(w, r)
	})
}

const lifetimeField = "idempotency-key-lifetime"

// changeConfig returns an install function that changes the response to GET /v1/config.
func changeConfig(f func(config map[string]any)) func(*guard) http.Handler {
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		a := serve(g, r)
		var config map[string]any
		if r.URL.Path == "/v1/config" && json.Unmarshal(a.body, &config) == nil {
			f(config)
			a.body, _ = json.Marshal(config) // it was JSON before
			a.header.Set("Content-Length", strconv.Itoa(len(a.body)))
		}
		a.send(w)
	})
}

// slowPause is long enough for a retry to arrive while the first attempt is running.
const slowPause = time.Second

// delayTested makes the catalog delay the request under test, and abandon it if the client
// disconnects.
func (g *guard) delayTested() {
	catalog := g.catalog
	g.catalog = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isUnderTest(r) && g.pause(r.Context()) != nil {
			errorResponse(http.StatusServiceUnavailable, "ServiceUnavailableException", "The client has disconnected").send(w)
			return
		}
		catalog.ServeHTTP(w, r)
	})
}

// unavailableOnce responds with 503 to the first attempt of the request under test. A correct
// server may do this.
func unavailableOnce(catalog http.Handler) http.Handler {
	return unavailableOnceFor(catalog, isUnderTest)
}

// unavailableOnceFor returns 503 the first time it sees each selected request.
func unavailableOnceFor(catalog http.Handler, selects func(*http.Request) bool) http.Handler {
	var seen sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if selects(r) {
			if _, loaded := seen.LoadOrStore(readRequest(r).fingerprint(), true); !loaded {
				retryLater().send(w)
				return
			}
		}
		catalog.ServeHTTP(w, r)
	})
}

// isUnderTest reports whether r is a createTable or updateTable request that a case tests, as
// opposed to a setup request.
func isUnderTest(r *http.Request) bool {
	if r.Header.Get("Idempotency-Key") == "" || r.Method != http.MethodPost {
		return false
	}
	return strings.HasSuffix(r.URL.Path, "/tables/changed") ||
		strings.HasSuffix(r.URL.Path, "/tables") && strings.Contains(readRequest(r).body, `"name":"new"`)
}

// rejectRepeatedAppend returns an install function for a server that returns 409 to the retry of an
// append if looksNew is true for its key's age.
func rejectRepeatedAppend(looksNew func(age time.Duration) bool) func(*guard) http.Handler {
	var seen sync.Map
	return addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		key, err := uuid.Parse(r.Header.Get("Idempotency-Key"))
		if q := readRequest(r); err == nil && q.principal != "" && strings.Contains(q.body, "add-snapshot") {
			if _, repeated := seen.LoadOrStore(key, true); repeated && looksNew(time.Since(time.Unix(key.Time().UnixTime()))) {
				errorResponse(http.StatusConflict, "CommitFailedException", "The branch has changed").send(w)
				return
			}
		}
		g.ServeHTTP(w, r)
	})
}
