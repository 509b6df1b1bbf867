package stubs

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/document"
	"github.com/onceberg/onceberg/generator/plan"
)

// maxSimilarNames limits the IDs in a suggestion. A name that matches more is too vague.
const maxSimilarNames = 5

// checkOperations reports every unknown operation ID, with the operations that it may stand for.
func checkOperations(ids []string, a *generator.Analysis, settings generator.Settings) error {
	var errs []error
	for _, id := range joinRoutes(ids) {
		if _, found := a.Plan.Find(id); found {
			continue
		}
		problem := fmt.Sprintf("the spec has no operation %q", id)
		if len(settings.Only) > 0 {
			problem = fmt.Sprintf("operation %q is not listed under %s", id, settings.Source.Name("only"))
		}
		errs = append(errs, fmt.Errorf("%s; %s", problem, suggest(id, a)))
	}
	return errors.Join(errs...)
}

// joinRoutes rejoins a method and a path that the shell has split into two arguments.
func joinRoutes(args []string) (joined []string) {
	for _, arg := range args {
		last := len(joined) - 1
		if last >= 0 && strings.HasPrefix(arg, "/") && slices.Contains(document.Methods, strings.ToLower(joined[last])) {
			joined[last] += " " + arg
		} else {
			joined = append(joined, arg)
		}
	}
	return joined
}

// suggest returns the advice for an argument that is not an operation ID.
func suggest(typed string, a *generator.Analysis) string {
	if ids := operationsWithTag(typed, a.Read); len(ids) > 0 {
		return "for the operations with that tag, name " + strings.Join(ids, " ")
	}
	if advice := suggestForRoute(typed, a.Plan.Operations); advice != "" {
		return advice
	}
	if strings.Contains(typed, ",") {
		return "separate operations with spaces, not commas"
	}
	var quoted []string
	for _, id := range similarIDs(typed, a.Plan.Operations) {
		quoted = append(quoted, strconv.Quote(id))
	}
	if len(quoted) == 0 || len(quoted) > maxSimilarNames {
		return `"gen report" lists the operations`
	}
	return "did you mean " + strings.Join(quoted, " or ") + "?"
}

// operationsWithTag returns the IDs of the operations with a tag, quoted for a shell if necessary.
func operationsWithTag(tag string, spec *document.Document) (ids []string) {
	for _, op := range spec.Operations() {
		if !slices.ContainsFunc(op.Get("tags").Strings(), func(other string) bool { return fold(other) == fold(tag) }) {
			continue
		}
		id := op.Get("operationId").Str()
		if strings.ContainsAny(id, " '&()<>|;*?[]{}#") {
			id = strconv.Quote(id)
		}
		ids = append(ids, id)
	}
	return ids
}

// suggestForRoute names the operation for "METHOD /path". If the method is missing or wrong, it
// names all operations on the path. It returns "" if no path matches.
func suggestForRoute(typed string, operations []plan.Operation) string {
	method, path, isRoute := strings.Cut(typed, "/")
	if !isRoute {
		return ""
	}
	var onPath []string
	for _, op := range operationsOnPath(path, operations) {
		if strings.EqualFold(op.Method, strings.TrimSpace(method)) {
			return fmt.Sprintf("did you mean %q?", op.ID)
		}
		onPath = append(onPath, fmt.Sprintf("%q for %s", op.ID, op.Method))
	}
	if len(onPath) == 0 {
		return ""
	}
	return "that path has " + strings.Join(onPath, ", ")
}

// operationsOnPath returns the operations whose path template fits path best. The path may have
// values or other names in place of the parameters, and may omit Iceberg's optional prefix.
func operationsOnPath(path string, operations []plan.Operation) []plan.Operation {
	return closest(operations, func(op plan.Operation) (int, bool) {
		if differences, ok := comparePaths(path, op.Path); ok {
			return differences, true
		}
		return comparePaths(path, strings.Replace(op.Path, "/{prefix}/", "/", 1))
	})
}

// comparePaths reports whether a path fits a template, and in how many parameters they differ.
func comparePaths(path, template string) (differences int, ok bool) {
	got := strings.Split(strings.Trim(path, "/"), "/")
	want := strings.Split(strings.Trim(template, "/"), "/")
	if len(got) != len(want) {
		return 0, false
	}
	for i := range want {
		_, suffix, isParameter := strings.Cut(want[i], "}") // as in {id}:cancel
		switch {
		case got[i] == want[i]:
		case !isParameter || !strings.HasSuffix(got[i], suffix):
			return 0, false
		case suffix != "":
			differences++
		default:
			differences += 2 // a bare parameter matches anything, so it is weaker evidence
		}
	}
	return differences, true
}

// similarIDs returns the IDs that typed spells differently, abbreviates or misspells, whichever of
// these applies first.
func similarIDs(typed string, operations []plan.Operation) (ids []string) {
	typed = fold(typed)
	maxTypos := min(2, len([]rune(typed))/3)
	similar := closest(operations, func(op plan.Operation) (int, bool) {
		typos := editDistance(typed, fold(op.ID))
		switch {
		case typos == 0:
			return 0, true
		case abbreviates(typed, op.ID):
			return 1, true
		}
		return 1 + typos, typos <= maxTypos
	})
	for _, op := range similar {
		ids = append(ids, op.ID)
	}
	return ids
}

// closest returns the operations with the lowest distance, among those for which it reports true.
func closest(operations []plan.Operation, distance func(plan.Operation) (int, bool)) []plan.Operation {
	byDistance := map[int][]plan.Operation{}
	for _, op := range operations {
		if d, ok := distance(op); ok {
			byDistance[d] = append(byDistance[d], op)
		}
	}
	if len(byDistance) == 0 {
		return nil
	}
	return byDistance[slices.Min(slices.Collect(maps.Keys(byDistance)))]
}

// abbreviates reports whether id contains the folded text at the start of one of its words.
func abbreviates(text, id string) bool {
	if len(text) < 3 {
		return false
	}
	previous := ' '
	for i, r := range id {
		startsWord := unicode.IsUpper(r) || !unicode.IsLetter(previous)
		if startsWord && strings.HasPrefix(fold(id[i:]), text) {
			return true
		}
		previous = r
	}
	return false
}

// fold removes the differences between spellings such as createTable and create-table.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" -_.", r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// editDistance returns the Levenshtein distance of two strings.
func editDistance(a, b string) int {
	want := []rune(b)
	row := make([]int, len(want)+1)
	for i := range row {
		row[i] = i
	}
	for _, got := range a {
		previous := slices.Clone(row)
		row[0]++
		for i := range want {
			aligned := previous[i]
			if got != want[i] {
				aligned++
			}
			row[i+1] = min(aligned, row[i]+1, previous[i+1]+1)
		}
	}
	return row[len(want)]
}
