package subrequest

// Stage says how far a request has come on its way back to the outer layer. It decides where a subrequest starts, because
// a middleware may hold a transaction. A request that leaves no work for the outer layer stays at one of the first two stages.
type Stage int

const (
	// NoOuterLayer means that the inner layer must do all its work before it returns.
	NoOuterLayer Stage = iota
	// InMiddlewares means that the middlewares wait for the inner layer, perhaps with an open transaction.
	InMiddlewares
	// AwaitingMiddlewares is the same, but the inner layer has left work for the time after their return.
	AwaitingMiddlewares
	// Finishing means that this work runs. The middlewares behind a timeout may still run too.
	Finishing
	// FinishingAlone means in addition that all middlewares have returned for certain.
	FinishingAlone
)

// IsInMiddlewares reports whether the middlewares wait for the inner layer.
func (s Stage) IsInMiddlewares() bool { return s == InMiddlewares || s == AwaitingMiddlewares }

// IsFinishing reports whether the inner layer has returned to the middlewares.
func (s Stage) IsFinishing() bool { return s >= Finishing }
