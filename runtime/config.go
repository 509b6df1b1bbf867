package runtime

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// Config configures a Guard. A zero field has the default value, and the zero Config is safe.
//
// Most servers need only these fields:
//
//   - Mode says whether a change and its response are stored in one transaction.
//   - Authorize checks rights, also before a replay.
//   - Logger and Observer get the log and the metrics.
//
// Servers with special needs have these:
//
//   - The roll-out to several nodes: HideLifetime.
//   - Other times: Lifetime, Grace, Lease, WaitTimeout and ExecutionTimeout. Tests also set Now.
//   - Other limits: MaxWaiters, MaxStoredBody, MaxRequestBody and MaxRequestBodyOf.
//   - Other rules for keys: TenantHeaders, AnyUUIDVersion and StaleKey.
//   - Other responses if a request cannot run: InProgressStatus and OnStoreError.
//   - Changes outside of the guard's database: ConsistentReads, Durable, Volatile, Reconcile and RefuseRerun.
//   - A short summary in place of a large stored response: Replay.
//
// These fields adapt generated code to your spec:
//
//   - ReadOnly and RequireKey list generated operations that need another treatment than the spec states.
//   - ErrorBody gives errors the form of a spec other than Iceberg's.
type Config struct {
	// Lifetime is how long clients may retry with a key. Generated servers advertise it in
	// GET /v1/config. The default is 30 minutes, the minimum 1 second.
	Lifetime time.Duration
	// HideLifetime keeps the lifetime out of GET /v1/config, so that clients send no keys. The guard still
	// honours the keys that it gets. Set it while some nodes have no guard, because a client with keys
	// repeats a commit whose response is lost, and deletes the commit's files if such a node refuses it.
	HideLifetime bool
	// Grace is how much longer than Lifetime a record is kept, for retries that arrive late.
	// The default is 5 minutes.
	Grace time.Duration
	// Lease is how long a key stays reserved after its server has crashed. It is renewed while
	// the handler runs. The default is 30 seconds, the minimum 10 milliseconds, the maximum
	// Lifetime plus Grace. In transactional mode, sqlstore frees the key after about 4 seconds.
	Lease time.Duration
	// WaitTimeout is how long a request waits for a concurrent duplicate. The default is 2
	// seconds.
	WaitTimeout time.Duration
	// MaxWaiters is how many requests may wait at the same time. Further requests get a response at once.
	// The default is 1000.
	MaxWaiters int
	// ExecutionTimeout is how long the handler of an operation that accepts keys may run. Its
	// context ends then, or at an earlier deadline of the request's context, but not when the client
	// disconnects. The default is 60 seconds. For the handlers of an existing server, behind Protect or
	// Middleware, the default begins to count only when the client has disconnected. Without a key, such a
	// handler keeps its own context in two-phase mode, so it also ends when the client disconnects.
	ExecutionTimeout time.Duration
	// ConsistentReads declares that loads such as loadTable never come from a replica or a cache that lags.
	// In two-phase mode, an unchanged object then proves that a failed attempt was not applied, so the retry
	// of a change of properties or of a view can run. By default that retry gets "commit state unknown",
	// because it could overwrite a newer value that the load does not show yet.
	ConsistentReads bool

	// Durable confirms a change that only a read has shown, before the guard reports it as a success.
	// The default is the store. Set it if your data is in another database with synchronous replicas.
	Durable store.Durable
	// InProgressStatus is the status of the response while another attempt is running. The
	// default is InProgressAuto.
	InProgressStatus InProgressStatus
	// StaleKey selects the response to a request if its key is older than Lifetime plus Grace
	// and has no record. The default is StaleKeyExecute.
	StaleKey StaleKey
	// OnStoreError selects the response to a request with a key if the store does not respond
	// before the handler runs. The default is StoreErrorFail.
	OnStoreError OnStoreError
	// MaxStoredBody is the size in bytes of the largest response body that is stored. A larger
	// response is sent, but it cannot be replayed unless the handler calls Summarize. The
	// default is 16 MiB, the maximum 1 GiB.
	MaxStoredBody int64
	// MaxRequestBody is the size in bytes of the largest request body. The default is
	// DefaultMaxRequestBody.
	MaxRequestBody int64
	// MaxRequestBodyOf returns the size in bytes of the largest request body of an operation.
	// It is optional and replaces MaxRequestBody.
	MaxRequestBodyOf func(op *Operation) int64
	// TenantHeaders has the request headers that select a tenant, such as "X-Organization". A key then belongs
	// to their values, and gets a 422 in another tenant. Polaris-Realm, X-Project-Id, X-Tenant and X-Tenant-Id
	// always count if the first request has them.
	TenantHeaders []string
	// AnyUUIDVersion allows keys that are UUIDs of other versions than 7. It has no effect on an
	// operation with CheckKey.
	AnyUUIDVersion bool
	// Mode is how changes and records are stored. The default is ModeTwoPhase.
	Mode Mode
	// ReadOnly has the operations that accept a key although they only read, such as
	// planTableScan. Their handlers run outside of the transaction that stores the outcome.
	// Their keys may be UUIDs of any version, as those of Iceberg's scans always may.
	// The list may also have a POST without keys. It gets no transaction, so it can stream its response.
	ReadOnly []*Operation
	// RequireKey has operations that need a key although the spec makes it optional. A request
	// without a key gets a 400.
	RequireKey []*Operation
	// Volatile is true if the records are lost when the process ends, as in store/memory, but
	// the changes of the handlers are not. If a key is older than the guard, an earlier process
	// may have applied the request. If the request then fails, the client gets "commit state
	// unknown".
	Volatile bool
	// Authorize decides whether a request is allowed. It is called for every request, also for
	// retries, before the record is read. So the table in the request may no longer exist. An
	// Error is sent to the client. Any other error becomes a 403 without its text. For the
	// retry of a commit, see Guard.Refuse. A commit that has waited for its key is authorized again.
	// Nil allows all requests. With Authorize and WithPrincipal, a replay needs no right to read.
	Authorize func(ctx context.Context, req *Request) error
	// Reconcile finds out whether a lost attempt was applied, and returns the response body if
	// it was. It can set headers with SetHeader and call Summarize. It is called in two-phase
	// mode before the request runs again, and once more if the request then fails. It is optional:
	// the guard itself looks for Iceberg's operations with reads. The second call comes after your middlewares
	// have returned, so it must not use a transaction that one of them has put into the context.
	Reconcile func(ctx context.Context, req *Request) (result ReconcileResult, body any, err error)
	// RefuseRerun reports whether a request must not run again after a lost attempt. For example,
	// a second dropTable could drop a new table of the same name. The client then gets "commit
	// state unknown". It is called only if the lost attempt may have been applied, and neither
	// Reconcile nor a read can tell. If it is nil, commitcheck.MayRunAgain decides for Iceberg's
	// operations. Other operations do not run again, except in code that earlier releases have
	// generated; see Operation.Rule. A handler that runs again sees TakenOver.
	RefuseRerun func(ctx context.Context, req *Request) bool
	// Replay returns the response body that belongs to a summary; see Summarize. It may contain
	// a newer state and new credentials. It can set headers with SetHeader. If it fails, the
	// client gets a 503 or a 500, since the request was applied.
	Replay func(ctx context.Context, req *Request, summary []byte) (body any, err error)
	// ErrorBody returns the JSON body for an error without Error.Body, for a spec whose errors do not
	// have Iceberg's form. This includes the errors of the guard and of invalid requests. op is nil if
	// the request has reached no operation. It is optional, and a nil result keeps the default form.
	ErrorBody func(op *Operation, e *Error) any
	// Observer receives events and measurements. It is optional.
	Observer Observer
	// Logger receives errors with their causes. It also gets a line with the key and the name of the rule
	// for each response that the guard replaces or refuses; docs/troubleshooting.md has the next step for each rule.
	// The field "cause" has the error or the status that the guard has replaced. A line without the field "rule" reports
	// an error of a handler or a middleware. If Authorize refuses a request with 403, its error appears only at level
	// debug, because the text may quote a token. The default is slog.Default.
	Logger *slog.Logger
	// Now returns the time that is compared with the time in keys. The default is time.Now.
	// Leases and retention depend only on the clock of the store.
	Now func() time.Time
}

// InProgressStatus is the status of the response while another attempt is running. The
// response has the header Retry-After.
type InProgressStatus string

// After a 409, Iceberg's Java client deletes the files of a commit, which may still succeed.
// After a 503 it sends the request again. InProgressAuto is 503 for commits, and for all requests of
// the Java client, which reads a 409 as "already exists". It is 409 for other requests.
const (
	InProgressAuto InProgressStatus = "auto"
	InProgress409  InProgressStatus = "409"
	InProgress503  InProgressStatus = "503"
)

// StaleKey selects the response to a request if its key is too old to have a record.
type StaleKey string

// StaleKeyExecute runs the request, as Iceberg's reference implementation does.
// StaleKeyReject responds with 400.
const (
	StaleKeyExecute StaleKey = "execute"
	StaleKeyReject  StaleKey = "reject"
)

// OnStoreError selects the response to a request if the store does not respond.
type OnStoreError string

// StoreErrorFail responds with 503 and Retry-After. StoreErrorBypass runs the request as if it
// had no key, so that a retry may apply it twice.
const (
	StoreErrorFail   OnStoreError = "fail"
	StoreErrorBypass OnStoreError = "bypass"
)

// Mode determines whether the changes of a request and its idempotency record are stored in one
// transaction or separately.
type Mode string

// ModeTwoPhase reserves the key, runs the handler, and then stores the outcome. It works with
// every store. ModeTransactional stores the changes and the outcome in a single transaction. The
// store must be a store.Transactional, and the handler must write to the same database.
const (
	ModeTwoPhase      Mode = "two-phase"
	ModeTransactional Mode = "transactional"
)

// DefaultMaxRequestBody is the default of Config.MaxRequestBody: 64 MiB.
const DefaultMaxRequestBody = 64 << 20

func (cfg Config) withDefaults() Config {
	cfg.Lifetime = cmp.Or(cfg.Lifetime, 30*time.Minute)
	cfg.Grace = cmp.Or(cfg.Grace, 5*time.Minute)
	cfg.Lease = cmp.Or(cfg.Lease, 30*time.Second)
	cfg.WaitTimeout = cmp.Or(cfg.WaitTimeout, 2*time.Second)
	cfg.MaxWaiters = cmp.Or(cfg.MaxWaiters, 1000)
	cfg.ExecutionTimeout = cmp.Or(cfg.ExecutionTimeout, time.Minute)
	cfg.InProgressStatus = cmp.Or(cfg.InProgressStatus, InProgressAuto)
	cfg.StaleKey = cmp.Or(cfg.StaleKey, StaleKeyExecute)
	cfg.OnStoreError = cmp.Or(cfg.OnStoreError, StoreErrorFail)
	cfg.MaxStoredBody = cmp.Or(cfg.MaxStoredBody, 16<<20)
	cfg.MaxRequestBody = cmp.Or(cfg.MaxRequestBody, DefaultMaxRequestBody)
	cfg.Mode = cmp.Or(cfg.Mode, ModeTwoPhase)
	cfg.Logger = cmp.Or(cfg.Logger, slog.Default())
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return cfg
}

func (cfg *Config) isReadOnly(op *Operation) bool { return containsOperation(cfg.ReadOnly, op) }

func (cfg *Config) requiresKey(op *Operation) bool {
	return op.KeyRequired || containsOperation(cfg.RequireKey, op)
}

func (cfg *Config) maxRequestBody(op *Operation) int64 {
	if cfg.MaxRequestBodyOf != nil {
		return cfg.MaxRequestBodyOf(op)
	}
	return cfg.MaxRequestBody
}

// validate returns an error that names the first invalid field.
func (cfg *Config) validate(s store.Store) error {
	_, transactional := s.(store.Transactional)
	for _, rule := range []struct {
		valid bool
		field string
		value any
		want  string
	}{
		{cfg.Lifetime >= time.Second, "Lifetime", cfg.Lifetime, "must be at least 1s"},
		{cfg.Grace >= 0, "Grace", cfg.Grace, "must not be negative"},
		{cfg.Lease >= 10*time.Millisecond, "Lease", cfg.Lease, "must be at least 10ms"},
		{cfg.Lease <= cfg.Lifetime+cfg.Grace, "Lease", cfg.Lease, "must not exceed Lifetime plus Grace"},
		{cfg.WaitTimeout >= 0, "WaitTimeout", cfg.WaitTimeout, "must not be negative"},
		{cfg.MaxWaiters >= 0, "MaxWaiters", cfg.MaxWaiters, "must not be negative"},
		{cfg.ExecutionTimeout >= 0, "ExecutionTimeout", cfg.ExecutionTimeout, "must not be negative"},
		{
			isOneOf(cfg.InProgressStatus, InProgressAuto, InProgress409, InProgress503),
			"InProgressStatus", cfg.InProgressStatus, "must be auto, 409 or 503",
		},
		{isOneOf(cfg.StaleKey, StaleKeyExecute, StaleKeyReject), "StaleKey", cfg.StaleKey, "must be execute or reject"},
		{isOneOf(cfg.OnStoreError, StoreErrorFail, StoreErrorBypass), "OnStoreError", cfg.OnStoreError, "must be fail or bypass"},
		{cfg.MaxStoredBody >= 0 && cfg.MaxStoredBody <= httpmsg.MaxBody, "MaxStoredBody", cfg.MaxStoredBody, "must be between 0 and 1 GiB"},
		{cfg.MaxRequestBody >= 0, "MaxRequestBody", cfg.MaxRequestBody, "must not be negative"},
		{isOneOf(cfg.Mode, ModeTwoPhase, ModeTransactional), "Mode", cfg.Mode, "must be two-phase or transactional"},
		{!slices.ContainsFunc(cfg.TenantHeaders, isNoHeaderName), "TenantHeaders", cfg.TenantHeaders, "must have only names of headers"},
		{cfg.Mode != ModeTransactional || transactional, "Mode", cfg.Mode, "needs a store.Transactional as the store"},
	} {
		if !rule.valid {
			return fmt.Errorf("runtime: Config.%s %s: %v", rule.field, rule.want, rule.value)
		}
	}
	for _, list := range []struct {
		field      string
		operations []*Operation
	}{{"ReadOnly", cfg.ReadOnly}, {"RequireKey", cfg.RequireKey}} {
		for i, op := range list.operations {
			if op == nil {
				return fmt.Errorf("runtime: Config.%s[%d] is nil", list.field, i)
			}
			mayLackKey := list.field == "ReadOnly" && op.isMutation()
			if !op.Idempotent && !mayLackKey {
				return fmt.Errorf("runtime: Config.%s has the operation %q, which accepts no idempotency key", list.field, op.ID)
			}
		}
	}
	return nil
}

func isNoHeaderName(name string) bool { return name == "" || strings.ContainsAny(name, " \t,:;") }

func isOneOf[T comparable](value T, allowed ...T) bool { return slices.Contains(allowed, value) }
