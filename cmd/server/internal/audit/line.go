package audit

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"time"
)

// Request describes a request that has ended.
type Request struct {
	Operation string
	// Changes is true if the operation changes the catalog.
	Changes bool
	// Status is 0 if the request has ended without a response.
	Status   int
	Replayed bool
	// Key is the field with the idempotency key. It is empty if the request has no key.
	Key slog.Attr
	// Remote is the address of the client, or of its proxy.
	Remote string
	// Reason is the message of a refusal. A reason of [Refusal] has precedence.
	Reason string
	// FindObjects is called if the request needs a line, and [Objects] has recorded no names.
	FindObjects func() []string
}

// The values of the field "result".
const (
	resultSuccess = "success"
	resultRefused = "refused"
	resultFailed  = "failed"
	resultUnknown = "unknown"
)

func (e *Entry) result(r Request) string {
	switch {
	case e.refusal != "", r.Status == http.StatusUnauthorized, r.Status == http.StatusForbidden:
		return resultRefused
	case r.Status != 0 && r.Status < http.StatusBadRequest:
		return resultSuccess
	case r.Changes && (r.Status == 0 || r.Status >= http.StatusInternalServerError):
		return resultUnknown
	}
	return resultFailed
}

// Write writes the line of a request, if it needs one. It ignores the handler's level, so that a quiet log still has all
// audit lines.
func (e *Entry) Write(ctx context.Context, to slog.Handler, r Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	result := e.result(r)
	// An error response does not contain the credentials that the handler has fetched.
	hasGrant := e.grant == RefusedCredentials || e.grant != "" && result == resultSuccess
	if !r.Changes && !hasGrant && result != resultRefused {
		return
	}
	if e.objects == nil {
		e.objects = append([]string{}, r.FindObjects()...)
	}
	line := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	line.AddAttrs(
		slog.String("principal", e.principal), slog.String("operation", r.Operation), slog.Any("objects", e.objects),
		slog.String("result", result), slog.Int("status", r.Status), slog.Bool("replayed", r.Replayed),
	)
	addList := func(key string, values []string) {
		if len(values) > 0 {
			line.AddAttrs(slog.Any(key, values))
		}
	}
	addList("options", e.options)
	if result == resultSuccess || result == resultUnknown {
		addList("folders", e.directories)
	}
	if hasGrant {
		line.AddAttrs(slog.String("credentials", string(e.grant)))
		addList("locations", e.locations)
	}
	if reason := cmp.Or(e.refusal, r.Reason, e.denialReason); reason != "" {
		line.AddAttrs(slog.String("reason", reason))
	}
	addList("groups", e.groups)
	line.AddAttrs(r.Key, slog.String("remote", r.Remote))
	_ = to.Handle(ctx, line) // there is no other log for this error
}
