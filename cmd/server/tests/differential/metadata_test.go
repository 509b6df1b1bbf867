//go:build interop

package differential

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

var sequences = flag.Int("sequences", 300, "number of update sequences")

const requestsPerSequence = 14

// The kinds of differences.
const (
	unreadable      = "Java cannot read the stored metadata"
	onlyJavaRejects = "only Java refuses the request"
	onlyWeReject    = "only the catalog refuses the request"
	notRegistered   = "the catalog does not register a file that Java reads"
	noChange        = "only Java has a result for a commit without a change"
	otherResult     = "the results differ"
)

func TestMetadata(t *testing.T) {
	t.Parallel()
	java, counts := startJava(t), tally{}
	for seed := *firstSeed; seed < *firstSeed+*sequences; seed++ {
		s := &sequence{
			t: t, java: java, counts: counts, seed: seed, random: random{rand.New(rand.NewPCG(uint64(seed), 0))},
			noun: "table", engine: &tableEngine{}, canonical: "{}",
		}
		if seed%5 == 0 {
			s.noun, s.engine = "view", viewEngine{}
		}
		s.run()
	}
	counts.log(t)
	if *sequences >= 100 {
		counts.require(t, "requests accepted by both: table v1", "requests accepted by both: table v2", "requests accepted by both: table v3",
			"requests accepted by both: view v1", "requests refused by both", "files accepted by both", "files refused by both")
	}
}

// sequence is a table or view with its random requests.
type sequence struct {
	random
	t      *testing.T
	java   *oracle
	counts tally
	seed   int
	noun   string
	engine engine
	// stored is the catalog's metadata, and canonical is the same metadata rewritten by Java.
	stored, canonical string
	// input is the request or file being compared. change describes how it was corrupted, if at
	// all.
	input, change string
	// unchanged is true if the last accepted request left the catalog's metadata as it was.
	unchanged bool
}

func (s *sequence) run() {
	for s.stored == "" {
		switch g := newGenerator(s.random, "{}"); {
		case s.noun == "view":
			s.compareRequest("create", g.createView())
		case s.oneIn(4):
			s.compareRequest("commit", g.createTableByCommit())
		default:
			s.compareRequest("create", g.createTable())
		}
	}
	for range requestsPerSequence {
		if g := newGenerator(s.random, s.canonical); s.noun == "view" {
			s.compareRequest("commit", g.commitView())
		} else {
			s.compareRequest("commit", g.commitTable())
		}
		if s.oneIn(2) {
			s.input, s.change = s.damage(s.stored)
			if registered, canonical := s.compareFile(); registered != "" && s.oneIn(10) {
				s.stored, s.canonical = registered, canonical
			}
		}
	}
	s.input, s.change = s.stored, ""
	s.compareFile()
}

// compareRequest sends a request to both sides. The sequence continues with the catalog's result.
func (s *sequence) compareRequest(operation string, request object) {
	s.input, s.change = encode(request), ""
	if s.oneIn(4) {
		s.input, s.change = s.damage(s.input)
	}
	var ours []byte
	var err error
	if operation == "create" {
		ours, err = s.engine.create([]byte(s.input))
	} else {
		ours, err = s.engine.commit(s.t.Context(), s.stored, []byte(s.input))
	}
	theirs, javaErr := s.java.call(operation+" "+s.noun, s.stored, s.input)
	switch {
	case err != nil && !errors.As(err, new(*fault.Error)):
		s.report("the catalog responds with 500", err.Error())
	case err != nil && javaErr != nil:
		s.counts["requests refused by both"]++
	case err != nil:
		s.report(onlyWeReject, err.Error())
		s.input = theirs
		s.compareFile()
	default:
		s.compareResult(string(ours), theirs, javaErr)
	}
}

func (s *sequence) compareResult(ours, theirs string, javaErr error) {
	canonical, err := s.java.call("read "+s.noun, ours)
	if err != nil {
		s.report(unreadable, err.Error())
		return
	}
	s.unchanged = ours == s.stored
	if javaErr != nil {
		s.report(onlyJavaRejects, javaErr.Error())
	} else if s.noun == "view" && strings.Count(s.input, `"schema-id":-1`) > 1 {
		// Java compares a version with the existing ones before resolving -1, so it may add a
		// duplicate.
		s.counts["requests accepted by both: several view versions"]++
	} else {
		got, want := withoutTimes(canonical), withoutTimes(theirs)
		s.counts[fmt.Sprintf("requests accepted by both: %s v%s", s.noun, got["format-version"])]++
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if !reflect.DeepEqual(got[name], want[name]) {
				s.report(otherResult, s.describeDifference(name, got, want))
			}
		}
	}
	s.stored, s.canonical = ours, canonical
}

// unknownField matches a field that damage renamed.
var unknownField = regexp.MustCompile(`"[A-Z-]{2,}":`)

func (s *sequence) describeDifference(name string, got, want object) string {
	title := name
	if name == "refs" && want[name].(object)["main"] == nil && number(want["current-snapshot-id"]) > 0 {
		title = "refs without main"
	}
	for _, list := range []string{"schemas", "partition-specs", "sort-orders", "versions"} {
		if len(elements(got[list])) > len(elements(want[list])) && unknownField.MatchString(s.input+encode(decode[object](s.stored)[list])) {
			title += " with an item that differs in an unknown member"
		}
	}
	return fmt.Sprintf("%s\n got %s\nwant %s", title, encode(got[name]), encode(want[name]))
}

// withoutTimes decodes metadata, omitting whatever depends on clocks, randomness or hash map order.
func withoutTimes(text string) object {
	decoded := decode[object](text)
	for _, name := range []string{"table-uuid", "view-uuid", "last-updated-ms", "metadata-log"} {
		delete(decoded, name)
	}
	decoded["snapshot-log"] = fieldValues(decoded["snapshot-log"], "snapshot-id")
	decoded["version-log"] = fieldValues(decoded["version-log"], "version-id")
	for _, name := range []string{"statistics", "partition-statistics", "versions"} {
		slices.SortFunc(elements(decoded[name]), func(a, b any) int { return strings.Compare(encode(a), encode(b)) })
	}
	return decoded
}

// compareFile registers the input. If both sides accept it, it returns each side's metadata.
func (s *sequence) compareFile() (registered, canonical string) {
	served, err := s.engine.register([]byte(s.input))
	canonical, javaErr := s.java.call("read "+s.noun, cmp.Or(string(served), s.input))
	switch {
	case err != nil && javaErr != nil:
		s.counts["files refused by both"]++
	case err != nil:
		s.report(notRegistered, err.Error())
	case javaErr != nil:
		s.report(unreadable, javaErr.Error())
	default:
		s.counts["files accepted by both"]++
		return string(served), canonical
	}
	return "", ""
}

var details = regexp.MustCompile(`(?s)-?\d+|[\n{"].*`)

// report fails the test unless the difference is deliberate. Only the first of several similar
// differences is printed.
func (s *sequence) report(kind, message string) {
	name := deliberateDifference(kind, s.change+": "+message)
	if name == "" && s.unchanged && (kind == onlyJavaRejects || kind == otherResult) {
		name = deliberateDifference(noChange, s.change+": "+message)
	}
	if name != "" {
		s.counts["deliberate: "+name]++
		return
	}
	similar := fmt.Sprintf("FAULT: %s: %.150s", kind, details.ReplaceAllString(message, "_"))
	if s.counts[similar]++; s.counts[similar] == 1 {
		s.t.Errorf("seed %d: %s: [%s] %.3000s\ninput: %.3000s\nstored: %.3000s", s.seed, kind, s.change, message, s.input, s.stored)
	}
}
