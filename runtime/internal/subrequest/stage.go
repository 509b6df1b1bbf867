package subrequest

// Stage is how far a request has progressed on its way back to the outer layer. It determines where
// subrequests start, because middleware may hold a transaction. A request that defers no work to
// the outer layer stays in one of the first two stages.
type Stage int

const (
	// NoOuterLayer means that the inner layer must do all its work before it returns.
	NoOuterLayer Stage = iota
	// InMiddlewares means that middleware is waiting for the inner layer, possibly with an open
	// transaction.
	InMiddlewares
	// AwaitingMiddlewares is the same, but the inner layer has deferred work until the middleware
	// returns.
	AwaitingMiddlewares
	// Finishing means that the deferred work is running. Middleware behind a timeout may still be
	// running too.
	Finishing
	// FinishingAlone is like Finishing, but all middleware is known to have returned.
	FinishingAlone
)

// IsInMiddlewares reports whether middleware is waiting for the inner layer.
func (s Stage) IsInMiddlewares() bool { return s == InMiddlewares || s == AwaitingMiddlewares }

// IsFinishing reports whether the inner layer has returned to the middleware.
func (s Stage) IsFinishing() bool { return s >= Finishing }
