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
	maxCleanupAttempts = 6
	maxDropRetries     = 3 // after a 503, which Send doesn't retry
)

// unsupported lists the statuses with which a server rejects an operation regardless of its input.
var unsupported = []int{http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusNotImplemented}

// CleanUp removes the session's namespaces and their files. It returns a description of each object
// that it couldn't remove.
func (r *Session) CleanUp() (leftovers []string) {
	return append(r.leftovers, r.removeCreatedObjects()...)
}

func (r *Session) removeCreatedObjects() (leftovers []string) {
	_, isUnreachable := errors.AsType[*unreachableError](context.Cause(r.Ctx))
	names := "namespaces " + strings.Join(r.namespaces, ", ")
	switch {
	case len(r.namespaces) == 0:
		return nil
	case r.forbidden && !r.mayHaveData:
		// Nothing was created, and an unauthorized principal gets 403 even for missing namespaces.
		return nil
	case r.Options.Keep:
		return []string{names + ": kept"}
	case isUnreachable:
		return []string{names + ": the server is unreachable"}
	}
	// Cleanup reacquires its request slot after each object. The timeout runs only while it holds
	// the slot, not while it waits for other sessions.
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
		_ = wait.For(ctx, time.Second) // the server may still be executing the request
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

// removeDroppedFiles uses session c to delete the files of dropped tables, which requires
// registering the tables again.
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
	// The files of purged tables are already gone, so the server may reject those with any status.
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

// removeNamespaces removes namespaces and their contents. It tries several times, because the
// server may still be executing one of the case's requests.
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
		r.hasNoViews = false // a buggy server may have created one anyway
	}
	return append(leftovers, r.orphans...)
}

// byDepth groups namespaces by depth, deepest first, with the newest first in each group.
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

// removeEach calls remove for each name and returns all leftovers. Only long lists are removed
// concurrently, because the handful of objects in other cases may share files.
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
			// A server may drop the table and then fail to find a file that the purge needs.
			if query == rest.Purge && !strings.HasPrefix(got.Field("error", "type"), "NoSuch") {
				r.noteOrphansf("files of tables whose purge returned 404 (%.60s)", got.Field("error", "type"))
			}
			return rest.Response{Status: http.StatusNoContent}
		}
		return got
	}
	tables := r.removeEach(r.listNames(rest.Tables.Path(namespace)), func(name string) (kept []string) {
		path := rest.Tables.Path(namespace) + "/" + rest.EscapeName(name)
		// A purge can also fail with 500, because the suites' snapshots have no files.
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

// findRemaining lists the namespaces after a run, and describes any that the run created and that
// known doesn't already mention.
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

// describeUnverified explains why cleanup couldn't be verified. It returns nil if the run created
// nothing.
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
		// A buggy server that lists tables from other namespaces might also drop them.
		if len(id.Namespace) == 0 || strings.Contains(strings.ToLower(strings.Join(id.Namespace, ".")), r.name) {
			names = append(names, id.Name)
		}
	}
	return names
}

// isAbsent reports whether loading a namespace shows that it doesn't exist or that its name is
// invalid.
func (r *Session) isAbsent(load rest.Request) bool {
	status := r.Send(load, rest.SendOptions{}).Status
	return r.Client.Advertises(load.Operation()) && (status == http.StatusNotFound || status == http.StatusBadRequest)
}
