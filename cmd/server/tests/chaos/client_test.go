package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
	"github.com/onceberg/onceberg/runtime"
)

const keyHeader = generated.KeyHeader

// worker is a catalog client that runs one step at a time.
type worker struct {
	run    *run
	plan   *workload.Plan
	client *http.Client
	// lost contains the objects whose state is unknown because a mutation's outcome is.
	lost map[string]bool
	// maybeNotEmpty contains the namespaces that may contain lost objects.
	maybeNotEmpty map[string]bool
}

// newWorker returns a client with its own client.Transport. Some clients get a skewed clock.
func (r *run) newWorker(id, attempts int) (*worker, error) {
	transport, err := client.NewTransport(client.Options{
		Operations: generated.Operations, Base: r.network,
		MaxAttempts: attempts, AttemptTimeout: 5 * time.Second,
		MinBackoff: 20 * time.Millisecond, MaxBackoff: 500 * time.Millisecond,
		Clock:     skewedClock{[]time.Duration{0, time.Minute, 0, -time.Minute}[id%4]},
		OnAttempt: func(client.Attempt) { r.attempts.Add(1) },
	})
	if err != nil {
		return nil, err
	}
	return &worker{
		run: r, plan: workload.NewPlan(r.seed, id), lost: map[string]bool{}, maybeNotEmpty: map[string]bool{},
		client: &http.Client{Transport: transport},
	}, nil
}

func (w *worker) requests() workload.Requests {
	return workload.Requests{Warehouse: "file://" + w.run.warehouse, Skew: slowestClock}
}

// skewedClock is the system's clock with an offset.
type skewedClock struct{ skew time.Duration }

// Now implements client.Clock.
func (c skewedClock) Now() time.Time { return time.Now().Add(c.skew) }

// Wait implements client.Clock.
func (c skewedClock) Wait(ctx context.Context, d time.Duration) error {
	return wait.For(ctx, d)
}

// work runs steps until active is done. The last step may continue until ctx is done.
func (w *worker) work(ctx, active context.Context) {
	for active.Err() == nil {
		s := w.plan.Next()
		if w.usesLostObject(s) {
			w.run.skipped.Add(1)
			continue
		}
		w.runStep(ctx, active, s)
	}
}

// usesLostObject reports whether a step needs a lost object.
func (w *worker) usesLostObject(s workload.Step) bool {
	namespace, _ := workload.Split(s.Object)
	to, _ := workload.Split(s.To)
	if w.lost[s.Object] || w.lost[namespace] || s.To != "" && w.lost[to] {
		if s.To != "" {
			w.markLost(s.To) // it will not exist
		}
		if s.Operation != "dropNamespace" {
			w.markLost(s.Object)
		}
		return true
	}
	return false
}

// maxRebuilds is how often a client rebuilds a commit after a conflict.
const maxRebuilds = 5

// runStep sends a step's mutation, rebuilding the commit and trying again after a conflict.
func (w *worker) runStep(ctx, active context.Context, s workload.Step) {
	for try := range 1 + maxRebuilds {
		m, ok := w.buildMutation(ctx, s, fmt.Sprintf("c%02d-%05d-%d", s.Client, s.Number, try))
		if !ok {
			return // reads fail while all nodes are down
		}
		w.settle(ctx, m)
		w.run.history.add(m)
		if m.Outcome == unknown {
			w.markObjectsLost(s)
		}
		if s.DropsFullNamespace() && w.maybeNotEmpty[s.Object] && m.Outcome != refused {
			w.markLost(s.Object) // it was meant to contain lost objects, which may not exist
		}
		if m.Response.Type != "CommitFailedException" || m.Outcome != refused || active.Err() != nil {
			return
		}
		w.run.conflicts.Add(1)
	}
}

// markObjectsLost marks the objects of a step whose outcome is unknown.
func (w *worker) markObjectsLost(s workload.Step) {
	if !s.Certain {
		return // other clients change shared objects too
	}
	w.markLost(s.Object)
	if s.To != "" {
		w.markLost(s.To)
	}
}

func (w *worker) markLost(object string) {
	namespace, _ := workload.Split(object)
	w.lost[object], w.maybeNotEmpty[namespace] = true, true
}

// buildMutation returns a step's mutation, loading any tables whose state it depends on. It returns
// false if they cannot be loaded.
func (w *worker) buildMutation(ctx context.Context, s workload.Step, mark string) (*mutation, bool) {
	full := s.Operation == "dropNamespace" && w.maybeNotEmpty[s.Object]
	m := &mutation{Mark: mark, Operation: s.Operation, Certain: s.Certain && !full, Bases: map[string]int64{}}
	switch {
	case s.Operation == "commitTransaction":
		var bodies bytes.Buffer
		for i, table := range s.Tables {
			body, ok := w.buildCommit(ctx, table, m)
			if !ok {
				return nil, false
			}
			if i > 0 {
				bodies.WriteByte(',')
			}
			bodies.WriteString(body)
			m.Effects = append(m.Effects, effect{changes, table})
		}
		m.request = workload.Post("/v1/transactions/commit", `{"table-changes":[%s]}`, bodies.String())
	case s.Operation == "updateTable" && !s.Certain && (!s.Blind || w.run.mode == twoPhase):
		// In two-phase mode, the retry of a lost attempt runs again, so only a requirement prevents
		// a second commit.
		body, ok := w.buildCommit(ctx, s.Object, m)
		if !ok {
			return nil, false
		}
		m.request, m.Effects = workload.Post(w.requests().TablePath(s.Object), "%s", body), []effect{{changes, s.Object}}
	default:
		m.request, m.Effects = w.requests().Of(s, mark), []effect{effectOf(s)}
	}
	return m, true
}

// buildCommit reads a table and returns the body of a commit to its current state.
func (w *worker) buildCommit(ctx context.Context, table string, m *mutation) (string, bool) {
	for range 20 {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, w.run.url+w.requests().TablePath(table), nil)
		if err != nil {
			return "", false
		}
		var found struct {
			Metadata workload.TableState `json:"metadata"`
		}
		if resp, err := w.client.Do(req); err == nil {
			err = json.NewDecoder(resp.Body).Decode(&found)
			resp.Body.Close()
			if err == nil && resp.StatusCode == http.StatusOK {
				m.Bases[table] = found.Metadata.CurrentID()
				return w.requests().Append(table, &found.Metadata, m.Mark), true
			}
		}
		wait.For(ctx, 50*time.Millisecond)
	}
	return "", false
}

// settle sends a mutation until the client knows the outcome, or until the server reports that the
// outcome is unknown.
func (w *worker) settle(ctx context.Context, m *mutation) {
	for range 4 {
		if w.send(ctx, m) || ctx.Err() != nil {
			return
		}
		w.run.resumed.Add(1)
	}
}

// send sends a mutation through client.Transport and reports whether its outcome is settled. Later
// calls reuse the first call's key.
func (w *worker) send(ctx context.Context, m *mutation) (settled bool) {
	req, err := http.NewRequestWithContext(ctx, m.request.Method, w.run.url+m.request.Path, bytes.NewReader([]byte(m.request.Body)))
	if err != nil {
		panic(err) // the test built the request
	}
	req.Header.Set(markHeader, m.Mark)
	if m.request.Body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if m.Key != "" {
		req.Header.Set(keyHeader, m.Key)
	}
	resp, err := w.client.Do(req)
	if err != nil {
		return m.setError(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		m.Outcome = unknown
		return false
	}
	m.Key = resp.Request.Header.Get(keyHeader)
	m.Response = newResponse("", resp.StatusCode, resp.Header, body)
	switch {
	case m.Response.success():
		m.Outcome = acknowledged
	case m.Response.final():
		m.Outcome = refused
	default:
		m.Outcome = unknown
	}
	return true
}

// setError sets the outcome from a transport error, and reports whether it is settled.
func (m *mutation) setError(err error) (settled bool) {
	m.Outcome = unknown
	failure, ok := errors.AsType[*client.Error](err)
	if !ok {
		return false
	}
	m.Key = failure.Key
	m.inDoubt = m.inDoubt || failure.StateUnknown
	if !m.inDoubt {
		// The transport reports that no attempt has been applied so far, but more may follow.
		m.Outcome = refused
		return failure.Attempts == 0
	}
	status, ok := errors.AsType[*client.StatusError](err)
	return ok && status.Type == runtime.TypeStateUnknown
}

// tally counts requests and faults.
type tally struct {
	attempts, conflicts, skipped, resumed atomic.Int64
	kills, freezes, restarts              atomic.Int64
}
