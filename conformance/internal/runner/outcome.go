package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// Level is the importance of a case, as in conformance.Level.
type Level string

// Values of Level.
const (
	Must    Level = "must"
	Should  Level = "should"
	Quality Level = "quality"
)

// Status is the result of a case, as in conformance.Status.
type Status string

// Values of Status.
const (
	Pass         Status = "pass"
	Fail         Status = "fail"
	Inconclusive Status = "inconclusive"
	Skipped      Status = "skipped"
)

// Outcome is an error that ends a case with a status.
type Outcome struct {
	Status           Status
	level            Level // overrides the case's level; optional
	overridesQuality bool  // level applies even in a Quality case
	finding          string
	facts            Facts
	harm             Harm
	symptoms         []string
	mark             rest.Mark
	cause            Cause
}

func (o *Outcome) Error() string { return o.finding }

// Failf returns the *Outcome of a failed case.
func Failf(format string, args ...any) *Outcome { return FailAt("", format, args...) }

// FailAt is like Failf, but overrides the case's level unless level is empty.
func FailAt(level Level, format string, args ...any) *Outcome {
	return Harm("").Failf(format, args...).At(level)
}

// Skipf returns the *Outcome of a case that does not apply to the server.
func Skipf(format string, args ...any) error {
	return &Outcome{Status: Skipped, finding: fmt.Sprintf(format, args...)}
}

// SkipForOptions returns the *Outcome of a case that needs different options to run. It says
// nothing about the server, so baselines ignore it.
func SkipForOptions(reason string) error {
	return &Outcome{Status: Skipped, finding: reason, symptoms: []string{Transient}}
}

// Passf returns the *Outcome of a case that passes with a remark.
func Passf(format string, args ...any) *Outcome {
	return &Outcome{Status: Pass, finding: fmt.Sprintf(format, args...)}
}

// Repeatsf returns the *Outcome of a case that is skipped because another case reports its failure.
func Repeatsf(format string, args ...any) error {
	return &Outcome{Status: Skipped, finding: fmt.Sprintf(format, args...), symptoms: []string{Repeated}}
}

// Result is the result of a case.
type Result struct {
	Level     Level
	Status    Status
	Finding   string
	Facts     Facts
	Exchanges []rest.Exchange // only if the case fails or is inconclusive
	Commands  []string        // likewise
	Harm      Harm            // only if the case fails
	Symptoms  []string
	Duration  time.Duration
	// ErrorStatus and ErrorType describe the error response that the finding is about, if there is
	// one.
	ErrorStatus  int
	ErrorType    string
	errorMessage string

	mark rest.Mark

	Cause Cause // of a failure, if the suite knows it
}

// NewResult converts the error returned by a case into a Result.
func NewResult(level Level, err error) Result {
	if err == nil {
		return Result{Level: level, Status: Pass}
	}
	r := Result{Level: level, Status: Inconclusive, Finding: err.Error()}
	if o, ok := errors.AsType[*Outcome](err); ok {
		r.Status, r.Harm, r.Symptoms = o.Status, o.harm, slices.Compact(slices.Sorted(slices.Values(o.symptoms)))
		r.mark = o.mark
		r.Facts = o.facts
		r.Cause = o.cause
		if o.level != "" && (level != Quality || o.overridesQuality) {
			r.Level = o.level
		}
	}
	if failed, ok := errors.AsType[*prerequisiteError](err); ok && r.Status == Inconclusive {
		r.Facts.Prerequisite = failed.operation
		r.setError(failed.response)
	}
	if r.Status == Fail && r.Harm == "" {
		if r.Harm = WrongData; r.Level == Quality {
			r.Harm = WrongDetail
		}
	}
	return r
}

// IsSerious reports whether the result is inconclusive or a failure above the Quality level.
func (r Result) IsSerious() bool {
	return r.Status == Inconclusive || r.Status == Fail && r.Level != Quality
}

// Compare returns a positive number if r is worse than other, and a negative number if it is
// better.
func (r Result) Compare(other Result) int {
	order := []Status{Skipped, Pass, Inconclusive, Fail}
	counts := func(r Result) int { // a quality finding must not hide an inconclusive result
		if r.IsSerious() {
			return 1
		}
		return 0
	}
	return cmp.Or(counts(r)-counts(other), slices.Index(order, r.Status)-slices.Index(order, other.Status),
		r.Harm.Rank()-other.Harm.Rank(), r.Level.Rank()-other.Level.Rank())
}

// IsWorse reports whether outcome a is worse than outcome b, for a case at the given level.
func IsWorse(level Level, a, b error) bool {
	return NewResult(level, a).Compare(NewResult(level, b)) > 0
}
