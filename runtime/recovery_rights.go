package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/subrequest"
)

// This file checks the rights for an operation that Iceberg's spec does not have. It needs no rule: it reads the
// nearest GET up the path of the request, such as loadTable for POST /tables/{table}/rollback.

// readRights returns the read that shows the caller's rights. loaded is the result of the rule's load, or the zero
// value. If readsObject is false, the server has no such GET or its object is missing, and the result is that of probe.
func (r reader) readRights(loaded subrequest.Response, hasData bool) (found subrequest.Response, readsObject bool) {
	found = loaded
	if !found.ShowsRights() {
		found = r.subrequests().GetNearest(hasData)
	}
	if found.ShowsRights() {
		return found, true
	}
	return r.subrequests().Probe(), false
}
