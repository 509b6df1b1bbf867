package runtime

import "github.com/onceberg/onceberg/runtime/internal/verdict"

// readHistory has what the reads for one request have shown so far.
type readHistory struct {
	// hasAccepted is true if the server has accepted a request of the guard, which may have used up the caller's token or quota.
	hasAccepted bool
	denied      int
	config      *reading // the last read of the configuration; see loadSeparator
}

// add records the result of a read.
func (h *readHistory) add(result verdict.Read) {
	switch result {
	case verdict.ReadDenied:
		h.denied++
	case verdict.ReadFound, verdict.ReadMissing:
		h.hasAccepted = true
	}
}

// addTrial records that the server has got the request without its body; see screening.tryWithoutBody.
func (h *readHistory) addTrial(isAccepted bool) { h.hasAccepted = isAccepted }

func (h *readHistory) addConfig(found reading) { h.config = &found }
