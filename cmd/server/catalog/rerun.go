package catalog

import (
	"context"

	"github.com/onceberg/onceberg/commitcheck"
	"github.com/onceberg/onceberg/runtime"
)

// RefuseRerun is a hook for runtime.Config.RefuseRerun. It reports whether running the request
// again could destroy what other requests have done since the first run.
//
// Deprecated: The guard has this rule without a hook.
func RefuseRerun(ctx context.Context, req *runtime.Request) bool {
	return !commitcheck.MayRunAgain(req.Operation.ID, runtime.RawBody(ctx))
}
