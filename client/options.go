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
	// AttemptTimeout is the time limit for an attempt. Default: 90 seconds, which is
	// longer than an onceberg server lets a handler run. It does not apply to a mutation
	// that the Transport can neither retry nor resolve.
	AttemptTimeout time.Duration
	// MinBackoff and MaxBackoff limit the pause between attempts. The pause doubles each
	// time and is shortened by a random part of up to a half. A longer Retry-After
	// takes precedence. Default: 100 milliseconds and 10 seconds.
	MinBackoff, MaxBackoff time.Duration
	// MaxBuffer is the number of bytes of a body that are kept in memory. A larger
	// request body needs GetBody, otherwise RoundTrip returns ErrBodyTooLarge. A larger
	// response is streamed, and not retried if it is cut off. Default: 64 MiB.
	MaxBuffer int64
	// ResolveCommits makes the Transport load the table if the outcome of a commit is unknown, and look
	// for the commit's snapshot. This protects commits on servers without keys. The Transport then also
	// repeats the requests that change nothing, such as loads. See the package comment.
	ResolveCommits bool
	// CheckInterval is the time after which ResolveCommits loads the table while it still waits for the
	// response to a commit. Default: 5 seconds.
	CheckInterval time.Duration
	// DisableKeys treats all servers as servers without keys. It is for servers that advertise keys,
	// but ignore them on some operations.
	DisableKeys bool
	// KeyLifetime is the time for retries with a key, for servers of a spec without GET /v1/config. If it
	// is set, the Transport requests no configuration. Every server that it calls must then honour keys
	// for this long, or a retry applies a mutation twice.
	KeyLifetime time.Duration
	// OnResolve is called if ResolveCommits has found the outcome of a commit in the table. Optional.
	OnResolve func(commit *http.Request, applied bool)
	// OnAttempt is called after each attempt with a key, by the goroutine that sends the
	// request. Optional.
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
	// Status is the status of the response, 0 without a response.
	Status int
	// Replayed is true if the server has sent the stored response of an earlier attempt.
	Replayed bool
	// Cause is the reason for a retry or failure: a *StatusError for a response,
	// otherwise the network error. Nil if the response is final.
	Cause error
	// Pause is the time until the next attempt, 0 after the last.
	Pause time.Duration
}

// Clock is a source of time. It must be safe for concurrent use.
type Clock interface {
	Now() time.Time
	// Wait returns nil after d, or the error of ctx if ctx ends first.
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
		return errors.New("client: Options.Operations has no operation that accepts a key")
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
