package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/generated"
)

// Session sends the requests of one case and owns the namespaces that it creates.
type Session struct {
	Ctx     context.Context
	Client  *rest.Client
	Options Options
	// Nodes optionally lists a cluster's nodes. CleanUp visits each one, because they might not
	// share their data.
	Nodes []*rest.Client
	// Err is the first error from SendOrSetError or Get. It becomes the case's result, and later
	// requests fail without being sent.
	Err error
	// OnResponse, if set, is called for each response, possibly concurrently.
	OnResponse func(rest.Call)
	// MayRepeatAll is true if every request is safe to execute twice, and so can be resent after a
	// lost response.
	MayRepeatAll bool
	// ExpectsOutages is true if the case stops servers and handles lost responses itself.
	ExpectsOutages bool

	restarts              int  // earlier runs of the case that lost a response
	avoidsIdleConnections bool // each mutation gets a new connection

	name            string // prefix of the session's namespace names
	isUrgent        bool   // requests have a deadline, so they jump the queue
	holdsSlot       bool   // requests don't wait for a slot
	removesSerially bool   // a cleanup attempt failed, perhaps due to concurrency
	sentKeys        sync.Map

	mu sync.Mutex // Send may be called concurrently
	// Calls holds the most recent requests, for the report. Access it only while no request is in
	// flight.
	Calls         []rest.Call
	undecided     error // overrides any result: a request got no final response
	loss          error // overrides any result: a response was lost
	hasLoss       bool  // in the session or in a child
	doubt         error // overrides a failure: a rejected request may have been applied
	noResponse    bool  // to at least one request
	forbidden     bool  // at least one request got 403
	mayHaveData   bool  // at least one POST was not rejected
	namespaces    []string
	metadataFiles map[string]string // of tables, by UUID
	tablesDropped bool              // without deleting their files
	hasNoViews    bool              // it sent every request to its namespaces, and none could create a view
	orphans       []string          // files that CleanUp can no longer delete
	leftovers     []string          // of child sessions and invalid requests
}

// NewSession returns a session with randomly named namespaces. Call CleanUp after its last request.
func NewSession(ctx context.Context, client *rest.Client, options Options) *Session {
	return &Session{Ctx: ctx, Client: client, Options: options, name: newRunName(), avoidsIdleConnections: true}
}

func newRunName() string { return "conform_" + strings.ToLower(rand.Text()[:6]) }

var namespaceName = regexp.MustCompile(`conform_[a-z0-9]{6}_[a-z0-9_]+`)

// MaskNamespaces replaces a run's namespace names in a finding with a placeholder, so that the same
// problem reads the same in different cases.
func MaskNamespaces(finding string) string {
	return namespaceName.ReplaceAllString(finding, "NAMESPACE")
}

// WithChild calls f with a child session that has its own namespaces, and removes them afterward.
func (r *Session) WithChild(name string, f func(*Session)) {
	child := &Session{Ctx: r.Ctx, Client: r.Client, Nodes: r.Nodes, Options: r.Options, name: r.name + "_" + strings.ToLower(name) + "_"}
	child.hasNoViews = r.Nodes == nil
	child.setRestarts(r.restarts)
	f(child)
	r.hasLoss = r.hasLoss || child.hasLoss
	r.noResponse, r.mayHaveData = r.noResponse || child.noResponse, r.mayHaveData || child.mayHaveData
	r.leftovers = append(r.leftovers, child.CleanUp()...)
}

// NewNamespaceName returns an unused namespace name and registers it for CleanUp.
func (r *Session) NewNamespaceName() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	const letters = 25 // z marks each wraparound, so that no name is a prefix of another
	name := fmt.Sprintf("%s%s%c", r.name, strings.Repeat("z", len(r.namespaces)/letters), 'a'+len(r.namespaces)%letters)
	if parent := r.Client.Target.ParentNamespace; parent != "" {
		name = parent + "." + name
	}
	r.namespaces = append(r.namespaces, name)
	return name
}

// TrackNamespace registers a namespace for CleanUp and returns its name, which must start with a
// result of NewNamespaceName.
func (r *Session) TrackNamespace(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.namespaces = append(r.namespaces, name)
	return name
}

// SendOrSetError sends a setup request, and sets r.Err if it fails.
func (r *Session) SendOrSetError(q rest.Request) rest.Response {
	got := r.Send(q, rest.SendOptions{})
	if !got.OK() {
		r.setError(q, got)
	}
	return got
}

// setError records a failed request in r.Err, unless r.Err is already set.
func (r *Session) setError(q rest.Request, got rest.Response) {
	if r.Err != nil {
		return
	}
	failed := &prerequisiteError{response: got, text: fmt.Sprintf("%s %s failed: %v", q.Method, r.Client.Path(q), got)}
	r.Err = failed
	if op := q.Operation(); op != nil {
		failed.operation = op.ID
		if err := r.RequireAdvertised(op.ID); err != nil {
			r.Err = err
		} else if q.LacksFeature(got) {
			r.Err = Skipf("needs a %s request that the server does not support (%d)", op.ID, got.Status)
		}
	}
}

// RequireAdvertised returns an error that skips the case unless the server advertises all of the
// operations or Options.All is set.
func (r *Session) RequireAdvertised(ids ...string) error {
	for _, id := range ids {
		if !r.Options.All && !r.Client.Advertises(generated.FindOperation(id)) {
			return Skipf("needs %s, which the server does not advertise; --all tries it anyway", id)
		}
	}
	return nil
}

// Get sends a GET request and returns the JSON object in the response, or nil if the status is
// 404. If the request fails, it sets r.Err.
func (r *Session) Get(path string) map[string]any {
	q := rest.Get(path)
	got := r.Send(q, rest.SendOptions{})
	if got.Err == nil && got.Status == http.StatusNotFound {
		r.Err = cmp.Or(r.Err, r.RequireAdvertised(q.Operation().ID))
		return nil
	}
	object, _ := rest.DecodeJSON(got.Body).(map[string]any)
	if !got.OK() || object == nil {
		r.setError(q, got)
	}
	return object
}

// CreateNamespace creates a namespace and returns its name.
func (r *Session) CreateNamespace(properties map[string]string) string {
	name := r.NewNamespaceName()
	r.SendOrSetError(rest.CreateNamespaceRequest(name, properties))
	return name
}
