package matrix

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime"
)

// Clients keep their files after any 500, so the final state doesn't reveal a panic or internal
// error in onceberg. This file distinguishes those from a deliberate "state unknown".

func (w *world) addDefect(text string) { w.locked(func() { w.defects = append(w.defects, text) }) }

// check500 records a defect unless a 500 came from the catalog, is a deliberate guard response, or
// is the one response expected for an injected panic or canceled context. For commits, internal
// errors also have the "state unknown" type, so only the message tells them apart.
func (w *world) check500(e icebergError) {
	isInternal := e.Message == "Internal server error" || strings.Contains(e.Message, "cannot be replayed")
	if e.Message == catalogErrorMessage || e.Type == runtime.TypeStateUnknown && !isInternal {
		return
	}
	// Replaying needs fresh credentials for the table, which the guard can't get if the table was
	// renamed or a stale read predates it.
	if e.Type == "InternalServerException" && strings.Contains(e.Message, "did not return new credentials") && (oneOf(w.event.name, "renamed name-reused") || w.readsLag()) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hasFailedOnPurpose && oneOf(w.fault.name, "panic-before panic-after deadline-before deadline-after disconnect-in-login") {
		w.hasFailedOnPurpose = true
		return
	}
	w.defects = append(w.defects, fmt.Sprintf("500 with the type %q and the message %q", e.Type, e.Message))
}

// panicDetector is the guard's log handler. It catches panics that the guard recovers from, even
// when the guard goes on to send a different response, and collects warnings.
type panicDetector struct{ server *server }

func (d panicDetector) Enabled(context.Context, slog.Level) bool { return true }
func (d panicDetector) WithAttrs([]slog.Attr) slog.Handler       { return d }
func (d panicDetector) WithGroup(string) slog.Handler            { return d }

func (d panicDetector) Handle(_ context.Context, record slog.Record) error {
	if w := d.server.world.Load(); record.Level >= slog.LevelWarn {
		w.locked(func() { w.warnings = append(w.warnings, record.Message) })
	}
	for attr := range record.Attrs {
		if attr.Key == "protect-takes-over" { // unexpected, because every route here has the guard
			d.server.world.Load().addDefect(record.Message)
		}
		if attr.Key == "rule" {
			d.server.world.Load().traceGuard("rule", attr.Value.String())
		}
		if attr.Key != "cause" {
			continue
		}
		if _, value, isPanic := strings.Cut(attr.Value.String(), "panic: "); isPanic && value != faultPanic {
			d.server.world.Load().addDefect("panic: " + value)
		}
	}
	return nil
}

// TestDefectsAreFound checks that a cell fails on a panic that the client sees as "state unknown".
func TestDefectsAreFound(t *testing.T) {
	bug := &fault{name: "bug", inHandler: func(_ context.Context, a attempt) reply { a.runEvent(); panic("a bug") }}
	for _, e := range entries {
		synctest.Test(t, func(t *testing.T) {
			client := engines[0]
			if e.client != nil {
				client = goProgram
			}
			got := e.deploy(t, defaults, e.backends[0]).run(scenario{operations[0], client, bug, noEvent, sameNode})
			if got.harm&defect == 0 {
				t.Errorf("%s: harm %v, want a defect", e.name, got.harm)
			}
		})
	}
}
