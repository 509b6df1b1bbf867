package runtime

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/entry"
	"github.com/onceberg/onceberg/runtime/internal/separators"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// This file splits namespaces into levels, for both Config.Authorize and generated handlers.

// checkedNamespace is a namespace whose levels were returned to a hook. The operation's function
// must get the same levels, even if the node learns a different separator in between.
type checkedNamespace struct {
	prefix string
	sent   separators.Namespace
	split  separators.Split
}

type checkedNamespaceKey struct{}

func (r *Request) levelsOf(n separators.Namespace) ([]string, error) {
	split, err := r.state.SplitNamespace(r.http, n, r.separatorSource())
	if err != nil {
		return nil, err
	}
	prefix, _, _ := r.PathValue("prefix")
	r.SetValue(checkedNamespaceKey{}, checkedNamespace{prefix, n, split})
	return iceberg.DefaultSeparator.Split(split.Joined), nil
}

// SplitNamespace implements separators.Splitter.
func (s *requestState) SplitNamespace(r *http.Request, n separators.Namespace, source *separators.Source) (separators.Split, error) {
	ctx := r.Context()
	prefix, _, _ := s.pathValue("prefix")
	if checked, ok := ctx.Value(checkedNamespaceKey{}).(checkedNamespace); ok && checked.prefix == prefix && checked.sent == n {
		return checked.split, nil
	}

	if source == nil { // the application may serve the config on its own route, behind the guard
		source = &separators.Source{Table: s.separators}
	}
	split, err := source.Split(r, prefix, n)
	if errors.Is(err, separators.ErrAmbiguous) {
		return split, Errorf(http.StatusBadRequest, "", "Namespace %.100q is ambiguous: %v", n.Text, err)
	}
	if err != nil {
		return separators.Split{}, &Error{
			Status: http.StatusServiceUnavailable, RetryAfter: time.Second, NotApplied: true, Cause: err,
			Message: "The server could not load the namespace-separator from its configuration",
		}
	}
	return split, nil
}

// separatorSource returns the source of the generated API that serves the request, which may be
// nil. If the guard knows of no such API, it returns a source that loads the config from the
// server.
func (r *Request) separatorSource() *separators.Source {
	if r.state.wrapper == nil {
		return r.state.separatorSource
	}
	if h := r.state.wrapper.served.onlyHandlerOf(r.state.endpoint); h != nil {
		return h.separatorSource
	}
	return &separators.Source{Table: r.state.separators, Load: r.loadConfig, HasOwnSplit: true}
}

// loadConfig sends GET /v1/config to the server behind Middleware.
func (r *Request) loadConfig(_ context.Context, warehouse string) (status int, config []byte, cause error) {
	inner := cmp.Or(r.state.position.Inner, &entry.Point{Server: r.state.router, Request: r.http})
	point := cmp.Or(r.state.position.Entry, entry.PointAt(r.http))
	sender := subrequest.Sender{Request: r.state.wrapper.describeForSubrequests(r.http, r.state)}
	status, config = sender.GetConfig(inner, point, warehouse)
	return status, config, nil
}

// warnAboutSeparator logs once that an authorization rule may see only one spelling of a namespace.
// The guard can't tell how the rule reads the namespace.
func (g *Guard) warnAboutSeparator() {
	if g.cfg.Authorize != nil && !g.hasOtherSeparator.Swap(true) {
		g.cfg.Logger.Warn(iceberg.SeparatorWarning)
	}
}
