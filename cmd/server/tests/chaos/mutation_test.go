package chaos

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/internal/workload"
	"github.com/onceberg/onceberg/runtime"
)

// action is the kind of a change.
type action string

const (
	creates action = "create"
	changes action = "change"
	renames action = "rename" // to the object's name
	drops   action = "drop"
)

// effect is an expected change.
type effect struct {
	Action action
	Object string
}

// effectOf returns the change made by a step that affects a single object.
func effectOf(s workload.Step) effect {
	switch {
	case s.Creates():
		return effect{creates, s.Object}
	case s.Drops():
		return effect{drops, s.Object}
	case s.To != "":
		return effect{renames, s.To}
	}
	return effect{changes, s.Object}
}

// outcome is the result of a mutation as the client sees it.
type outcome string

const (
	// acknowledged: the client got a success.
	acknowledged outcome = "acknowledged"
	// refused: the client got a final 4xx, or its transport reports that no attempt was
	// applied.
	refused outcome = "refused"
	// unknown: the server does not know the outcome either, or does not respond.
	unknown outcome = "unknown"
)

// mutation is a request and all its attempts, which share one key and one mark.
type mutation struct {
	Mark, Key, Operation string
	Effects              []effect
	Certain              bool
	Bases                map[string]int64 // the required snapshots by table

	Outcome   outcome
	Response  response   // what the client received
	Responses []response // what the nodes sent for all attempts, including lost responses

	request workload.Request
	inDoubt bool // according to the transport, an attempt may have been applied
}

func (m *mutation) String() string {
	return fmt.Sprintf("%s %s %v key %s", m.Mark, m.Operation, m.Effects, m.Key)
}

// response keeps only the checked parts of a response, because a long run produces many. Status is
// 0 if there was no response.
type response struct {
	Node     string
	Status   int
	Type     string // error type
	Digest   string // of the canonical JSON of the body
	Location string // metadata-location
	Text     string // the start of the body
	Replayed bool
}

func (a response) String() string {
	text := fmt.Sprintf("%d %s", a.Status, a.Text)
	if a.Type != "" {
		text = fmt.Sprintf("%d %s", a.Status, a.Type)
	}
	if a.Replayed {
		text += " (replayed)"
	}
	if a.Node != "" {
		text = a.Node + ": " + text
	}
	return text
}

func (a response) success() bool { return a.Status >= 200 && a.Status <= 299 }

// final reports whether a retry must get the same response.
func (a response) final() bool { return runtime.IsFinal(a.Status) && a.Type != runtime.TypeInProgress }

func (a response) equal(b response) bool { return a.Status == b.Status && a.Digest == b.Digest }

func newResponse(node string, status int, header http.Header, body []byte) response {
	a := response{Node: node, Status: status, Replayed: header.Get("Idempotency-Replayed") == "true"}
	a.Text = strings.TrimSpace(string(body[:min(len(body), 160)]))
	var fields struct {
		Location string                `json:"metadata-location"`
		Error    struct{ Type string } `json:"error"`
	}
	if json.Unmarshal(body, &fields) == nil { // other bodies have none of these fields
		a.Type, a.Location = fields.Error.Type, fields.Location
	}
	sum := sha256.Sum256(canonical(body))
	a.Digest = hex.EncodeToString(sum[:8])
	return a
}

// canonical returns the JSON of a body in canonical form, and other bodies as they are.
func canonical(body []byte) []byte {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return body
	}
	text, err := json.Marshal(value)
	if err != nil {
		return body
	}
	return text
}

// history collects all mutations. It is safe for concurrent use.
type history struct {
	mu        sync.Mutex
	mutations []*mutation
}

func (h *history) add(m *mutation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mutations = append(h.mutations, m)
}

// all returns the mutations in the order in which their outcomes were settled.
func (h *history) all() []*mutation {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.mutations)
}
