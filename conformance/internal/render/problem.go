package render

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// Limits of a curl script in a terminal or a Markdown summary. The other formats have no limit.
const (
	maxScriptLines   = 40
	maxScriptBytes   = 20000
	maxCommandLength = 4000
)

// harmReasons says why a failure matters when its cause is unknown.
var harmReasons = map[runner.Harm]string{
	runner.LostData:       "An acknowledged change is lost or applied twice, or clients delete files in use.",
	runner.WrongData:      "Clients read incorrect data, or the catalog stores something it must reject.",
	runner.RefusedRequest: "Clients that send this valid request fail.",
	runner.WrongStatus:    "Clients use the status to decide which exception to raise and whether to retry.",
	runner.WrongDetail:    "Clients that rely on this part of the response can misbehave.",
}

// Cause explains the bug behind a failure. It is the zero value if the suite doesn't know the bug.
func (r Result) Cause() runner.Explanation { return runner.Cause(r.SavedSignature).Explain() }

// Rule returns the description of the case, citing the rule that the server actually broke.
func (r Result) Rule() runner.Description {
	rule := r.Definition
	if cause := r.Cause(); cause.Source != "" {
		rule.Sentence = cause.Sentence
		rule.Source = cause.Source
	}
	return rule
}

// heading names the bug if it is known, and the case otherwise.
func (r Result) heading() string {
	c := r.Definition
	return cmp.Or(r.Cause().Title, path.Join(c.Operation, r.Case)+": "+c.Title)
}

// why says how a failure affects users. It returns "" for other results.
func (r Result) why() string { return cmp.Or(r.Cause().Why, harmReasons[r.Harm]) }

// hasShortScript reports whether the result has a curl script that is small enough to paste.
func (r Result) hasShortScript() bool {
	isTooLong := func(command string) bool { return len(command) > maxCommandLength }
	return len(r.Commands) > 0 && len(r.Commands) <= maxScriptLines &&
		r.scriptSize() <= maxScriptBytes && !slices.ContainsFunc(r.Commands, isTooLong)
}

func (r Result) scriptSize() (size int) {
	for _, command := range r.Commands {
		size += len(command)
	}
	return size
}

// example returns the result that reproduces a problem best. It prefers a failure with a
// deterministic curl script, then one of the most serious, then the plain replay case.
func example(group []Result) Result {
	worst := group[0]
	drawbacks := func(r Result) []int {
		return []int{
			count(r.Status != worst.Status), count(!r.hasShortScript()), count(r.Blocks() != worst.Blocks()),
			count(r.NeedsConform), count(r.MayPass), count(r.Label() != worst.Label()), count(r.Case != "replay"),
			count(r.Case == "forms"), // its finding lists every variant
			count(runner.DependsOnTiming(r.Case)), r.scriptSize(),
		}
	}
	return slices.MinFunc(group, func(a, b Result) int { return slices.Compare(drawbacks(a), drawbacks(b)) })
}

// count returns 1 if the condition holds, and 0 otherwise.
func count(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// onlyVariants returns the request variants that failed, or nil if an ordinary request failed too.
func onlyVariants(results []Result) (variants []string) {
	for _, r := range results {
		if r.Variants == nil {
			return nil
		}
		for _, variant := range r.Variants {
			if !slices.Contains(variants, variant) {
				variants = append(variants, variant)
			}
		}
	}
	return variants
}

// describeAffected names the cases of a problem, or only their operations if there are many. If an
// operation fails only for some variants of its request, it names them.
func describeAffected(group []Result) string {
	const maxCases = 4
	label := Result.Name
	var prefix string
	if len(group) > maxCases {
		label = func(r Result) string { return r.Operation }
		prefix = fmt.Sprintf("%d cases in ", len(group))
	}
	var names, last []string
	for _, same := range GroupBy(group, label) {
		name := label(same[0])
		if variants := onlyVariants(same); variants != nil {
			name += " (" + strings.Join(variants, ", ") + ")"
		}
		if name == runner.ServerWide {
			last = []string{"the server-wide checks"}
		} else {
			names = append(names, name)
		}
	}
	return prefix + strings.Join(append(names, last...), ", ")
}

// distinct returns the distinct keys of the results, in order of appearance.
func distinct(results []Result, key func(Result) string) (keys []string) {
	for _, same := range GroupBy(results, key) {
		keys = append(keys, key(same[0]))
	}
	return keys
}
