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

// Session sends the requests of one case. It has its own namespaces.
type Session struct {
	Ctx     context.Context
	Client  *rest.Client
	Options Options
	// Nodes are the nodes of a cluster. CleanUp visits each, because they may not share their data. Optional.
	Nodes []*rest.Client
	// Err is the first error of SendOrSetError and Get. It is the result of the case, and the
	// following requests fail without being sent.
	Err error
	// OnResponse is called for each response, also concurrently. Optional.
	OnResponse func(rest.Call)
	// MayRepeatAll is true if a second execution of any request is harmless, so that it can be sent again after a lost response.
	MayRepeatAll bool
	// ExpectsOutages is true if the case stops servers, and handles lost responses itself.
	ExpectsOutages bool

	restarts              int  // the number of earlier runs of the case that have lost a response
	avoidsIdleConnections bool // each mutation gets a new connection

	name            string // the beginning of the names of its namespaces
	isUrgent        bool   // its requests have a deadline, so they precede those of other sessions
	holdsSlot       bool   // its requests do not wait for those of other sessions
	removesSerially bool   // a clean-up has failed, perhaps because of its concurrent requests
	sentKeys        sync.Map

	mu sync.Mutex // because Send is called concurrently
	// Calls are the last requests, for the report. Use them only while no request is running.
	Calls         []rest.Call
	undecided     error // replaces any result: a request got no final response
	loss          error // replaces any result: a response was lost
	hasLoss       bool  // in the session or in a child
	doubt         error // replaces a failure: a refused request may have been applied
	noResponse    bool  // to at least one request
	forbidden     bool  // at least one request got 403
	mayHaveData   bool  // at least one POST was not refused
	namespaces    []string
	metadataFiles map[string]string // of tables, by UUID
	tablesDropped bool              // without deleting their files
	hasNoViews    bool              // the session has sent all requests for its namespaces, and none can have created a view
	orphans       []string          // files that CleanUp cannot delete any more
	leftovers     []string          // of child sessions and invalid requests
}

// NewSession returns a session whose namespaces have a random name. Call CleanUp after its last request.
func NewSession(ctx context.Context, client *rest.Client, options Options) *Session {
	return &Session{Ctx: ctx, Client: client, Options: options, name: newRunName(), avoidsIdleConnections: true}
}

func newRunName() string { return "conform_" + strings.ToLower(rand.Text()[:6]) }

var namespaceName = regexp.MustCompile(`conform_[a-z0-9]{6}_[a-z0-9_]+`)

// MaskNamespaces replaces the namespaces of a run in a finding, so that two cases with the same problem have the same text.
func MaskNamespaces(finding string) string {
	return namespaceName.ReplaceAllString(finding, "NAMESPACE")
}

// WithChild calls f with a session that has other namespaces, and removes them afterwards.
func (r *Session) WithChild(name string, f func(*Session)) {
	child := &Session{Ctx: r.Ctx, Client: r.Client, Nodes: r.Nodes, Options: r.Options, name: r.name + "_" + strings.ToLower(name) + "_"}
	child.hasNoViews = r.Nodes == nil
	child.setRestarts(r.restarts)
	f(child)
	r.hasLoss = r.hasLoss || child.hasLoss
	r.noResponse, r.mayHaveData = r.noResponse || child.noResponse, r.mayHaveData || child.mayHaveData
	r.leftovers = append(r.leftovers, child.CleanUp()...)
}

// NewNamespaceName returns an unused name. CleanUp removes the namespace.
func (r *Session) NewNamespaceName() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	const letters = 25 // z marks each further round, so that no name begins with another name
	name := fmt.Sprintf("%s%s%c", r.name, strings.Repeat("z", len(r.namespaces)/letters), 'a'+len(r.namespaces)%letters)
	if parent := r.Client.Target.ParentNamespace; parent != "" {
		name = parent + "." + name
	}
	r.namespaces = append(r.namespaces, name)
	return name
}

// TrackNamespace makes CleanUp remove a namespace whose name begins with a result of NewNamespaceName. It returns the name.
func (r *Session) TrackNamespace(name string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.namespaces = append(r.namespaces, name)
	return name
}

// SendOrSetError sends a request that prepares the case. If it fails, it sets r.Err.
func (r *Session) SendOrSetError(q rest.Request) rest.Response {
	got := r.Send(q, rest.SendOptions{})
	if !got.OK() {
		r.setError(q, got)
	}
	return got
}

// setError sets r.Err to the failure of a request, unless r.Err contains an earlier failure.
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

// RequireAdvertised returns an error if the server does not advertise one of the operations. The error
// skips the case.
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
