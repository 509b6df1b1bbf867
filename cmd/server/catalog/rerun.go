package catalog

import (
	"context"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/runtime"
)

// RefuseRerun is a hook for runtime.Config.RefuseRerun. It returns true if a second run of the
// request could destroy the work of other requests since the first run.
//
// Deprecated: The guard has this rule without a hook.
func RefuseRerun(ctx context.Context, req *runtime.Request) bool {
	return !commitcheck.MayRunAgain(req.Operation.ID, runtime.RawBody(ctx))
}
