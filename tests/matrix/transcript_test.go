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

// counter is something that a cell counts.
type counter int

const (
	handlerRuns counter = iota // of the mutation
	reads                      // that have reached the catalog, from the client or from the guard
	commits
	rollbacks // that have undone a mutation
	authorizations
	forbidden // by Config.Authorize
	reconciliations
	replays // by Config.Replay
	durabilityWaits
	unaskedTakeovers // in spite of Claim.NoTakeover
	observedReplays
	subrequests // the reads of the guard
	counters
)

func (c counter) String() string {
	return [counters]string{
		"runs", "reads", "commits", "rollbacks", "authorizations", "forbidden", "reconciliations", "replays",
		"durability-waits", "unasked-takeovers", "observed-replays", "subrequests",
	}[c]
}

// trace is the part of a cell that the transcript shows. It has no keys and no times.
type trace struct {
	counts [counters]int
	// serverResponses is in the order of the requests, because two responses can leave at the same instant.
	serverResponses []string
	clientResponses []string
	defects         []string
	warnings        []string // of the guard
	logins          int      // of the mutation
	// guardCounts counts the store calls, the events and the logged rules of the guard, and the checks of tokens.
	// It is nil without -transcript.
	guardCounts map[string]int
}

func (w *world) count(c counter) { w.locked(func() { w.counts[c]++ }) }

func (w *world) traceGuard(kind, name string) {
	if *transcriptFile == "" {
		return
	}
	w.locked(func() {
		counts := map[string]int{} // a finished cell keeps its map, while the guard may still work in the background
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

// parseError returns the zero value if the body is not an error in Iceberg's form.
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

// transcriptLine returns the cell's line in the transcript. A request to the server without a status
// has got no response, and the client's status is then 0.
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
