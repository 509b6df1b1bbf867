package conformance

import (
	"net/http"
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
func (r *Report) adjustReproduction(result *render.Result, needsLoad bool) {
	if len(result.Commands) == 0 {
		return
	}
	cause := runner.Cause(result.SavedSignature)
	mayBeEvicted := cause == runner.ForgottenKey && !strings.HasPrefix(result.Case, "many-")
	isThrottled := cause == runner.Stored503 && result.ErrorStatus == http.StatusTooManyRequests
	needsLoad = needsLoad || isThrottled || cause == runner.LostRecords
	mayBeOverloaded := slices.Contains(overloadCauses, cause) || slices.Contains(result.Symptoms, runner.Transient)
	rerun := r.command(result.Name())
	if needsLoad || mayBeEvicted || mayBeOverloaded {
		rerun = r.command(r.Only...) // the case may pass on its own
	}
	var hint string
	switch {
	case needsLoad, slices.Contains(unscriptedCases, result.Case):
		result.NeedsConform = true
		result.Commands = []string{rerun + " # add this run's other options"}
	case slices.Contains(result.Commands, "wait"):
		hint = "# If the requests don't overlap, the script may pass."
	case cause == runner.ReleasedKey, cause == runner.Stored503:
		hint = "# If the first attempt succeeds, its 5xx is intermittent."
	case mayBeEvicted:
		hint = "# If the retry is replayed, other cases' keys evicted this one."
	}
	if hint != "" {
		result.MayPass = true
		hint += " With this run's other options, run: " + rerun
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
	return strings.Join(words, " ")
}
