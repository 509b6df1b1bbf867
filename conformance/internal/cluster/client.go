package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

const (
	// disconnectEvery makes a client disconnect early from the first attempt of every nth step, if
	// the request has a key.
	disconnectEvery = 5
	// lateRetryDelay is how many mutations later a client resends a request, simulating a duplicate
	// delayed by the network.
	lateRetryDelay = 4
	// maxServerErrors is how many attempts of one mutation may end in a server error before the
	// client stops retrying and leaves the outcome unknown.
	maxServerErrors = 3
)

// mutation is a step's request, along with the effects that it has if applied.
type mutation struct {
	request rest.Request
	effects []effect
	keys    []string // the idempotency key, or nil
	sent    time.Time
}

// newMutation builds the mutation for a step that doesn't depend on a table's current state.
func (r *run) newMutation(s workload.Step, mark string) *mutation {
	path := r.requests.TablePath
	if strings.HasSuffix(s.Operation, "View") {
		path = r.requests.ViewPath
	} else if !strings.HasSuffix(s.Operation, "Table") {
		path = r.requests.NamespacePath
		if _, known := r.namespaces.LoadOrStore(s.Object, true); !known {
			r.session.TrackNamespace(r.requests.Prefix + s.Object)
		}
	}
	effects := []effect{{path: path(s.Object), kind: opMark, state: state{true, mark, workload.NoSnapshot}}}
	switch {
	case s.Creates():
		effects[0].kind = opCreate
	case s.Drops():
		effects[0].kind = opDrop
	case s.To != "":
		effects[0].kind = opDrop
		effects = append(effects, effect{path: path(s.To), kind: opCreate, state: state{true, anyMark, workload.NoSnapshot}})
	}
	return &mutation{request: convert(r.requests.Of(s, mark)), effects: effects}
}

// client sends one request at a time, round-robin across the nodes.
type client struct {
	*run
	turn   int
	recent []*mutation // acknowledged, awaiting a late retry
}

func (c *client) nextNode() *rest.Client {
	c.turn++
	return c.node(c.turn)
}

func (c *client) work(active context.Context, plan *workload.Plan) {
	for n := 0; (n < minSteps || active.Err() == nil) && c.session.Ctx.Err() == nil; n++ {
		s := plan.Next()
		if c.session.RequireAdvertised(s.Operation) != nil || strings.HasSuffix(s.Operation, "View") && c.session.RequireAdvertised("loadView") != nil {
			continue
		}
		m := c.build(s, fmt.Sprintf("c%d-%d", s.Client, s.Number))
		if m == nil {
			_ = wait.For(active, rest.MinPause) // a node is down
			continue
		}
		// The spec doesn't declare the Idempotency-Key header for createView.
		if c.useKeys && s.Operation != "createView" {
			m.keys = []string{uuid.Must(uuid.NewV7()).String()}
		}
		if c.send(m, s.Number%disconnectEvery == 0) {
			c.readObjects(m)
		}
		c.sendLateRetry()
	}
}

// build returns the mutation for a step, or nil if it can't load a table that the step needs.
func (c *client) build(s workload.Step, mark string) *mutation {
	tables := s.Tables
	if s.Operation == "updateTable" && !s.Certain && !s.Blind {
		tables = []string{s.Object}
	}
	if tables == nil {
		return c.newMutation(s, mark)
	}
	m := &mutation{}
	var commits []string
	for _, table := range tables {
		var loaded struct {
			Metadata workload.TableState `json:"metadata"`
		}
		path := c.requests.TablePath(table)
		if got := c.read(c.session.SendOnce, c.nextNode(), path); !got.OK() || json.Unmarshal(got.Body, &loaded) != nil {
			return nil
		}
		commits = append(commits, c.requests.Append(table, &loaded.Metadata, mark))
		m.effects = append(m.effects, effect{path, opAppend, state{true, mark, workload.SnapshotID(mark)}, loaded.Metadata.CurrentID()})
	}
	if m.request = convert(workload.Post(m.effects[0].path, "%s", commits[0])); s.Tables != nil {
		m.request = convert(workload.Post("/v1/transactions/commit", `{"table-changes":[%s]}`, strings.Join(commits, ",")))
	}
	return m
}

func (c *client) attempt(m *mutation, o rest.SendOptions) rest.Call {
	o.Keys, o.Via = m.keys, c.nextNode()
	return rest.Call{Request: m.request, Options: o, Response: c.session.SendOnce(m.request, o)}
}

// send retries a mutation until it gets a final response or gives up, and records it in the
// history. Without a key, it retries only attempts that definitely weren't applied. It returns
// false if the server doesn't support the operation.
func (c *client) send(m *mutation, disconnect bool) bool {
	var calls []rest.Call
	start, mayBeApplied, serverErrors := c.history.now(), false, 0
	for m.sent = time.Now(); time.Since(m.sent) < c.session.Options.RetryTimeout && serverErrors < maxServerErrors; disconnect = false {
		calls = append(calls, c.attempt(m, rest.SendOptions{Disconnect: disconnect && m.keys != nil}))
		got := calls[len(calls)-1].Response
		pause, isBusy := got.RetryAfter(time.Now())
		switch {
		case got.OK():
			c.acknowledged.Add(1)
			c.history.add(m.effects, start, true, calls...)
			c.recent = append(c.recent, m)
			return true
		case got.IsUnsupported():
			return false
		case mayBeApplied && c.mayBeFromGateway(got):
			serverErrors++
		case got.Refused() && !isBusy && !got.IsCallerSpecific(), got.Status == http.StatusForbidden && !mayBeApplied:
			c.history.add(withoutChange(m.effects), start, true, calls...)
			return true
		case got.Err == nil && !isBusy && !got.IsThrottled():
			serverErrors++
		}
		dial, _ := errors.AsType[*net.OpError](got.Err)
		mayBeApplied = mayBeApplied || !got.Refused() && (dial == nil || dial.Op != "dial")
		if mayBeApplied && m.keys == nil || wait.For(c.session.Ctx, max(pause, rest.MinPause/10<<min(len(calls), 6))) != nil {
			break
		}
	}
	if mayBeApplied {
		c.unknown.Add(1)
		c.history.add(m.effects, start, false, calls...)
	}
	return true
}

func (c *client) readObjects(m *mutation) {
	for _, e := range m.effects {
		c.read(c.session.SendOnce, c.nextNode(), e.path)
	}
}

// sendLateRetry resends an acknowledged mutation. If the server applies it again, a subsequent read
// will see its stale mark.
func (c *client) sendLateRetry() {
	if len(c.recent) <= lateRetryDelay {
		return
	}
	m, start := c.recent[0], c.history.now()
	c.recent = c.recent[1:]
	if lifetime := c.session.Client.Config.KeyLifetime(); m.keys != nil && (lifetime == 0 || time.Since(m.sent) < lifetime/2) {
		c.history.add(withoutChange(m.effects), start, true, c.attempt(m, rest.SendOptions{Note: "late retry"}))
		c.readObjects(m)
	}
}
