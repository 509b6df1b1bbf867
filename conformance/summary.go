package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/keys"
	"github.com/onceberg/onceberg/conformance/internal/render"
	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// Summary contains the number of results of each kind.
type Summary struct {
	Pass int `json:"pass"`
	// Fail counts the failures that fail the run.
	Fail int `json:"fail"`
	// Known counts the failed and inconclusive cases listed in the baseline.
	Known int `json:"known"`
	// Quality counts the failures of Quality cases.
	Quality      int `json:"quality"`
	Inconclusive int `json:"inconclusive"`
	Skipped      int `json:"skipped"`
}

// Summary counts the results of each kind.
func (r *Report) Summary() Summary {
	n := map[string]int{}
	for _, result := range r.Results {
		n[result.content().Class()]++
	}
	return Summary{Pass: n["pass"], Fail: n["fail"], Known: n["known"], Quality: n["quality"], Inconclusive: n["inconclusive"], Skipped: n["skipped"]}
}

// Grade is the result for a group of cases, regardless of the baseline. A Quality case counts only
// toward "Safe retries", and only if its failure loses data. The key-case case never counts.
type Grade struct {
	Name string `json:"name"`
	// Meaning describes what a Pass says about the server.
	Meaning string `json:"meaning"`
	Status  Status `json:"status"`
	// Fail is the number of failed cases, out of the Total that either passed or failed.
	Fail  int `json:"fail"`
	Total int `json:"total"`
	// Coverage names the tested parts, such as "5 of 18 operations were tested".
	Coverage string `json:"coverage"`
}

const safeRetries = "Safe retries"

// losesData reports whether the result makes retries unsafe, whatever its level. A key-case failure
// doesn't, because clients repeat their keys unchanged.
func (r Result) losesData() bool {
	return r.Status == Fail && r.Harm == LostData && r.Case != "key-case"
}

// Grades returns the server's two grades: "Safe retries" (does it apply each request once?) and
// "Full" (does it pass every case that counts?). RunCatalog and RunCluster reports have a single
// grade, "Catalog" and "Cluster" respectively.
func (r *Report) Grades() []Grade {
	if r.Suite == ClusterSuite {
		return []Grade{r.grade("Cluster", "nothing acknowledged is lost, nothing is applied twice, and no read is stale", func(Result) bool { return true })}
	}
	if r.Suite == CatalogSuite {
		return []Grade{r.grade("Catalog", "the tested operations follow the specification", func(Result) bool { return true })}
	}
	safe := map[string]bool{}
	for _, c := range r.Cases {
		safe[c.ID] = c.SafeRetries
	}
	return []Grade{
		r.grade(safeRetries, "the server applies each request once, even with retries, lost responses and concurrent duplicates",
			func(result Result) bool {
				return safe[result.Case] && !keys.IsScan(result.Operation)
			}),
		r.grade("Full", "the server handles keys as the specification requires or implies",
			func(Result) bool { return true }),
	}
}

func (r *Report) grade(name, meaning string, includes func(Result) bool) Grade {
	if len(r.Only) > 0 {
		meaning = "in the selected cases"
	}
	g := Grade{Name: name, Meaning: meaning, Status: Pass}
	g.Coverage = r.coverage(includes)
	inconclusive := r.Interrupted || r.Unreachable != "" || r.skipsMainCases()
	for _, result := range r.Results {
		if !g.counts(result, includes) {
			continue
		}
		switch result.Status {
		case Fail:
			g.Fail++
			g.Total++
		case Pass:
			g.Total++
		case Inconclusive:
			inconclusive = true
		}
	}
	switch {
	case g.Fail > 0:
		g.Status = Fail
	case inconclusive || g.Total == 0:
		g.Status = Inconclusive
	}
	return g
}

// counts reports whether a result counts toward the grade. Any case that loses data counts toward
// "Safe retries".
func (g Grade) counts(result Result, includes func(Result) bool) bool {
	if g.Name == safeRetries && result.losesData() {
		return true
	}
	return result.Level != Quality && includes(result)
}

// String formats the grade as a single line.
func (g Grade) String() string { return g.format("") }

// format formats the grade as a single line, with note after the number of failures.
func (g Grade) format(note string) string {
	text := "inconclusive"
	coverageFormat := " (%s)"
	switch g.Status {
	case Fail:
		cases := "must and should cases"
		if g.Name == safeRetries {
			cases = "safety cases"
		}
		text = fmt.Sprintf("no, %d of %d %s failed%s", g.Fail, g.Total, cases, note)
		coverageFormat = "; %s"
	case Pass:
		text = "yes, " + g.Meaning
	}
	if g.Coverage != "" {
		text += fmt.Sprintf(coverageFormat, g.Coverage)
	}
	return g.Name + ": " + text
}

// knownNote explains why a grade shows more failures than the run's totals.
func (r *Report) knownNote(g Grade) string {
	if g.Fail > 0 && r.Summary().Known > 0 {
		return ", including known failures"
	}
	return ""
}

// hint returns advice if the server rejected the creation of objects that the cases need.
func (r *Report) hint() string {
	isBlocked := func(result Result) bool { return result.preventsPass() && result.wasDeniedCreation() }
	if slices.ContainsFunc(r.Results, isBlocked) {
		return "The server refused to create objects that the cases need" + parentHint + "."
	}
	return ""
}

const parentHint = ". If the server allows tables only under certain namespaces, use --parent-namespace; if it needs a location, use --base-location"

// wasDeniedTable reports whether the server rejected a table or view that the cases of an operation
// needed.
func (r *Report) wasDeniedTable(operation string) bool {
	return slices.ContainsFunc(r.Results, func(result Result) bool {
		return result.Operation == operation && result.Prerequisite != "createNamespace" && result.wasDeniedCreation()
	})
}

// rootCauses returns one sentence for each root cause shared by many failed or inconclusive cases.
// For the catalog and cluster suites, it returns findings common to several cases. Those are not
// necessarily the most important bugs, so they appear only in the JSON report.
func (r *Report) rootCauses() (causes []string) {
	if r.Suite == CatalogSuite || r.Suite == ClusterSuite {
		return r.catalogCauses()
	}
	var ignoring []string
	for _, op := range r.Operations {
		if op.IgnoresKey {
			ignoring = append(ignoring, op.ID)
		}
	}
	if r.Lifetime == "" {
		causes = append(causes, "GET /v1/config has no valid top-level "+rest.LifetimeField+", so clients send no keys.")
	}
	if len(ignoring) > 0 {
		verb := "operations ignore"
		if len(ignoring) == 1 {
			verb = "operation ignores"
		}
		causes = append(causes, fmt.Sprintf("%d %s the key: %s. The server executes their retries again.",
			len(ignoring), verb, strings.Join(ignoring, ", ")))
	}
	failing := slices.DeleteFunc(slices.Clone(r.Operations), func(op Operation) bool { return op.Problem == "" })
	for _, same := range render.GroupBy(failing, func(op Operation) string { return op.Problem }) {
		problem, affected := same[0].Problem, rest.Map(same, func(op Operation) string { return op.ID })
		text := fmt.Sprintf("%s could not be tested: %s", strings.Join(affected, ", "), problem)
		if slices.ContainsFunc(affected, r.wasDeniedTable) {
			text += parentHint
		}
		causes = append(causes, text)
	}
	return causes
}

// hasRootCause reports whether rootCauses explains the result.
func (r *Report) hasRootCause(result Result) bool {
	return slices.ContainsFunc(r.Operations, func(op Operation) bool {
		return op.ID == result.Operation &&
			(op.IgnoresKey && result.Status == Fail || op.Problem != "" && result.Status == Inconclusive)
	})
}

// notes returns the findings of skipped and passed cases. Cases with the same finding share a note.
func (r *Report) notes() (notes []render.Note) {
	for _, same := range render.GroupBy(r.Results, func(result Result) string { return fmt.Sprint(result.Status, result.LostFeature, result.Finding) }) {
		if first := same[0]; first.Finding != "" && !first.LostFeature && first.Status != Fail && first.Status != Inconclusive {
			notes = append(notes, render.Note{Status: string(first.Status), Finding: first.Finding, Cases: rest.Map(same, Result.name)})
		}
	}
	return notes
}
