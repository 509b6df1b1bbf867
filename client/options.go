package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/onceberg/onceberg/internal/wait"
	"github.com/onceberg/onceberg/runtime"
)

// Options configures a Transport. Operations is required.
type Options struct {
	// Operations is the complete table of operations in the generated code.
	Operations []*runtime.Operation
	// Base sends each attempt. Default: http.DefaultTransport.
	Base http.RoundTripper
	// MaxAttempts is the maximum number of attempts, including the first. Default: 10.
	MaxAttempts int
	// AttemptTimeout limits each attempt, except for mutations that the Transport can neither retry
	// nor resolve. Default: 90 seconds, which is longer than an onceberg server lets a handler run.
	AttemptTimeout time.Duration
	// MinBackoff and MaxBackoff bound the delay between attempts. The delay doubles each time, and
	// jitter shortens it by up to half. A longer Retry-After takes precedence. Default: 100
	// milliseconds and 10 seconds.
	MinBackoff, MaxBackoff time.Duration
	// MaxBuffer is the maximum number of body bytes buffered in memory. A larger request body must
	// provide GetBody, or RoundTrip returns ErrBodyTooLarge. A larger response is streamed, and is
	// not retried if truncated. Default: 64 MiB.
	MaxBuffer int64
	// ResolveCommits makes the Transport resolve a commit's unknown outcome by loading the table
	// and looking for the commit's snapshot, which protects commits on servers without key support.
	// It also enables retries for requests that change nothing, such as loads. See the package
	// documentation.
	ResolveCommits bool
	// CheckInterval is how often ResolveCommits checks the table while waiting for a commit's
	// response. Default: 5 seconds.
	CheckInterval time.Duration
	// DisableKeys treats every server as not supporting keys. Use it with servers that advertise
	// keys but ignore them on some operations.
	DisableKeys bool
	// KeyLifetime is how long a key may be retried, for specs without GET /v1/config. When it is
	// set, the Transport doesn't fetch the configuration, and every server it calls must honor keys
	// for this long, or a retry will apply a mutation twice.
	KeyLifetime time.Duration
	// OnResolve, if set, is called when ResolveCommits determines a commit's outcome from the
	// table. commit has the key header, if the commit was sent with one.
	OnResolve func(commit *http.Request, applied bool)
	// OnAttempt, if set, is called after each keyed attempt, on the goroutine sending the request.
	OnAttempt func(Attempt)
	// Clock replaces the system clock in tests.
	Clock Clock
}

// Attempt describes an attempt to send a request with a key.
type Attempt struct {
	Operation *runtime.Operation
	Key       string
	// Number is 1 for the first attempt.
	Number int
	// Status is the response status, or 0 if there was no response.
	Status int
	// Replayed is true if the server replayed an earlier attempt's stored response.
	Replayed bool
	// Cause is the reason for a retry or failure: a *StatusError if there was a response, and the
	// network error otherwise. It is nil for a final response.
	Cause error
	// Pause is the delay before the next attempt, or 0 after the last one.
	Pause time.Duration
}

// Clock is a source of time. It must be safe for concurrent use.
type Clock interface {
	Now() time.Time
	// Wait returns nil after d, or the context's error if ctx is done first.
	Wait(ctx context.Context, d time.Duration) error
}

type systemClock struct{}

func (systemClock) Now() time.Time { return time.Now() }

func (systemClock) Wait(ctx context.Context, d time.Duration) error { return wait.For(ctx, d) }

func (o Options) withDefaults() Options {
	if o.Base == nil {
		o.Base = http.DefaultTransport
	}
	if o.MaxAttempts == 0 {
		o.MaxAttempts = 10
	}
	if o.AttemptTimeout == 0 {
		o.AttemptTimeout = 90 * time.Second
	}
	if o.MinBackoff == 0 {
		o.MinBackoff = 100 * time.Millisecond
	}
	if o.MaxBackoff == 0 {
		o.MaxBackoff = max(10*time.Second, o.MinBackoff)
	}
	if o.CheckInterval == 0 {
		o.CheckInterval = 5 * time.Second
	}
	if o.MaxBuffer == 0 {
		o.MaxBuffer = 64 << 20
	}
	if o.Clock == nil {
		o.Clock = systemClock{}
	}
	return o
}

func (o Options) validate() error {
	switch {
	case !slices.ContainsFunc(o.Operations, func(op *runtime.Operation) bool { return op.Idempotent }):
		return errors.New("client: no operation in Options.Operations accepts an idempotency key")
	case o.MaxAttempts < 1:
		return fmt.Errorf("client: Options.MaxAttempts must be at least 1: %d", o.MaxAttempts)
	case o.AttemptTimeout < 0:
		return fmt.Errorf("client: Options.AttemptTimeout must not be negative: %v", o.AttemptTimeout)
	case o.MinBackoff < 0:
		return fmt.Errorf("client: Options.MinBackoff must not be negative: %v", o.MinBackoff)
	case o.MaxBackoff < o.MinBackoff:
		return fmt.Errorf("client: Options.MaxBackoff must be at least MinBackoff: %v", o.MaxBackoff)
	case o.CheckInterval < 0:
		return fmt.Errorf("client: Options.CheckInterval must not be negative: %v", o.CheckInterval)
	case o.KeyLifetime < 0:
		return fmt.Errorf("client: Options.KeyLifetime must not be negative: %v", o.KeyLifetime)
	case o.MaxBuffer < 0:
		return fmt.Errorf("client: Options.MaxBuffer must not be negative: %d", o.MaxBuffer)
	}
	return nil
}
