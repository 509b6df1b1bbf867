package render

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/runner"
)

const messageWords = 4 // of an error message in a symptom; the later words often name an object

var (
	// quotedError matches an error as rest.Response.String writes it, with its status, type and message.
	quotedError  = regexp.MustCompile(`\b([45]\d\d) [A-Z][A-Za-z ]+(?:\(([\w.$]*): (.*))?`)
	errorType    = regexp.MustCompile(`error type "[^"]*"`)
	wantedStatus = regexp.MustCompile(`; want \d+`)
	// memberPath matches the first member of a JSON pointer into the metadata, or of a fact in the model of a sequence.
	memberPath = regexp.MustCompile(`(?:^| )(?:/metadata)?/([a-z][a-z-]+)|, ([a-z-]+)\S* is "`)
	// variablePart matches quoted text, the kind of an object, and words with the signs of a name, a path or a number.
	variablePart = regexp.MustCompile(`"[^"]*"|'[^']*'|\b(?i:table|view)\b|\S*([\d_/]|\w\.\w)\S*`)
	word         = regexp.MustCompile(`\pL+`)
	formatPrefix = regexp.MustCompile(`^v\d-`)
)

// symptomKey is equal for results that probably have the same cause. It leaves out the case, the request and the names
// of objects, because one fault shows in many of them.
func (r *Report) symptomKey(result Result) string {
	if !r.OwnCases {
		if key := result.errorKey(); key != "" {
			return fmt.Sprint(result.Status, result.Label(), result.Case, key)
		}
		return fmt.Sprint(result.Status, result.Label(), runner.MaskNamespaces(result.Finding))
	}
	text, _, _ := strings.Cut(result.Finding, ". Also")
	text, _, _ = strings.Cut(text, ". Steps (")
	return fmt.Sprint(result.Known, result.IsNewCase, " ", symptomOf(result, text))
}

func symptomOf(result Result, text string) string {
	quoted, member := quotedError.FindStringSubmatch(text), memberPath.FindStringSubmatch(text)
	switch {
	case strings.HasPrefix(result.Case, "omit-") && result.Status == runner.Fail:
		return result.Case[strings.LastIndex(result.Case, ".")+1:] // a server can have one message for all missing members
	case strings.HasPrefix(result.Case, "values") && result.Status == runner.Fail:
		return strings.Split(text, ": ")[0] // the name of the variant, which several operations can have
	case strings.HasPrefix(text, "response 500, "):
		return "the body of a 500" // one handler usually writes them all
	case errorType.MatchString(text):
		return errorType.FindString(text)
	case quoted != nil && (quoted[1] == "500" || quoted[1] == "406") && result.Harm == runner.WrongStatus:
		return quoted[1] + wantedStatus.FindString(text)
	case quoted != nil && result.Harm != runner.LostData:
		message := word.FindAllString(variablePart.ReplaceAllString(quoted[3], ""), messageWords)
		if len(message) == 0 {
			message = []string{result.Operation, string(result.Harm)}
		}
		return fmt.Sprint(quoted[1], quoted[2], message)
	case strings.Contains(result.Case, "invalid-"), strings.HasSuffix(result.Case, "-unmet"):
		return formatPrefix.ReplaceAllString(result.Case, "") // each missing check is a fault of its own
	case strings.HasPrefix(result.Case, "race-"):
		return "race of " + result.Operation // a missing lock has many effects
	case strings.HasPrefix(text, "the list of the namespaces"):
		return "listNamespaces"
	case strings.HasPrefix(result.Operation, "list") && result.Harm == runner.WrongData:
		return cmp.Or(wantedStatus.FindString(text), result.Operation)
	case member != nil && !strings.HasPrefix(result.Case, "repeat-"): // a second execution can change any member
		return fmt.Sprint(member[1], member[2], result.Harm == runner.WrongDetail)
	case wantedStatus.MatchString(text):
		return result.Operation + wantedStatus.FindString(text) // each operation has its own checks
	}
	text, _, _ = strings.Cut(strings.TrimPrefix(text, result.Operation), " (")
	return fmt.Sprint(result.Harm, variablePart.ReplaceAllString(text, ""))
}
