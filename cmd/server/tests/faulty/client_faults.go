package faulty

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/google/uuid"
)

// clientFaults appear only with what real clients send: retries on new connections, large snapshot
// IDs, non-ASCII text, large bodies and keys from a wrong clock.
var clientFaults = []Fault{
	{
		Name: "keeps keys on each node, chosen by connection", Fails: []string{"replay"},
		Heading:    "share their keys",
		Operations: []string{"createTable/replay", "updateTable/replay", "dropTable/replay"}, Finding: "nodes probably don't share their keys",
		install: keysPerConnection,
	},
	{
		Name: "rounds the numbers in a replay", Fails: []string{"forms"},
		Heading:    "replay differs",
		Operations: []string{"updateTable/forms", "updateTable/replay"}, Finding: "snapshot-id",
		install: changeReplayedBody(func(body []byte) []byte {
			var value any
			if json.Unmarshal(body, &value) == nil {
				body, _ = json.Marshal(value) // it was JSON before
			}
			return body
		}),
	},
	{
		Name: "reads a stored response as ISO 8859-1", Fails: []string{"forms"},
		Heading:    "(for a non-ASCII property value)",
		Operations: []string{"createNamespace/forms", "createNamespace/replay"}, Finding: "non-ASCII",
		install: changeReplayedBody(func(body []byte) (garbled []byte) {
			for _, b := range body {
				garbled = append(garbled, string(rune(b))...)
			}
			return garbled
		}),
	},
	{
		Name: "stores only 64 KiB of a response", Fails: []string{"forms"},
		Heading:    "(for a body over 64 KiB)",
		Operations: []string{"createTable/forms"}, Finding: "65535 bytes of invalid JSON",
		install: changeReplayedBody(func(body []byte) []byte { return body[:min(len(body), 65535)] }),
	},
	{
		Name: "rejects the retry of a key that looks expired", Fails: []string{"clock-behind"},
		Heading:    "timestamp inside a key",
		Operations: []string{"server/clock-behind"}, Finding: "got 422",
		install: addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if g.hasRecord(r) && looksExpired(r.Header.Get("Idempotency-Key")) {
				keyReused("The key has expired").send(w)
				return
			}
			g.ServeHTTP(w, r)
		}),
	},
	{
		Name: "computes the expiry from the timestamp in the key", Fails: []string{"clock-behind"},
		Heading:    "timestamp inside a key",
		Operations: []string{"server/clock-behind"}, Finding: "was executed",
		install: changeGuard(func(g *guard) {
			g.isFinal = func(r *http.Request, a *response) bool {
				return isFinalStatus(a.status) && !looksExpired(r.Header.Get("Idempotency-Key"))
			}
		}),
	},
	{
		Name: "never marks a key as completed", Fails: []string{"replay", "undone", "key-case"},
		Heading:    "stays in progress",
		Operations: []string{"createNamespace/replay", "createNamespace/undone", "createNamespace/key-case", "createNamespace/dropped"},
		Finding:    "the first attempt completed", retryTimeout: shortRetryTimeout,
		install: changeGuard(func(g *guard) {
			g.onDuplicate = func(context.Context, *record) *response { return retryLater() }
		}),
	},
	{
		Name: "stores a 503 of a variant", Fails: []string{"forms"},
		Heading:    "(for a purge)",
		Operations: []string{"dropTable/forms"}, Finding: "stored a temporary error", retryTimeout: shortRetryTimeout,
		install: changeGuard(func(g *guard) {
			g.catalog = unavailableOnceFor(g.catalog, func(r *http.Request) bool {
				return r.Header.Get("Idempotency-Key") != "" && r.URL.Query().Get("purgeRequested") == "true"
			})
			g.isFinal = func(*http.Request, *response) bool { return true }
		}),
	},
}

// shortRetryTimeout is for servers on which no retry ever succeeds, so waiting longer is pointless.
const shortRetryTimeout = 200 * time.Millisecond

// looksExpired reports whether the timestamp in a key is older than the advertised lifetime.
func looksExpired(key string) bool {
	id, err := uuid.Parse(key)
	return err == nil && time.Since(time.Unix(id.Time().UnixTime())) > 30*time.Minute
}

// changeReplayedBody returns an install function that changes the body of each replay.
func changeReplayedBody(change func([]byte) []byte) func(*guard) http.Handler {
	return changeReplay(func(a *response) { a.setBody(change(bytes.Clone(a.body))) })
}

func (a *response) setBody(body []byte) {
	a.body = body
	a.header.Set("Content-Length", strconv.Itoa(len(body)))
}

// keysPerConnection simulates many nodes that share the catalog but not their keys, behind a load
// balancer that assigns each connection to a different node.
func keysPerConnection(g *guard) http.Handler {
	var nodes sync.Map
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node, _ := nodes.LoadOrStore(r.RemoteAddr, newGuard(g.catalog))
		node.(*guard).ServeHTTP(w, r)
	})
}
