package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/reservation"
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// progress tracks how far an exchange has come on its way back to the outer layer.
type progress struct {
	stage    subrequest.Stage
	response *pendingResponse // nil at stage NoOuterLayer
	cleanups []func()         // see finally
}

// join attaches the exchange to the outer layer.
func (p *progress) join(response *pendingResponse) {
	p.response = response
	p.stage = subrequest.InMiddlewares
}

func (p *progress) advanceTo(later subrequest.Stage) { p.stage = later }

// endsInFinish reports whether exchange.finish is running or will run.
func (p *progress) endsInFinish() bool { return p.stage >= subrequest.AwaitingMiddlewares }

// finally calls f now or, if exchange.finish has work left, at the end of finish.
func (p *progress) finally(f func()) {
	if p.endsInFinish() {
		p.cleanups = append(p.cleanups, f)
	} else {
		f()
	}
}

// keptKey returns the reservation kept from the previous pass, or nil.
func (p *progress) keptKey() *reservation.Kept {
	if p.response == nil {
		return nil
	}
	return p.response.previous.key
}
