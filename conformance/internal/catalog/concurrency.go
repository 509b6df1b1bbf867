package catalog

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/internal/wait"
)

// rounds is how many times a case repeats its concurrent requests, since a race may not show up on
// the first try.
const rounds = 4

const concurrencySource = tableSpec + "Optimistic Concurrency"

var concurrencyCases = []definition{
	newCase("updateTable/race-properties", must, concurrencySource, "no acknowledged concurrent commit is lost",
		func(r *caseRun) { r.testNoLostCommit(rest.Tables) }),
	newCase("replaceView/race-properties", must, viewSpec+"Metadata Location", "no acknowledged concurrent commit is lost",
		func(r *caseRun) { r.testNoLostCommit(rest.Views) }),
	newCase("updateProperties/race-properties", should, "", "no acknowledged concurrent update is lost", func(r *caseRun) {
		name := r.newNamespaceWithProperties()
		r.expectNoLostUpdate(func() jsonObject { return r.loadProperties(name) }, func(n int) rest.Request {
			return propertiesRequest(name, fmt.Sprintf(`{"removals":[],"updates":{"conform.%d":"1"}}`, n))
		})
	}),
	newCase("updateTable/race-appends", must, "schema AssertRefSnapshotId", "only one of several concurrent appends to the same snapshot succeeds", func(r *caseRun) {
		o := r.newTableWithSnapshots(1)
		r.raceAppends(func(_ int, commits []any) rest.Request { return rest.Post(o.path(), commits[0]) }, o)
	}),
	newCase("commitTransaction/race-appends", must, "", "only one of several conflicting transactions succeeds, and it changes all of its tables", func(r *caseRun) {
		a, b := r.newTablePair()
		r.prepare(transaction(a.appendRequest(1).Body, b.appendRequest(1).Body))
		r.raceAppends(func(i int, commits []any) rest.Request { return transaction(commits[i%2], commits[1-i%2]) }, a, b)
	}),
	newCase("createNamespace/race-create", must, "response 409", "only one of several concurrent creates with the same name succeeds", func(r *caseRun) {
		for range rounds {
			q := rest.CreateNamespaceRequest(r.NewNamespaceName(), nil)
			r.findWinner(r.sendConcurrently(func(int) rest.Request { return q }))
		}
	}),
	newCase("createTable/race-create", must, "response 409", "only one of several concurrent creates with the same name succeeds",
		func(r *caseRun) { r.raceCreations(rest.Tables) }),
	newCase("createView/race-create", must, "response 409", "only one of several concurrent creates with the same name succeeds",
		func(r *caseRun) { r.raceCreations(rest.Views) }),
	newCase("renameTable/race-rename", must, "", "only one of several concurrent renames of a table succeeds", func(r *caseRun) {
		o := r.newObject(rest.Tables)
		source := o.sibling(rest.Tables, "source")
		r.prepare(o.renameRequest(source))
		target := func(i int) *object { return o.sibling(rest.Tables, fmt.Sprint("n", i)) }
		if winner := r.findWinner(r.sendConcurrently(func(i int) rest.Request { return source.renameRequest(target(i)) })); winner >= 0 {
			r.expectNames("the list of tables", r.listAll(o.listRequest()), target(winner).fullName())
		}
	}),
}

// sendConcurrently sends Options.Duplicates requests at the same time.
func (r *caseRun) sendConcurrently(newRequest func(i int) rest.Request) []rest.Response {
	requests := make([]rest.Request, r.Options.Duplicates)
	for i := range requests {
		requests[i] = newRequest(i)
	}
	return r.race(0, requests...)
}

// race sends the requests concurrently, staggering their starts by gap. It never retries, because
// the retry of an applied request could be rejected.
func (r *caseRun) race(gap time.Duration, requests ...rest.Request) []rest.Response {
	for _, q := range requests {
		if r.end(r.RequireAdvertised(q.Operation().ID)); slices.Contains(r.routes.missingOperations(r.Session), q.Operation().ID) {
			r.skipMissing(q.Operation().ID)
		}
	}
	responses := make([]rest.Response, len(requests))
	start := make(chan struct{})
	var running sync.WaitGroup
	for i, q := range requests {
		running.Go(func() {
			<-start
			_ = wait.For(r.Ctx, time.Duration(i)*gap) // SendOnce handles cancellation
			responses[i] = r.SendOnce(q, rest.SendOptions{Note: fmt.Sprint(rest.ConcurrentNote, " ", i+1)})
		})
	}
	close(start)
	running.Wait()
	processed := 0
	for _, got := range responses {
		r.end(got.Err) // the server may still apply the request
		if got.Status == http.StatusInternalServerError || got.Field("error", "type") == "ServiceFailureException" {
			r.noteFailure(got, "a concurrent request got a server error, so its client cannot know the outcome")
		}
		if !isThrottledOrDenied(got) {
			processed++
		}
	}
	r.contenders = append(r.contenders, processed)
	if processed < 2 && r.Err == nil {
		r.end(wait.For(r.Ctx, 3*rest.MinPause)) // let a rate limit recover
	}
	return responses
}

// isThrottledOrDenied reports whether the server rejected a request because of load or because of
// the caller's identity.
func isThrottledOrDenied(got rest.Response) bool { return got.IsThrottled() || got.IsCallerSpecific() }

// findWinner returns the index of the only success among conflicting requests, or -1.
func (r *caseRun) findWinner(responses []rest.Response) int {
	successes := slices.DeleteFunc(slices.Clone(responses), func(got rest.Response) bool { return !got.OK() })
	switch {
	case len(successes) > 1:
		r.inspect(successes[1])
		r.lostf("%d of %d conflicting requests succeeded; at most one may", len(successes), len(responses))
	case len(successes) == 0 && !slices.ContainsFunc(responses, isThrottledOrDenied):
		// The clients can retry, so this is safe.
		r.notef(quality, "none of %d conflicting requests succeeded: %v", len(responses), responses[0])
	}
	return slices.IndexFunc(responses, rest.Response.OK)
}

func (r *caseRun) testNoLostCommit(k rest.Kind) {
	o := r.newObject(k)
	r.expectNoLostUpdate(func() jsonObject { return rest.AsObject(r.load(o)["properties"]) },
		func(n int) rest.Request { return o.commitRequest("", setNumbered(n)) })
}

// expectNoLostUpdate sets distinct properties concurrently. The server may reject any of the
// requests, but the stored properties must agree with its responses. setRequest returns the request
// that sets conform.N.
func (r *caseRun) expectNoLostUpdate(load func() jsonObject, setRequest func(n int) rest.Request) {
	responses := []rest.Response{r.prepare(setRequest(0))}
	for range rounds {
		responses = append(responses, r.sendConcurrently(func(i int) rest.Request { return setRequest(len(responses) + i) })...)
		properties := load()
		var lost []string
		for n, got := range responses {
			switch name := fmt.Sprint("conform.", n); {
			case got.OK() && properties[name] == nil:
				lost = append(lost, name)
			case got.Refused() && properties[name] != nil:
				r.lostf("the request to set %s returned %v, but was applied", name, got)
			}
		}
		if len(lost) > 0 {
			r.lostf("%d of %d requests succeeded, but lost their update: %s", len(lost), len(responses), strings.Join(lost, ", "))
		}
	}
}

// raceAppends concurrently appends different snapshots to the same parent. newRequest receives one
// commit per table.
func (r *caseRun) raceAppends(newRequest func(i int, commits []any) rest.Request, tables ...*object) {
	for round := range rounds {
		parent := r.loadCommonSnapshot(tables)
		snapshotID := func(i int) int64 { return int64(100 + round*r.Options.Duplicates + i) }
		responses := r.sendConcurrently(func(i int) rest.Request {
			var commits []any
			for _, o := range tables {
				add := addSnapshot(snapshotID(i), parent, asInt(o.metadata["last-sequence-number"])+1)
				commits = append(commits, o.commitBody(assertMain(parent), join(add, setMain(snapshotID(i)))))
			}
			return newRequest(i, commits)
		})
		r.findWinner(responses)
		current := r.loadCommonSnapshot(tables)
		for i, got := range responses {
			switch {
			case got.OK() && current != snapshotID(i), got.Refused() && current == snapshotID(i):
				r.inspect(got)
				r.lostf("the commit of snapshot %d returned %d, but the current snapshot was %d", snapshotID(i), got.Status, current)
			case got.Refused() && got.Status != http.StatusConflict && !got.IsCallerSpecific():
				r.notef(should, "a conflicting commit returned %v; clients retry only after a 409", got)
			}
		}
	}
}

// loadCommonSnapshot returns the current snapshot ID, and fails the case if the tables disagree on
// it.
func (r *caseRun) loadCommonSnapshot(tables []*object) int64 {
	id := asInt(r.load(tables[0])["current-snapshot-id"])
	for _, o := range tables[1:] {
		if other := asInt(r.load(o)["current-snapshot-id"]); other != id {
			r.lostf("a transaction was partially applied: one table was at snapshot %d, the other at %d", id, other)
		}
	}
	return id
}

func (r *caseRun) raceCreations(k rest.Kind) {
	first := r.newObject(k)
	for round := range rounds {
		o := first.sibling(k, fmt.Sprint("n", round))
		properties := func(i int) string { return fmt.Sprintf(`"properties":{"conform.request":"%d"}`, i+1) }
		if winner := r.findWinner(r.sendConcurrently(func(i int) rest.Request { return o.createRequest(properties(i)) })); winner >= 0 {
			r.expectStored(o, "{"+properties(winner)+"}")
		}
	}
}
