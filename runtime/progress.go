package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/reservation"
)

// progress says how far an exchange has come on its way back to the outer layer.
type progress struct {
	stage    stage
	response *pendingResponse // nil at the stage noOuterLayer
	cleanups []func()         // see finally
}

// stage is the state of a progress. An exchange goes through the stages in this order. If it leaves no work for
// exchange.finish, it stays at one of the first two.
type stage int

const (
	// noOuterLayer means that the exchange must do all its work before it returns.
	noOuterLayer stage = iota
	// inMiddlewares means that the middlewares wait for the exchange, perhaps with an open transaction.
	inMiddlewares
	// awaitingMiddlewares is the same, but the exchange has left work for exchange.finish.
	awaitingMiddlewares
	// finishing means that exchange.finish runs. The middlewares behind a timeout may still run too.
	finishing
	// finishingAlone means in addition that all middlewares have returned for certain.
	finishingAlone
)

// join connects the exchange with the outer layer.
func (p *progress) join(h *pendingResponse) {
	p.response = h
	p.stage = inMiddlewares
}

// advanceTo moves on to a later stage.
func (p *progress) advanceTo(later stage) { p.stage = later }

func (p *progress) isInMiddlewares() bool {
	return p.stage == inMiddlewares || p.stage == awaitingMiddlewares
}

// endsInFinish reports whether exchange.finish will run, or is running.
func (p *progress) endsInFinish() bool { return p.stage >= awaitingMiddlewares }

func (p *progress) isFinishing() bool { return p.stage >= finishing }

// finally calls f at once, or at the end of exchange.finish if work is left for it.
func (p *progress) finally(f func()) {
	if p.endsInFinish() {
		p.cleanups = append(p.cleanups, f)
	} else {
		f()
	}
}

// keptKey returns the reservation of the previous pass, or nil.
func (p *progress) keptKey() *reservation.Kept {
	if p.response == nil {
		return nil
	}
	return p.response.previous.key
}
