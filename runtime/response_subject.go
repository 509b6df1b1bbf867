package runtime

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/iceberg"
	"github.com/onceberg/onceberg/runtime/internal/admission"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/runtime/internal/identity"
	"github.com/onceberg/onceberg/runtime/internal/pathmatch"
)

// This file logs who sent a failed request and which tables it concerns. Without a key, nothing else
// tells an operator what to check.

// maxLoggedObjects limits the line for a large transaction.
const maxLoggedObjects = 100

// subjectAttrs returns the request's route, principal and objects. It does so only for operations
// whose records have a readable path, because elsewhere any of those could be a secret.
func (s *requestState) subjectAttrs(r *http.Request, status int) []slog.Attr {
	if !s.op.Idempotent || s.op.isAlwaysSealed() {
		return nil
	}
	attrs := []slog.Attr{slog.String("route", s.op.routeToLog(r))}
	name := cmp.Or(s.latePrincipal.Name(), Principal(r.Context()))
	if name != "" && !identity.ContainsToken(name, r) {
		attrs = append(attrs, slog.String("principal", logText(name)))
	}
	if status < http.StatusInternalServerError || status == http.StatusServiceUnavailable {
		return attrs // the outcome is known, so parsing the body isn't worth its cost
	}
	if paths := s.objectsInBody(r); len(paths) > 0 {
		attrs = append(attrs, slog.String("objects", strings.Join(paths, ",")))
	}
	return attrs
}

// objectsInBody returns the paths for loading the objects that the request names in its body.
func (s *requestState) objectsInBody(r *http.Request) (paths []string) {
	standard := newEndpoint(s.op).standard
	if !standard.HasLoad() || standard.Name == iceberg.InPath {
		return nil
	}
	body := s.body
	if body == nil {
		body = s.bodyToLog
	}
	body, _ = httpmsg.Decode(r.Header, nil, body, max(s.maxBody, admission.MaxAnonymousBody))
	if standard.IsTransaction() {
		paths = standard.ChangedPaths(body)
	} else if _, segments, ok := pathmatch.SplitBefore(standard.Path, r.URL); ok {
		before, after := standard.ObjectPaths(segments, func() []byte { return body }, iceberg.DefaultSeparator)
		paths = []string{before, after}
	}
	paths = slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
	if len(paths) > maxLoggedObjects {
		paths = append(paths[:maxLoggedObjects], "...")
	}
	for i, path := range paths {
		paths[i] = logText(path)
	}
	return paths
}
