package runner

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"net/http"
	"regexp"
	"strings"
)

// Facts describes a problem in fields, so that no code depends on how its finding is worded. All
// fields are optional.
type Facts struct {
	// Topic is a fixed ID for a bug that looks the same in every operation.
	Topic string
	// Variant is the ID of the request variant that failed.
	Variant string
	// Pointer is the JSON pointer of the incorrect field, and IsMissing is true if it is absent.
	Pointer   string
	IsMissing bool
	// WantedStatus is the status that the server should have returned.
	WantedStatus int
	// Headline is the main problem, if the finding goes on to list steps or further problems.
	Headline string
	// Prerequisite is the operationId of the setup request whose failure ended the case.
	Prerequisite string
}

// WithFacts replaces the facts of the problem. It returns o.
func (o *Outcome) WithFacts(facts Facts) *Outcome {
	o.facts = facts
	return o
}

// WantStatus states the status that the server should have returned. It returns o.
func (o *Outcome) WantStatus(status int) *Outcome {
	o.facts.WantedStatus = status
	return o.Wantf("%d", status)
}

const messageWords = 4 // error message words used in a signature; later ones often name an object

var (
	// variablePart matches quoted text, the kind of an object, and words that look like a name, a
	// path or a number.
	variablePart = regexp.MustCompile(`"[^"]*"|'[^']*'|\b(?i:table|view)\b|\S*([\d_/]|\w\.\w)\S*`)
	word         = regexp.MustCompile(`\pL+`)
	formatPrefix = regexp.MustCompile(`^v\d-`)
)

// Signature returns an opaque value that is equal for results that probably have the same cause. It
// ignores the request and the names of objects, because one bug shows up in many of them. If
// the suite knows the cause of a failure, the signature is that Cause.
func (r Result) Signature(operation, caseID string) string {
	if r.Status == Fail && r.Cause != "" {
		return string(r.Cause)
	}
	hash := fnv.New64a()
	hash.Write([]byte(r.probableCause(operation, caseID)))
	return fmt.Sprintf("%016x", hash.Sum64())
}

func (r Result) probableCause(operation, caseID string) string {
	facts := r.Facts
	isGenericError := r.ErrorStatus == http.StatusInternalServerError || r.ErrorStatus == http.StatusNotAcceptable
	switch {
	case strings.HasPrefix(caseID, "omit-") && r.Status == Fail:
		// A server may use one message for all missing fields.
		return caseID[strings.LastIndex(caseID, ".")+1:]
	case strings.HasPrefix(caseID, "values") && facts.Variant != "":
		return facts.Variant // several operations can have the same variant
	case facts.Topic != "":
		return facts.Topic
	case isGenericError && r.Harm == WrongStatus:
		return fmt.Sprint(r.ErrorStatus, " instead of ", facts.WantedStatus)
	case r.ErrorStatus != 0 && r.Harm != LostData && facts.Pointer == "":
		message := word.FindAllString(variablePart.ReplaceAllString(r.errorMessage, ""), messageWords)
		if len(message) == 0 {
			message = []string{operation, string(r.Harm)}
		}
		return fmt.Sprint(r.ErrorStatus, r.ErrorType, message)
	case strings.Contains(caseID, "invalid-"), strings.HasSuffix(caseID, "-unmet"):
		return formatPrefix.ReplaceAllString(caseID, "") // each missing check is a separate bug
	case strings.HasPrefix(caseID, "race-"):
		return "race of " + operation // a missing lock has many effects
	case strings.HasPrefix(operation, "list") && r.Harm == WrongData:
		if facts.WantedStatus != 0 {
			return fmt.Sprint("list instead of ", facts.WantedStatus)
		}
		return operation
	case facts.Pointer != "":
		field, _, _ := strings.Cut(strings.TrimPrefix(facts.Pointer[1:], "metadata/"), "/")
		return fmt.Sprint("/", field, r.Harm == WrongDetail)
	case facts.WantedStatus != 0 && r.Harm == LostData:
		return fmt.Sprint("applied instead of ", facts.WantedStatus)
	case facts.WantedStatus != 0:
		return fmt.Sprint(operation, facts.WantedStatus) // each operation has its own checks
	case r.ErrorStatus != 0:
		return fmt.Sprint(r.Harm, r.ErrorStatus) // the error names the object that was lost
	}
	// Otherwise, problems belong together if they read the same apart from names and numbers.
	return fmt.Sprint(r.Harm, Wording(operation, cmp.Or(facts.Headline, r.Finding)))
}

// Wording returns a finding without its operation, names and numbers.
func Wording(operation, finding string) string {
	return variablePart.ReplaceAllString(strings.ReplaceAll(finding, operation, ""), "")
}
