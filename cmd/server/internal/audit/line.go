package audit

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"time"
)

// Request describes a finished request.
type Request struct {
	Operation string
	// Changes is true if the operation changes the catalog.
	Changes bool
	// Status is 0 if no response was sent.
	Status   int
	Replayed bool
	// Key is the idempotency key attribute, or empty if the request has no key.
	Key slog.Attr
	// Remote is the address of the client or its proxy.
	Remote string
	// Reason is the message of a 403 response. A reason recorded by [Refusal] takes precedence.
	Reason string
	// FindObjects is called if the request is logged and [Objects] recorded no names.
	FindObjects func() []string
}

// Values of the "result" log field.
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

// Write logs the request if it needs an audit line. It bypasses the handler's level check, so audit
// lines appear at every log level.
func (e *Entry) Write(ctx context.Context, to slog.Handler, r Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	result := e.result(r)
	// An error response omits any credentials that the handler fetched, so nothing was granted.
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
	_ = to.Handle(ctx, line) // nowhere else to report this error
}
