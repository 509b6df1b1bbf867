package matrix

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
)

// counter identifies one of a cell's counts.
type counter int

const (
	handlerRuns counter = iota // runs of the mutation's handler
	reads                      // reads that reached the catalog, from the client or the guard
	commits
	rollbacks // rollbacks that undid a mutation
	authorizations
	forbidden // denials by Config.Authorize
	reconciliations
	replays // calls to Config.Replay
	durabilityWaits
	unplannedTakeovers // takeovers despite Claim.NoTakeover
	observedReplays
	subrequests // sent by the guard
	counters
)

func (c counter) String() string {
	return [counters]string{
		"runs", "reads", "commits", "rollbacks", "authorizations", "forbidden", "reconciliations", "replays",
		"durability-waits", "unasked-takeovers", "observed-replays", "subrequests",
	}[c]
}

// trace is what the transcript records about a cell. It contains no keys or timestamps.
type trace struct {
	counts [counters]int
	// serverResponses is in request order, because two responses can be sent at the same instant.
	serverResponses []string
	clientResponses []string
	defects         []string
	warnings        []string // logged by the guard
	logins          int      // times that the mutation was authenticated
	// guardCounts counts the guard's store calls, events and logged rules, as well as token checks.
	// It is nil without -transcript.
	guardCounts map[string]int
}

func (w *world) count(c counter) { w.locked(func() { w.counts[c]++ }) }

func (w *world) traceGuard(kind, name string) {
	if *transcriptFile == "" {
		return
	}
	w.locked(func() {
		counts := map[string]int{} // copy on write: the guard may still be running after the cell ends
		maps.Copy(counts, w.guardCounts)
		counts[kind+":"+name]++
		w.guardCounts = counts
	})
}

// traceRequest records a request to the server, and returns its number for traceResponse.
func (w *world) traceRequest(r *http.Request) (number int) {
	w.locked(func() { number, w.serverResponses = len(w.serverResponses), append(w.serverResponses, r.Method) })
	return number
}

func (w *world) traceResponse(number int, r *httptest.ResponseRecorder) {
	var e icebergError
	if r.Code == 500 || r.Code >= 400 && *transcriptFile != "" {
		body, _ := readBody(r.Header(), bytes.NewReader(r.Body.Bytes()))
		e = parseError(body)
	}
	if r.Code == 500 {
		w.check500(e)
	}
	text := " " + describe(r.Code, e, r.Header().Get("Retry-After"))
	if r.Header().Get("Idempotency-Replayed") != "" {
		text += " replayed"
	}
	w.locked(func() { w.serverResponses[number] += text })
}

func (w *world) traceClient(got response) {
	if *transcriptFile == "" {
		return
	}
	var e icebergError
	if got.status >= 400 {
		e = parseError(got.body)
	}
	w.locked(func() { w.clientResponses = append(w.clientResponses, describe(got.status, e, got.retryAfter)) })
}

type icebergError struct{ Type, Message string }

// parseError returns the zero value if body is not an Iceberg error.
func parseError(body []byte) icebergError {
	var response struct{ Error icebergError }
	json.Unmarshal(body, &response)
	return response.Error
}

func describe(status int, e icebergError, retryAfter string) string {
	text := strconv.Itoa(status)
	if e.Type != "" {
		text += " " + e.Type
	}
	if retryAfter != "" {
		text += " retry-after=" + retryAfter
	}
	return text
}

// transcriptLine formats the cell's transcript line. A request that got no response has no status
// on the server side, and status 0 on the client side.
func (c cell) transcriptLine() string {
	r := c.ours
	var line strings.Builder
	fmt.Fprintf(&line, "%v | server: %s | client: %s |", c, strings.Join(r.serverResponses, ", "), strings.Join(r.clientResponses, ", "))
	for kind, n := range r.counts {
		if n > 0 || counter(kind) <= reads {
			fmt.Fprintf(&line, " %v=%d", counter(kind), n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.guardCounts)) {
		fmt.Fprintf(&line, " %s=%d", name, r.guardCounts[name])
	}
	fmt.Fprintf(&line, " | success=%t harm=%v control=%v\n", r.isSuccess, r.harm, c.control.harm)
	return line.String()
}

func writeTranscript(path string, lines []string) error {
	slices.Sort(lines)
	return os.WriteFile(path, []byte(strings.Join(lines, "")), 0o600)
}
