//go:build corpus

package golden

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/onceberg/onceberg/generator"
	"github.com/onceberg/onceberg/generator/plan"
	"github.com/onceberg/onceberg/generator/report"
	"github.com/onceberg/onceberg/internal/testkit/upstream"
)

// specServer is a running server for one spec, with random requests for its operations.
type specServer struct {
	name string
	*generator.Analysis
	*harness
	requests map[string][]members // by operationId
}

// reception records how the handlers treated a request.
type reception struct {
	Response servedResponse
	Function string               // empty if the handlers rejected the request
	Variants map[string][2]string // union and chosen variant, by position in the input
}

// TestCorpusDiffExplainsRejectedRequests sends the same random requests to the handlers of two
// related specs. If the old handlers accept a request, either the new ones pass it to the same
// functions, or gen diff names the field or union responsible. It compares consecutive releases,
// and each proposal or copy with the newest release, in both directions.
func TestCorpusDiffExplainsRejectedRequests(t *testing.T) {
	t.Parallel()
	names := slices.Concat(upstream.Files, upstream.Find(t, "corpus/prs"),
		[]string{"corpus/family/lakekeeper-rest-catalog.yaml", "corpus/family/duckdb-vendored.yaml"})
	var servers []specServer
	for _, name := range names {
		a, h := startServer(t, upstream.Spec(t, name), true)
		s := specServer{name, a, h, map[string][]members{}}
		for _, op := range a.Plan.Operations {
			s.requests[op.ID] = s.randomRequests(op)
		}
		servers = append(servers, s)
	}
	affected := 0
	for i := 1; i < len(servers); i++ {
		neighbour := servers[0]
		if i < len(upstream.Files) {
			neighbour = servers[i-1]
		}
		affected += compareServers(t, servers[i], neighbour) + compareServers(t, neighbour, servers[i])
	}
	if affected == 0 {
		t.Error("no request behaved differently between the specs, want at least one")
	}
}

// compareServers checks the requests that old accepts, and returns how many of them new treats
// differently.
func compareServers(t *testing.T, old, new specServer) (affected int) {
	t.Helper()
	diff, err := report.CompareWithCode(old.Analysis, new.Analysis)
	if err != nil {
		t.Fatal(err)
	}
	accepted := 0
	for _, op := range old.Plan.Operations {
		// The old handlers may also accept values that only the new spec names.
		for _, request := range slices.Concat(old.requests[op.ID], new.requests[op.ID]) {
			before := old.receive(t, request)
			if !strings.EqualFold(before.Function, op.ID) {
				continue
			}
			accepted++
			after := new.receive(t, request)
			places := placesOfDifference(op, before, after)
			if places == nil {
				continue
			}
			affected++
			if !namesAny(diff, op.ID, places) {
				t.Errorf("%s to %s, %s: gen diff names none of %q; the response is %s", old.name, new.name, op.ID, places, after.Response.Body)
				break
			}
		}
	}
	t.Logf("%s to %s: %d requests accepted, %d affected, %d changes listed", old.name, new.name, accepted, affected, len(diff.Requests))
	if accepted < len(old.Plan.Operations) {
		t.Error("the old handlers accept too few requests")
	}
	return affected
}

func (s specServer) randomRequests(op plan.Operation) (requests []members) {
	random := rapid.Custom(func(t *rapid.T) members {
		rapid.Bool().Draw(t, "unused") // rapid needs a draw
		w := &requestWriter{t: t, values: instances{doc: s.Read}}
		if !w.write(op.Method, op.Path, s.Read.Root.At("paths", op.Path)) {
			return nil
		}
		return members{"Method": op.Method, "Target": w.Target, "Header": w.Header, "Body": w.Body, "Visits": true}
	})
	count := *seeds
	if op.Method != http.MethodPost {
		count /= 5
	}
	for seed := range count {
		if request := random.Example(seed); request != nil {
			requests = append(requests, request)
		}
	}
	return requests
}

func (s specServer) receive(t *testing.T, request members) (r reception) {
	t.Helper()
	if err := s.exchange(request, &r); err != nil {
		t.Fatal(err)
	}
	return r
}

var refusedPlace = regexp.MustCompile(`^(?:Field|\w+ parameter) (\S+)`)

// placesOfDifference returns candidate names, at least one of which gen diff must list. It returns
// nil if both servers treated the request alike.
func placesOfDifference(op plan.Operation, before, after reception) []string {
	if after.Function == before.Function {
		for _, at := range sortedKeys(before.Variants) { // the outermost union comes first
			old, new := before.Variants[at], after.Variants[at]
			if old[0] == new[0] && old[1] != new[1] {
				return []string{old[0]}
			}
		}
		return nil
	}
	var refusal struct{ Error struct{ Message string } }
	json.Unmarshal(after.Response.Body, &refusal)
	match := refusedPlace.FindStringSubmatch(refusal.Error.Message)
	if match == nil {
		return []string{op.Path, "request body"}
	}
	return strings.Split(strings.TrimPrefix(match[1], "/"), "/") // the field, or a field that contains it
}

func namesAny(diff report.Diff, operation string, places []string) bool {
	for _, c := range diff.Requests {
		listed := strings.ToLower(strings.TrimRight(c.Place, "[].*"))
		isListed := func(place string) bool { return place != "" && strings.HasSuffix(listed, strings.ToLower(place)) }
		if slices.Contains(c.Operations, operation) && slices.ContainsFunc(places, isListed) {
			return true
		}
	}
	return false
}
