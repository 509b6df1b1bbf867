package conformance

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/catalog"
	"github.com/onceberg/onceberg/conformance/internal/cluster"
	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/config/textfile"
)

// Baseline holds the results of an earlier run, mapping OPERATION/CASE to Pass, Fail or
// Inconclusive.
//
// An additional "OPERATION/CASE LEVEL HARM SYMPTOM..." key with the value Fail narrows which of the
// case's failures count as known; without one, they all do. An "OPERATION/CASE SYMPTOM..." key with
// the value Pass lists the parts that a passing case could not test.
//
// A baseline file has one line per case, and a run fails if any case does worse than its line:
//
//	fail createTable/exists must wrong-status 400
//	fail updateTable/concurrent should lost-data failure:should,lost-data,409
//	pass server/sequence-snapshots untested:tag
//
// The first line accepts only a failure with that symptom, and only if its level and harm are no
// more severe. The second accepts any failure matching one of its "failure:" entries. The third
// allows the server to reject the "tag" step or value, but no others; "complete" in that position
// means that the server rejected none.
//
// To accept any failure of a case, shorten its line to the form "fail createTable/exists".
// "conform --write-baseline" expands that line again, and keeps your # comments. A new case that
// fails or is inconclusive counts as a regression.
//
// The race-*, concurrent, disconnect, forms and history cases depend on timing, so one that
// regresses is rerun, and fails the run only after three regressions in a row. A known race can
// pass by chance, so it stays in the baseline until you delete its line.
type Baseline map[string]Status

const baselineHeader = `# Results of conform. A run fails if a case has a worse result than here.
# Create this file again with --write-baseline.
`

// ReadBaseline reads a file written by [Baseline.Write]. It accepts the encodings and line endings
// that common editors produce.
func ReadBaseline(r io.Reader) (Baseline, error) {
	content, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	decoded, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	b := Baseline{}
	exists := map[string]bool{}
	for _, c := range slices.Concat(keys.NewSuite().Cases(), catalog.Cases(), new(cluster.Suite).Cases()) {
		exists[c.Name()] = true
	}
	lines := bufio.NewScanner(strings.NewReader(decoded))
	for n := 1; lines.Scan(); n++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) == 0 {
			continue
		}
		if !isBaselineEntry(fields) {
			return nil, fmt.Errorf("line %d must be 'fail OPERATION/CASE [LEVEL HARM SYMPTOM...]', 'inconclusive OPERATION/CASE' or 'pass OPERATION/CASE': %q",
				n, lines.Text())
		}
		if !exists[fields[1]] && Status(fields[0]) == Pass {
			continue // the file may come from another release
		}
		if !exists[fields[1]] {
			return nil, fmt.Errorf("line %d: unknown case %q", n, fields[1])
		}
		b[fields[1]], b[strings.Join(fields[1:], " ")] = Status(fields[0]), Status(fields[0])
	}
	return b, lines.Err()
}

func isBaselineEntry(fields []string) bool {
	if len(fields) == 2 {
		return slices.Contains([]Status{Pass, Fail, Inconclusive}, Status(fields[0]))
	}
	if len(fields) > 2 && Status(fields[0]) == Pass {
		return !slices.ContainsFunc(fields[2:], func(symptom string) bool { return !isCoverageSymptom(symptom) })
	}
	return len(fields) >= 4 && Status(fields[0]) == Fail && runner.Level(fields[2]).Rank() > 0 && runner.Harm(fields[3]).Rank() > 0
}

// isCoverageSymptom reports whether a symptom records how much of a case was tested, as opposed to
// how it failed.
func isCoverageSymptom(symptom string) bool {
	return symptom == runner.Complete || strings.HasPrefix(symptom, runner.Untested)
}

// Update replaces the entries for cases that the run evaluated. It keeps those for cases that were
// not selected, were throttled, or were skipped in an incomplete run. It also keeps known problems
// in race cases, which can pass by chance.
func (b Baseline) Update(r *Report) {
	for _, result := range r.Results {
		if !r.hasJudged(result) {
			continue
		}
		name := result.name()
		if isRace(result.Case) && b.keepsRace(result) {
			continue
		}
		// When only some cases are selected, a case that evaluates the whole run sees only some of
		// its failures.
		isPartial := isRace(result.Case) || result.Status == Fail && len(r.Only) > 0 && catalog.JudgesWholeRun(result.Case)
		if !isPartial || b[name] != Fail {
			b.remove(name)
		}
		if result.Status != Skipped {
			b[name] = result.Status
		}
		if result.Status == Pass && result.Symptoms != nil {
			b[name+" "+strings.Join(result.Symptoms, " ")] = Pass
		}
		if result.Status == Fail && result.Harm != "" {
			b[strings.Join(append([]string{name, string(result.Level), string(result.Harm)}, result.Symptoms...), " ")] = Fail
		}
	}
}

// keepsRace reports whether the baseline already lists a problem for a race case that is at least
// as severe as r.
func (b Baseline) keepsRace(r Result) bool {
	if r.Status == Fail {
		return b[r.name()] == Fail && b.covers(r)
	}
	return b[r.name()] == Fail || b[r.name()] == Inconclusive
}

// covers reports whether the baseline's entries for a failed case accept the failure r.
func (b Baseline) covers(r Result) bool {
	failures := b.failures(r.name())
	// Each update can add a line for a race case, and a single run can show the failure modes of
	// several lines, so match against their union.
	allFailureModes := slices.Concat(b.details(r.name())...)
	for i, f := range failures {
		if listsFailures(f.symptoms) {
			failures[i].symptoms = allFailureModes
		}
	}
	return failures == nil || slices.ContainsFunc(failures, func(f knownFailure) bool { return f.covers(r) })
}

// hasJudged reports whether a result says something about the server. Other results may only
// reflect an incomplete run or a transient condition.
func (r *Report) hasJudged(result Result) bool {
	return result.hasRun() || !r.Interrupted && r.Unreachable == "" && !slices.Contains(result.Symptoms, runner.Transient)
}

// Write writes the baseline in its file format, with problems first.
func (b Baseline) Write(w io.Writer) error {
	var lines []string
	for key, status := range b {
		if strings.Contains(key, " ") || b.details(key) == nil {
			lines = append(lines, fmt.Sprintf("%s %s\n", status, key))
		}
	}
	slices.Sort(lines)
	_, err := io.WriteString(w, baselineHeader+strings.Join(lines, ""))
	return err
}

// knownFailure is a failure that the baseline accepts.
type knownFailure struct {
	level    runner.Level
	harm     runner.Harm
	symptoms []string
}

// details returns the words that follow the case name in each of the case's additional keys.
func (b Baseline) details(name string) (all [][]string) {
	for key := range b {
		if text, found := strings.CutPrefix(key, name); found && strings.HasPrefix(text, " ") {
			all = append(all, strings.Fields(text))
		}
	}
	return all
}

func (b Baseline) failures(name string) (all []knownFailure) {
	for _, words := range b.details(name) {
		if len(words) >= 2 && !isCoverageSymptom(words[0]) {
			all = append(all, knownFailure{runner.Level(words[0]), runner.Harm(words[1]), words[2:]})
		}
	}
	return all
}

// lostParts returns the parts of a case that were tested in the baseline but not in r. It returns
// nil if the case's line has no "complete" or "untested:" symptoms.
func (b Baseline) lostParts(r Result) (parts []string) {
	known := slices.Concat(b.details(r.name())...)
	for _, symptom := range r.Symptoms {
		if part, found := strings.CutPrefix(symptom, runner.Untested); found && slices.ContainsFunc(known, isCoverageSymptom) && !slices.Contains(known, symptom) {
			parts = append(parts, part)
		}
	}
	return parts
}

// covers reports whether r is no more severe than f and has no new symptoms.
func (f knownFailure) covers(r Result) bool {
	level, harm := runner.Level(r.Level).Rank()-f.level.Rank(), runner.Harm(r.Harm).Rank()-f.harm.Rank()
	isNew := func(symptom string) bool { return !isCoverageSymptom(symptom) && !slices.Contains(f.symptoms, symptom) }
	if level > 0 || harm > 0 {
		return false
	}
	// Without symptoms, the harm is all that identifies a failure.
	hasSymptom := slices.ContainsFunc(r.Symptoms, func(symptom string) bool { return !isCoverageSymptom(symptom) })
	isIdentified := hasSymptom || harm == 0
	return isIdentified && !slices.ContainsFunc(r.Symptoms, isNew)
}

func isFailure(symptom string) bool { return strings.HasPrefix(symptom, runner.Failure) }

// listsFailures reports whether symptoms include the "failure:" entries of a race case.
func listsFailures(symptoms []string) bool { return slices.ContainsFunc(symptoms, isFailure) }

func (b Baseline) remove(name string) {
	maps.DeleteFunc(b, func(key string, _ Status) bool { return key == name || strings.HasPrefix(key, name+" ") })
}

// Apply sets Result.Known on problems listed in the baseline, so that they don't fail the run. A
// failure counts as new if it has a higher level, worse harm or different symptoms, or if the case
// was previously inconclusive.
//
// Apply also sets Result.LostFeature on cases that no longer pass or now check less, and adds
// resolved problems to Report.Fixed. Race cases are never listed as fixed, because they can pass by
// chance. A nil baseline changes nothing.
func (b Baseline) Apply(r *Report) {
	if b == nil {
		return
	}
	r.HasBaseline, r.Unchecked = true, nil
	// A baseline with no passing cases lists only problems, so an unlisted case isn't necessarily
	// new.
	listsAllCases := slices.Contains(slices.Collect(maps.Values(b)), Pass)
	// Cases that are blocked by a new failure aren't reported as additional findings.
	hasNewFailure := slices.ContainsFunc(r.Results, func(result Result) bool { return result.Status == Fail && b.judge(result).FailsRun() })
	for i, result := range r.Results {
		switch known := b[result.name()]; {
		case known != "" && !result.hasRun() && slices.Contains(result.Symptoms, runner.Transient),
			(known == Fail || known == Pass && hasNewFailure) && slices.Contains(result.Symptoms, runner.Repeated),
			known == Pass && result.Status == Inconclusive && !result.counts():
			r.Unchecked = append(r.Unchecked, result.name())
		case !r.hasJudged(result), result.Known:
		case known == "" && !b.judge(result).Known:
			if listsAllCases && result.FailsRun() {
				r.Results[i].NewCase = true
				r.Results[i].Finding = strings.TrimSuffix(result.Finding, newCaseNote) + newCaseNote
			}
		case known != Pass && result.Status == Pass && !isRace(result.Case):
			r.Fixed = append(r.Fixed, result.name())
		default:
			r.Results[i] = b.judge(result)
		}
	}
}

// newCaseNote is appended to the finding of a failed case that didn't exist or didn't run when the
// baseline was written.
const newCaseNote = " (this case is not in the baseline)"

// judge returns the result with Known and LostFeature set.
func (b Baseline) judge(result Result) Result {
	switch known, lost := b[result.name()], b.lostParts(result); {
	case known == "", result.LostFeature, !result.hasRun() && slices.Contains(result.Symptoms, runner.Transient):
	case lost != nil && result.Status == known && (known == Pass || b.covers(result)):
		result.loseFeature("the baseline run tested " + strings.Join(lost, ", ") + ", but this run could not: ")
	case known == Fail && result.Status == Skipped && b.failures(result.name()) != nil && !slices.Contains(result.Symptoms, runner.Repeated):
		result.loseFeature("the case ran in the baseline, but was skipped in this run: ")
	case known == Pass:
		result.markLostFeature()
	case !result.counts():
	case result.Status == Inconclusive:
		result.Known = b.failures(result.name()) == nil
	case result.Status == known:
		if result.Known = b.covers(result); !result.Known {
			result.Finding += " (the baseline lists a different failure for this case)"
		}
	}
	return result
}

// markLostFeature flags a case that passed in the baseline but is now skipped, or fails at a level
// that wouldn't otherwise fail the run.
func (r *Result) markLostFeature() {
	isStable := !runner.DependsOnTiming(r.Case) && !catalog.JudgesWholeRun(r.Case)
	if r.Status == Skipped || r.Status == Fail && !r.counts() && isStable {
		r.loseFeature("the case passed in the baseline, but not in this run: ")
	}
}

func (r *Result) loseFeature(reason string) {
	r.LostFeature, r.Finding = true, reason+r.Finding
}
