package conformance

import (
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// unscriptedCases need a disconnect or a restart, which a curl script can't provide.
var unscriptedCases = []string{"disconnect", "retry-after-restart", "history"}

// adjustReproduction replaces a curl script that can't reproduce its problem with a conform command,
// and adds a hint to one that may not.
func (r *Report) adjustReproduction(result *render.Result) {
	if len(result.Commands) == 0 {
		return
	}
	cause := runner.Cause(result.SavedSignature)
	var hint string
	switch {
	case cause == runner.LostRecords: // each retry has only a chance of failing
		result.NeedsConform = true
		result.Commands = []string{r.command(r.Only...)}
	case slices.Contains(unscriptedCases, result.Case):
		result.NeedsConform = true
		result.Commands = []string{r.command(result.Name())}
	case slices.Contains(result.Commands, "wait"):
		hint = "# If the requests don't overlap, run: " + r.command(result.Name())
	case cause == runner.ReleasedKey, cause == runner.Stored503:
		hint = "# If the first attempt succeeds, its 5xx is intermittent. Run: " + r.command(r.Only...)
	case cause == runner.ForgottenKey && !strings.HasPrefix(result.Case, "many-"):
		hint = "# If the retry is replayed, other cases' keys evicted this one. Run: " + r.command(r.Only...)
	}
	if hint != "" {
		result.MayPass = true
		result.Commands = append(slices.Clone(result.Commands), hint)
	}
}

// command returns the shell command that runs the selected cases, or all of them, on the same server.
func (r *Report) command(only ...string) string {
	words := strings.Fields("conform " + r.Suite)
	for _, pattern := range only {
		words = append(words, "--only", rest.Quote(pattern))
	}
	urls := r.Nodes
	if r.Suite != ClusterSuite {
		urls = []string{r.Server}
	}
	words = append(words, rest.Map(urls, rest.Quote)...)
	return strings.Join(words, " ") + " # add this run's other options"
}
