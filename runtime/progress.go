package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// progress says how far an exchange has come on its way back to the outer layer.
type progress struct {
	stage    subrequest.Stage
	response *pendingResponse // nil at the stage NoOuterLayer
	cleanups []func()         // see finally
}

// join connects the exchange with the outer layer.
func (p *progress) join(response *pendingResponse) {
	p.response = response
	p.stage = subrequest.InMiddlewares
}

// advanceTo moves on to a later stage.
func (p *progress) advanceTo(later subrequest.Stage) { p.stage = later }

// endsInFinish reports whether exchange.finish will run, or is running.
func (p *progress) endsInFinish() bool { return p.stage >= subrequest.AwaitingMiddlewares }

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
