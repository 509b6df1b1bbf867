package matrix

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
)

// writer performs a cell's operation the way its engine would.
type writer struct {
	*world
	deployment *deployment
	prefix     string // path prefix of the cell's catalog
}

// report is the operation's outcome from the client's point of view.
type report struct {
	isSuccess    bool
	last         response // the last response to the mutation
	deletedFiles bool
}

const commitRetries = 4

func (w writer) run() report {
	var base *object
	if w.op.hasSubject() {
		w.locked(func() { base = w.objects[subject].clone() })
	}
	if w.event.prepare != nil {
		w.locked(func() { w.event.prepare(w.world) })
	}
	if w.fault == noFault {
		w.runEvent()
	}
	for n := 0; ; n++ {
		got := w.call(w.op.route.method, w.prefix+w.op.path()+w.op.query, w.op.body(base))
		failure := report{last: got, deletedFiles: w.op.addsFile && w.engine.deletes(got)}
		switch {
		case w.accepts(got):
			return report{isSuccess: true, last: got}
		case got.is(500, 502, 503, 504) && w.op.rebases && w.engine.reconciles:
			_, hasSnapshot, _ := w.refresh(base)
			return report{isSuccess: hasSnapshot, last: got}
		case !got.is(409) || !w.op.rebases || !w.engine.rebases || n == commitRetries:
			return failure
		}
		sleep(100 * time.Millisecond << n)
		current, hasSnapshot, loaded := w.refresh(base)
		switch {
		case current == nil:
			return report{last: got, deletedFiles: w.engine.deletes(loaded)}
		case hasSnapshot && (w.engine.checksOwnSnapshotFirst || !w.op.validates):
			return report{isSuccess: true, last: got}
		case w.op.validates && current.main != base.main:
			return failure
		}
		base = current
	}
}

func (w writer) accepts(got response) bool {
	needsBody := !(w.engine.ignoresBody && w.op.route == routes["updateTable"]) && w.op.route.method == "POST" &&
		!strings.HasSuffix(w.op.route.path, "/rename") && w.op.route != routes["commitTransaction"]
	return got.is(200, 204) && (!needsBody || got.err == nil && len(got.body) > 0)
}

// refresh reloads the table. current is nil if the load fails or finds a different table under the
// same name.
func (w writer) refresh(base *object) (current *object, hasSnapshot bool, got response) {
	var body struct {
		Metadata struct {
			UUID      string `json:"table-uuid"`
			Main      int64  `json:"current-snapshot-id"`
			Sequence  int64  `json:"last-sequence-number"`
			Snapshots []snapshot
		}
	}
	got = w.call("GET", w.prefix+w.op.path(), "")
	if !got.is(200) || json.Unmarshal(got.body, &body) != nil || body.Metadata.UUID != base.uuid {
		return nil, false, got
	}
	m := body.Metadata
	hasSnapshot = slices.ContainsFunc(m.Snapshots, func(s snapshot) bool { return s.ID == clientSnapshot })
	return &object{uuid: m.UUID, main: m.Main, sequence: m.Sequence}, hasSnapshot, got
}

func (w writer) call(method, path, body string) response {
	got := w.sendWithRetries(method, path, body)
	if got.is(401) && w.engine.renewsToken {
		return w.sendWithRetries(method, path, body)
	}
	return got
}

func (w writer) sendWithRetries(method, path, body string) response {
	header, token := w.engine.header.Clone(), firstToken
	w.locked(func() {
		if w.isExpired && w.firstRequest != nil {
			token = renewedToken
		}
	})
	header.Set("Authorization", token)
	header.Set("Content-Type", "application/json")
	header.Set("X-Iceberg-Access-Delegation", "vended-credentials")
	if method != "GET" && w.engine.sendsKeys && (w.deployment.hasKeys || w.deployment.forcesKeys) {
		header.Set("Idempotency-Key", newKey())
	}
	for n := 1; ; n++ {
		r := must(http.NewRequest(method, w.deployment.url+path, strings.NewReader(body)))
		r.Header = header.Clone()
		got := w.send(r)
		w.traceClient(got)
		w.logf("client: %s gets %d, error %v", method, got.status, got.err)
		pause, again := w.engine.retry(r, got, n)
		if !again {
			return got
		}
		sleep(pause)
	}
}

func (w writer) send(r *http.Request) response {
	// The odd durations keep the client's timers from coinciding with the server's.
	sleep(1300 * time.Microsecond)
	ctx, cancel := context.WithTimeout(context.Background(), w.engine.timeout-700*time.Microsecond)
	defer cancel()
	got, err := w.deployment.transport.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return response{err: &url.Error{Op: r.Method, Err: err}, isTimeout: ctx.Err() != nil}
	}
	defer got.Body.Close()
	body, err := readBody(got.Header, got.Body)
	return response{status: got.StatusCode, retryAfter: got.Header.Get("Retry-After"), body: body, err: err}
}

// newKey returns a UUIDv7 for the current fake time. uuid.NewV7 is monotonic, so it wouldn't follow
// a fake clock that starts over.
func newKey() string {
	id := uuid.New()
	binary.BigEndian.PutUint64(id[:], uint64(now())<<16|0x7000)
	return id.String()
}
