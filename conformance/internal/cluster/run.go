package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/internal/workload"
)

const (
	// restartPause is how long all nodes stay up between restarts.
	restartPause = 500 * time.Millisecond
	// minSteps is the minimum number of steps that each client runs, however slow the server is.
	minSteps = 10
)

// run holds the state shared by the concurrent clients of the history case.
type run struct {
	*Suite
	session  *runner.Session
	requests workload.Requests
	history  history
	useKeys  bool
	// marksNamespaces is true if the server stores namespace properties.
	marksNamespaces bool
	// isRestarting is true while the clients are running against nodes that are being restarted.
	isRestarting bool

	namespaces            sync.Map // already tracked for cleanup
	acknowledged, unknown atomic.Int64
}

func (c *Suite) testHistory(s *runner.Session) error {
	r := &run{
		Suite: c, session: s, requests: workload.Requests{Prefix: s.NewNamespaceName() + "_"},
		history: history{started: time.Now(), events: map[string][]event{}}, useKeys: s.Client.Config.Lifetime != nil || s.Options.All,
	}
	if err := cmp.Or(s.RequireAdvertised("createNamespace", "loadNamespaceMetadata", "createTable", "loadTable", "updateTable"), r.createSharedObjects()); err != nil {
		return err
	}
	before := c.Restarts
	r.isRestarting = c.Restart != nil
	s.ExpectsOutages = true
	if err := r.runClients(); err != nil {
		return err
	}
	r.isRestarting = false
	s.ExpectsOutages = false
	unread := r.readAll()
	if calls, err := r.history.check(s.Ctx); err != nil {
		s.Calls = calls
		return err
	}
	if n := r.acknowledged.Load(); n < minSteps || n < r.unknown.Load() {
		return runner.Transientf("too few mutations completed (acknowledged: %d, unknown outcome: %d)", n, r.unknown.Load())
	}
	return cmp.Or[error](unread, runner.Passf("%d mutations were acknowledged (unknown outcomes: %d, restarts: %d)",
		r.acknowledged.Load(), r.unknown.Load(), c.Restarts-before))
}

func (r *run) createSharedObjects() error {
	const mark = "first"
	steps := []workload.Step{{Operation: "createNamespace", Object: workload.Common}}
	for i := range workload.SharedTables {
		steps = append(steps, workload.Step{Operation: "createTable", Object: workload.SharedTable(i)})
	}
	for _, s := range steps {
		m, start := r.newMutation(s, mark), r.history.now()
		got := r.session.SendOrSetError(m.request)
		if s.Operation == "createNamespace" && runner.NewResult("", r.session.Err).Status == runner.Skipped {
			// The server doesn't support namespace properties, but the tables don't need them.
			r.session.Err, m.request = nil, rest.CreateNamespaceRequest(r.requests.Prefix+s.Object, nil)
			got = r.session.SendOrSetError(m.request)
		}
		r.history.add(m.effects, start, true, rest.Call{Request: m.request, Options: rest.SendOptions{Via: r.session.Client}, Response: got})
		r.marksNamespaces = r.marksNamespaces || got.Field("properties", workload.MarkProperty) == mark
		r.requests.Warehouse = strings.TrimRight(got.Field("metadata", "location"), "/") + "_more"
	}
	return r.session.Err
}

// runClients runs the clients while restarting the nodes one after another, if Restart is set.
func (r *run) runClients() error {
	ctx := r.session.Ctx
	active, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for id := range r.session.Options.Duplicates {
		clients.Go(func() { (&client{run: r, turn: id}).work(active, workload.NewPlan(r.session.Options.Seed, id)) })
	}
	if r.Restart == nil {
		return wait.For(ctx, r.Duration)
	}
	for i, end := 0, time.Now().Add(r.Duration); i < len(r.nodes) || time.Now().Before(end); i++ {
		if err := cmp.Or(wait.For(ctx, restartPause), r.restart(ctx, i%len(r.nodes))); err != nil {
			return err
		}
	}
	return nil
}

// readAll reads every object from every node, because a restart can lose a change that an earlier
// read saw.
func (r *run) readAll() error {
	paths := slices.Sorted(maps.Keys(r.history.events))
	problems := make([]error, len(r.nodes))
	var readers sync.WaitGroup
	for i, node := range r.nodes {
		readers.Go(func() {
			for _, path := range paths {
				if got := r.read(r.session.Send, node, path); !got.OK() && got.Status != http.StatusNotFound && !got.IsUnsupported() {
					problems[i] = fmt.Errorf("in the final check, GET %s%s returned %v", node.URL, path, got)
					return
				}
			}
		})
	}
	readers.Wait()
	return cmp.Or(problems...)
}

// read loads an object and, if the response reveals its state, records that in the history.
func (r *run) read(send func(rest.Request, rest.SendOptions) rest.Response, node *rest.Client, path string) rest.Response {
	call, start := rest.Call{Request: convert(workload.Request{Method: http.MethodGet, Path: path}), Options: rest.SendOptions{Via: node}}, r.history.now()
	got := send(call.Request, call.Options)
	call.Response = got
	var body struct {
		Properties map[string]string `json:"properties"`
		Metadata   *struct {
			workload.TableState
			Properties map[string]string `json:"properties"`
		} `json:"metadata"`
	}
	found := state{exists: true, snapshot: workload.NoSnapshot}
	switch {
	case got.Status == http.StatusNotFound && !r.mayBeFromGateway(got):
		found = state{}
	case !got.OK() || json.Unmarshal(got.Body, &body) != nil:
		return got
	case body.Metadata != nil:
		found.mark, found.snapshot = body.Metadata.Properties[workload.MarkProperty], body.Metadata.CurrentID()
	case r.marksNamespaces:
		found.mark = body.Properties[workload.MarkProperty]
	default:
		found.mark = anyMark
	}
	r.history.add([]effect{{path: path, kind: opRead, state: found}}, start, true, call)
	return got
}

// mayBeFromGateway reports whether got could be a 404 that a gateway sent while its node was down.
// Such a response does not prove that the object is missing.
func (r *run) mayBeFromGateway(got rest.Response) bool {
	return r.isRestarting && got.Status == http.StatusNotFound && cmp.Or(got.Field("error", "type"), got.Field("type")) == ""
}

func convert(q workload.Request) rest.Request {
	converted := rest.Request{Method: q.Method, Path: strings.TrimPrefix(q.Path, "/v1")}
	if q.Body != "" {
		converted.Body = rest.RawBody(q.Body)
	}
	return converted
}
