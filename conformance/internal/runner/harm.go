package runner

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// Harm is the consequence of a failure for users, as in conformance.Harm.
type Harm string

// Values of Harm.
const (
	LostData       Harm = "lost-data"
	WrongData      Harm = "wrong-data"
	RefusedRequest Harm = "refused-request"
	WrongStatus    Harm = "wrong-status"
	WrongDetail    Harm = "wrong-detail"
)

// Rank returns a higher number for a worse harm, and 0 for any other text.
func (h Harm) Rank() int {
	return 1 + slices.Index([]Harm{WrongDetail, WrongStatus, RefusedRequest, WrongData, LostData}, h)
}

// Rank returns a higher number for a more important level, and 0 for any other text.
func (l Level) Rank() int { return 1 + slices.Index([]Level{Quality, Should, Must}, l) }

// Failf returns the outcome of a case that fails with this harm. The status of each response among the arguments is a symptom.
// The first response is the wrong one, unless About names another.
func (h Harm) Failf(format string, args ...any) *Outcome {
	o := &Outcome{Status: Fail, harm: h, finding: fmt.Sprintf(format, args...), mark: findMark(args)}
	for _, arg := range args {
		if got, ok := arg.(rest.Response); ok {
			o.symptoms = append(o.symptoms, strconv.Itoa(got.Status))
		}
	}
	return o
}

// At replaces the level of the case, unless the level is empty. It returns o.
func (o *Outcome) At(level Level) *Outcome {
	o.level = level
	return o
}

// ServerErrorf returns the outcome of a valid request that gets 500. It has the level Should in each case.
func ServerErrorf(format string, args ...any) *Outcome {
	o := RefusedRequest.Failf(format, args...).At(Should)
	o.overridesQuality = true
	return o
}

// variableText matches the parts of a symptom that differ between runs or would break a line of a baseline.
var variableText = regexp.MustCompile(`[^A-Za-z/._-]+`)

// With adds symptoms, such as the JSON pointer of a wrong member. It returns o.
func (o *Outcome) With(symptoms ...string) *Outcome {
	for _, s := range symptoms {
		o.symptoms = append(o.symptoms, variableText.ReplaceAllString(s, "*"))
	}
	return o
}

// WithSymptomsOf adds the symptoms of a result. It returns o.
func (o *Outcome) WithSymptomsOf(r Result) *Outcome {
	o.symptoms = append(o.symptoms, r.Symptoms...)
	return o
}

// Failure begins a symptom that describes one whole failure of a race. A race can fail in another way at each run, so
// its line in a baseline lists all known ways.
const Failure = "failure:"

// failureSymptom describes a failure by the parts of the case in which it occurs, and by its level, harm and symptoms.
// It leaves out JSON pointers and the statuses of successes, which depend on the winner of a race.
func (r Result) failureSymptom(parts ...string) string {
	words := append(slices.Clone(parts), string(r.Level), string(r.Harm))
	for _, symptom := range r.Symptoms {
		if !strings.HasPrefix(symptom, At+"/") && !strings.HasPrefix(symptom, "2") {
			words = append(words, symptom)
		}
	}
	return Failure + strings.Join(words, ",")
}

// WithFailure adds the failure of a part of the case as one symptom. It returns o.
func (o *Outcome) WithFailure(r Result, part string) *Outcome {
	o.symptoms = append(o.symptoms, r.failureSymptom(part))
	return o
}

// At begins a symptom that is the JSON pointer of a wrong member. Earlier releases wrote less exact pointers without it.
const At = "at"

// Symptoms that describe how much a case has checked.
const (
	Complete = "complete"  // the case has tested all of its parts
	Untested = "untested:" // begins the name of a part that the case could not test
	Repeated = "repeated"  // the case is skipped because another case reports its failure
)

var separators = regexp.MustCompile(`[\s#]+`)

// Except names the parts of the case that it could not test, so that a baseline notices further ones. It returns o.
func (o *Outcome) Except(parts ...string) *Outcome {
	if len(parts) == 0 {
		o.symptoms = append(o.symptoms, Complete)
	}
	for _, part := range parts {
		o.symptoms = append(o.symptoms, Untested+separators.ReplaceAllString(part, "_"))
	}
	return o
}

// Transient is the symptom of a case that is inconclusive because of throttling, an outage or an expired token.
const Transient = "transient"

// Transientf returns the outcome of a case that is inconclusive for a reason that can be gone in the next run.
func Transientf(format string, args ...any) error {
	return &Outcome{Status: Inconclusive, finding: fmt.Sprintf(format, args...), symptoms: []string{Transient}}
}

// DependsOnTiming reports whether a case can have different symptoms in two runs on the same server.
func DependsOnTiming(caseID string) bool {
	return strings.Contains("-"+caseID, "-race-") || slices.Contains([]string{"concurrent", "disconnect", "history"}, caseID)
}
