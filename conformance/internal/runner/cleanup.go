package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/wait"
)

const (
	cleanUpTimeout     = 30 * time.Second // without progress
	maxPages           = 1000
	manyObjects        = 16
	maxCleanupAttempts = 6 // attempts
	maxDropRetries     = 3 // retries of a drop after a 503, which Send does not repeat
)

// unsupported contains the statuses with which a server refuses an operation for any input.
var unsupported = []int{http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusNotImplemented}

// CleanUp removes the namespaces of the case and their files. It describes each object that it
// could not remove.
func (r *Session) CleanUp() (leftovers []string) {
	return append(r.leftovers, r.removeCreatedObjects()...)
}

func (r *Session) removeCreatedObjects() (leftovers []string) {
	var unreachable *unreachableError
	names := "namespaces " + strings.Join(r.namespaces, ", ")
	switch {
	case len(r.namespaces) == 0:
		return nil
	case r.forbidden && !r.mayHaveData:
		return nil // nothing was created, and a principal without rights gets 403 also for missing namespaces
	case r.Options.Keep:
		return []string{names + ": kept"}
	case errors.As(context.Cause(r.Ctx), &unreachable):
		return []string{names + ": the server is unreachable"}
	}
	// The clean-up takes one turn for each object. Its time limit runs only during a turn, and not while it waits for other sessions.
	done := r.Options.schedule.acquireSlot(true)
	defer func() { done() }()
	var turn sync.Mutex
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Ctx))
	defer cancel(nil)
	timeout := time.AfterFunc(cleanUpTimeout, func() { cancel(fmt.Errorf("cleanup made no progress for %v", cleanUpTimeout)) })
	defer timeout.Stop()
	// A slow server needs minutes for a case with hundreds of objects.
	extendTimeout := func(call rest.Call) {
		if !call.Request.IsRead() && (call.Response.OK() || call.Response.Status == http.StatusNotFound) {
			turn.Lock()
			defer turn.Unlock()
			timeout.Stop()
			done()
			done = r.Options.schedule.acquireSlot(true)
			timeout.Reset(cleanUpTimeout)
		}
	}
	if r.noResponse {
		_ = wait.For(ctx, time.Second) // the server may still execute the request
	}
	c := &Session{Ctx: ctx, Client: r.Client, Options: r.Options, OnResponse: extendTimeout, name: r.name, namespaces: r.namespaces}
	c.holdsSlot = true
	c.MayRepeatAll = true
	c.hasNoViews = r.hasNoViews && r.Nodes == nil
	leftovers = c.removeNamespaces(r.namespaces)
	for _, node := range r.Nodes {
		if node != r.Client {
			other := &Session{Ctx: ctx, Client: node, Options: r.Options, OnResponse: extendTimeout, name: r.name, holdsSlot: true, MayRepeatAll: true}
			leftovers = append(leftovers, other.removeNamespaces(other.existing(r.namespaces))...)
		}
	}
	switch {
	case !r.tablesDropped:
		return leftovers
	case len(leftovers) > len(c.orphans):
		return append(leftovers, "files of dropped tables, because cleanup skips them while other objects remain")
	}
	return append(leftovers, r.removeDroppedFiles(c)...)
}

// removeDroppedFiles deletes the files of dropped tables with the session c. That is possible only after registering the tables again.
func (r *Session) removeDroppedFiles(c *Session) (leftovers []string) {
	if r.RequireAdvertised("registerTable") != nil {
		return []string{"files of dropped tables, because the server does not advertise registerTable"}
	}
	namespace := c.NewNamespaceName()
	c.Send(rest.CreateNamespaceRequest(namespace, nil), rest.SendOptions{})
	rejected := 0
	for i, id := range slices.Sorted(maps.Keys(r.metadataFiles)) {
		got := c.Send(rest.RegisterRequest(rest.Tables, namespace, fmt.Sprintf("dropped%d", i), r.metadataFiles[id]), rest.SendOptions{})
		if got.Err != nil || got.IsThrottled() || slices.Contains(unsupported, got.Status) {
			rejected++
		}
	}
	// The files of purged tables are gone, and a server may refuse each of them with any status.
	if rejected > 0 && rejected == len(r.metadataFiles) {
		leftovers = []string{"files of dropped tables, because the server rejected registering them for a purge"}
	}
	return append(leftovers, c.removeNamespaces([]string{namespace})...)
}

// existing returns the namespaces that the server can load.
func (r *Session) existing(namespaces []string) []string {
	return slices.DeleteFunc(slices.Clone(namespaces), func(name string) bool {
		return !r.SendOnce(rest.Get(rest.NamespacePath(name)), rest.SendOptions{}).OK()
	})
}

// removeNamespaces removes namespaces with their content. If the server refuses this, it repeats the
// requests several times: the server may still execute a request of the case.
func (r *Session) removeNamespaces(namespaces []string) (leftovers []string) {
	for n := range maxCleanupAttempts {
		leftovers = nil
		for _, level := range byDepth(namespaces) {
			leftovers = append(leftovers, r.removeEach(level, r.removeNamespace)...)
		}
		if len(leftovers) == 0 || r.RequireAdvertised("dropNamespace", "listTables", "dropTable") != nil || wait.For(r.Ctx, rest.MinPause<<n) != nil {
			break
		}
		r.removesSerially = true
		r.hasNoViews = false // a faulty server may have one nevertheless
	}
	return append(leftovers, r.orphans...)
}

// byDepth groups namespaces by their number of levels. Nested and newer namespaces come first.
func byDepth(namespaces []string) (groups [][]string) {
	for _, name := range slices.Backward(namespaces) {
		depth := strings.Count(name, ".")
		for len(groups) <= depth {
			groups = append(groups, nil)
		}
		groups[depth] = append(groups[depth], name)
	}
	slices.Reverse(groups)
	return groups
}

// removeEach calls remove for each name, and returns all leftovers. Only the objects of a long list are removed at the
// same time, because the few objects of other cases can share files.
func (r *Session) removeEach(names []string, remove func(name string) []string) []string {
	if r.removesSerially || len(names) < manyObjects {
		return slices.Concat(rest.Map(names, remove)...)
	}
	leftovers := make([][]string, len(names))
	r.Each(len(names), func(i int) { leftovers[i] = remove(names[i]) })
	return slices.Concat(leftovers...)
}

func (r *Session) noteOrphansf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.orphans = append(r.orphans, fmt.Sprintf(format, args...))
}

func (r *Session) removeNamespace(namespace string) (leftovers []string) {
	remove := func(path, query string) rest.Response {
		q := rest.Request{Method: http.MethodDelete, Path: path, Query: query}
		got := r.Send(q, rest.SendOptions{})
		for n := 0; n < maxDropRetries && got.Err == nil && got.IsThrottled() && wait.For(r.Ctx, rest.MinPause<<n) == nil; n++ {
			got = r.Send(q, rest.SendOptions{})
		}
		if got.Status == http.StatusNotFound {
			// A server can drop the table, and then miss a file that the purge needs.
			if query == rest.Purge && !strings.HasPrefix(got.Field("error", "type"), "NoSuch") {
				r.noteOrphansf("files of tables whose purge returned 404 (%.60s)", got.Field("error", "type"))
			}
			return rest.Response{Status: http.StatusNoContent}
		}
		return got
	}
	tables := r.removeEach(r.listNames(rest.Tables.Path(namespace)), func(name string) (kept []string) {
		path := rest.Tables.Path(namespace) + "/" + rest.EscapeName(name)
		// A purge can also fail with 500, because the snapshots of the suites have no files.
		switch got := remove(path, rest.Purge); {
		case got.OK():
		case got.Status != http.StatusConflict && remove(path, "").OK():
			r.noteOrphansf("files of table %s.%s, which was dropped without purge: %v", namespace, name, got)
		default:
			kept = append(kept, fmt.Sprintf("table %s.%s: %v", namespace, name, got))
		}
		return kept
	})
	views := r.removeEach(r.listNames(rest.Views.Path(namespace)), func(name string) (kept []string) {
		if got := remove(rest.Views.Path(namespace)+"/"+rest.EscapeName(name), ""); !got.OK() {
			kept = append(kept, fmt.Sprintf("view %s.%s: %v", namespace, name, got))
		}
		return kept
	})
	load := rest.Get(rest.NamespacePath(namespace))
	if got := remove(load.Path, ""); !got.OK() && !r.isAbsent(load) {
		return []string{fmt.Sprintf("namespace %s: %v", namespace, got)}
	}
	return append(tables, views...) // some servers drop a namespace without its content
}

// findRemaining lists the namespaces after a run. It describes those of the run that the known leftovers do not name.
func (r *Session) findRemaining(known []string) (leftovers []string) {
	if r.RequireAdvertised("listNamespaces") != nil {
		return r.describeUnverified("the server does not advertise listNamespaces")
	}
	var parent string
	if name := r.Client.Target.ParentNamespace; name != "" {
		parent = "parent=" + strings.TrimPrefix(rest.NamespacePath(name), "/namespaces/") + "&"
	}
	for page, seen := "", map[string]bool{}; !seen[page] && len(seen) < maxPages; {
		seen[page] = true
		var listing rest.Listing
		got := r.SendOnce(rest.Request{Method: http.MethodGet, Path: "/namespaces", Query: strings.Trim(parent+page, "&")}, rest.SendOptions{})
		if !got.OK() || json.Unmarshal(got.Body, &listing) != nil {
			return append(leftovers, r.describeUnverified(fmt.Sprintf("listNamespaces returned no list: %v", got))...)
		}
		for _, levels := range listing.Namespaces {
			name := strings.Join(levels, ".")
			if strings.Contains(strings.ToLower(name), r.name) && !slices.ContainsFunc(known, func(text string) bool { return strings.Contains(text, name) }) {
				leftovers = append(leftovers, "namespace "+name+": the server still lists it")
			}
		}
		if listing.NextPage != "" {
			page = "pageToken=" + url.QueryEscape(listing.NextPage)
		}
	}
	return leftovers
}

// describeUnverified says why the clean-up is not verified, unless the run has created nothing.
func (r *Session) describeUnverified(reason string) []string {
	if !r.mayHaveData {
		return nil
	}
	return []string{"possibly namespaces: cleanup could not be verified, because " + reason}
}

// listNames returns the names of the tables or views at a path, or nil if the request fails.
func (r *Session) listNames(path string) (names []string) {
	r.mu.Lock()
	hasNoViews := r.hasNoViews
	r.mu.Unlock()
	if hasNoViews && strings.HasSuffix(path, "/views") {
		return nil
	}
	var listing rest.Listing
	_ = json.Unmarshal(r.Send(rest.Get(path), rest.SendOptions{}).Body, &listing)
	for _, id := range listing.Identifiers {
		// A faulty server that lists the tables of other namespaces might also drop them.
		if len(id.Namespace) == 0 || strings.Contains(strings.ToLower(strings.Join(id.Namespace, ".")), r.name) {
			names = append(names, id.Name)
		}
	}
	return names
}

// isAbsent reports whether the server finds no namespace with the name, or refuses the name itself.
func (r *Session) isAbsent(load rest.Request) bool {
	status := r.Send(load, rest.SendOptions{}).Status
	return r.Client.Advertises(load.Operation()) && (status == http.StatusNotFound || status == http.StatusBadRequest)
}
