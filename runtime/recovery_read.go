package runtime

import (
	"github.com/onceberg/onceberg/internal/iceberg"
)

// This file sends reads to the guard's own server, in the process and with the caller's headers.

// reader sends the reads of a request. Both implementations of recovery contain it.
type reader struct{ *exchange }

func (r reader) engine() iceberg.Engine { return iceberg.EngineOf(r.r.Header) }

// engineTraits returns the traits that depend only on the client.
func (r reader) engineTraits() traits {
	engine := r.engine()
	return traits{
		takesConflictAsFinal: engine.TakesConflictAsFinal(),
		hasFewRetries:        engine.HasFewRetries(),
		deletesAfterAnyError: engine.DeletesAfterAnyError(),
	}
}
