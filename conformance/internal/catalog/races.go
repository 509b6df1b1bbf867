package catalog

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/onceberg/onceberg/conformance/internal/rest"
)

// raceCases run different operations concurrently on the same objects.
var raceCases = []definition{
	newCase("dropNamespace/race-create-table", must, "response 409", "a table created while its namespace is being dropped is not lost", func(r *caseRun) {
		r.raceWithNamespaceDrop(func(o *object) rest.Request { return o.createRequest("") })
	}),
	newCase("dropNamespace/race-move", must, "response 409", "a table moved into a namespace that is being dropped is not lost", func(r *caseRun) {
		r.tryFeature("renames across namespaces", r.newObject(rest.Tables).renameRequest(r.newName(rest.Tables)))
		r.raceWithNamespaceDrop(func(o *object) rest.Request { return r.newObject(rest.Tables).renameRequest(o) })
	}),
	newCase("renameTable/race-commit", must, concurrencySource, "a commit during a rename is not lost", func(r *caseRun) { r.raceRenameAndCommit(rest.Tables) }),
	newCase("renameView/race-commit", must, viewSpec+"Metadata Location", "a commit during a rename is not lost",
		func(r *caseRun) { r.raceRenameAndCommit(rest.Views) }),
	newCase("dropTable/race-commit", must, "", "a commit during a drop does not bring the table back", func(r *caseRun) {
		r.forEachTiming(rest.Tables, func(o *object, t timing) {
			if dropped, _ := r.racePair(t, r.create(o).dropRequest(), o.commitRequest("", setProperty)); dropped.OK() {
				r.expectAbsent(o.path(), "after it was dropped")
			}
		})
	}),
	newCase("dropTable/race-drop", quality, "response 404", "concurrent drops return 204 or 404", func(r *caseRun) {
		first := r.newName(rest.Tables)
		for round := range rounds {
			q := r.create(first.sibling(rest.Tables, fmt.Sprint("n", round))).dropRequest()
			for _, got := range r.sendConcurrently(func(int) rest.Request { return q }) {
				if !got.OK() && got.Status != http.StatusNotFound && !isThrottledOrDenied(got) {
					r.failf("a concurrent drop returned %v", got)
				}
			}
		}
	}),
	newCase("renameTable/race-target", must, "response 409", "a rename and a concurrent request for the same name do not both succeed", func(r *caseRun) {
		r.forEachTiming(rest.Tables, func(target *object, t timing) {
			source := r.create(target.sibling(rest.Tables, target.name+"a"))
			r.raceForName(t, source, target, r.create(target.sibling(rest.Tables, target.name+"b")).renameRequest(target))
			source, target = r.create(target.sibling(rest.Tables, target.name+"c")), target.sibling(rest.Tables, target.name+"d")
			r.raceForName(t, source, target, target.createRequest(""))
		})
	}),
	newCase("createView/race-table", must, "response 409", "concurrent creates of a table and a view with the same name do not both succeed", func(r *caseRun) {
		r.forEachTiming(rest.Views, func(o *object, t timing) {
			view, table := r.racePair(t, o.createRequest(""), o.sibling(rest.Tables, o.name).createRequest(""))
			r.findWinner([]rest.Response{view, table})
		})
	}),
	newCase("updateTable/race-staged", must, "schema AssertCreate", "only one of two staged tables with the same name is created", func(r *caseRun) {
		r.forEachTiming(rest.Tables, func(o *object, t timing) {
			tables := []*object{r.stage(o), o.sibling(rest.Tables, o.name)}
			tables[1].update(r.tryFeature("two staged tables with the same name", o.stageRequest()))
			first, second := r.racePair(t, tables[0].stagedCommit(""), tables[1].stagedCommit(""))
			if winner := r.findWinner([]rest.Response{first, second}); winner >= 0 {
				r.expectStored(o, tables[winner].identity())
			}
		})
	}),
	newCase("updateTable/race-schemas", must, "schema AssertLastAssignedFieldId", "only one of several concurrent commits that add the same column ID succeeds", testSchemaRace),
	newCase("updateTable/race-branches", should, tableSpec+"Sequence Numbers", "concurrent appends to different branches get different sequence numbers", testBranchRace),
	newCase("commitTransaction/race-single-commits", must, "", "concurrent transactions and single-table commits do not overwrite each other", func(r *caseRun) {
		a, b := r.newTransactionTables()
		r.expectNoLostUpdate(func() jsonObject { return rest.AsObject(r.load(a)["properties"]) }, func(n int) rest.Request {
			if n%2 == 0 {
				return a.commitRequest("", setNumbered(n))
			}
			return transaction(b.commitBody("", setNumbered(n)), a.commitBody("", setNumbered(n)))
		})
		inA, inB := rest.AsObject(a.metadata["properties"]), rest.AsObject(r.load(b)["properties"])
		for n := 1; n <= rounds*r.Options.Duplicates; n += 2 {
			if name := fmt.Sprint("conform.", n); (inA[name] == nil) != (inB[name] == nil) {
				r.lostf("a transaction was partially applied: only one table had %s", name)
			}
		}
	}),
	newCase("loadTable/race-commit", should, concurrencySource, "a load during a commit sees all of it or none of it, and leaves no stale cache entry", testLoadRace),
	newCase("createTable/race-siblings", quality, "", "concurrent creates, drops and lists of different tables do not interfere", testSiblingRace),
}

// timing is the order of two concurrent requests, and the time between them.
type timing struct {
	reversed bool
	gap      time.Duration
}

// timings vary the order and delay, because each operation's race window is at a different point.
var timings = []timing{{false, 0}, {true, 0}, {false, time.Millisecond}, {true, time.Millisecond}, {false, 5 * time.Millisecond}, {true, 5 * time.Millisecond}}

// forEachTiming calls test with an unused name for each timing.
func (r *caseRun) forEachTiming(k rest.Kind, test func(*object, timing)) {
	first := r.newName(k)
	for i, t := range timings {
		test(first.sibling(k, fmt.Sprint("n", i)), t)
	}
}

func (r *caseRun) racePair(t timing, a, b rest.Request) (toA, toB rest.Response) {
	if t.reversed {
		got := r.race(t.gap, b, a)
		return got[1], got[0]
	}
	got := r.race(t.gap, a, b)
	return got[0], got[1]
}

// raceWithNamespaceDrop drops an empty namespace while a request adds a table to it.
func (r *caseRun) raceWithNamespaceDrop(add func(*object) rest.Request) {
	for _, t := range timings {
		o := r.newName(rest.Tables)
		added, dropped := r.racePair(t, add(o), rest.DeleteRequest(rest.NamespacePath(o.namespace)))
		if added.OK() {
			if r.expectStored(o, hasColumns); dropped.OK() {
				r.inspect(dropped)
				r.failf("a table was added to the namespace, but dropping the namespace also succeeded")
			}
		}
	}
}

func (r *caseRun) raceRenameAndCommit(k rest.Kind) {
	r.forEachTiming(k, func(o *object, t timing) {
		target := r.create(o).sibling(k, o.name+"new")
		renamed, committed := r.racePair(t, o.renameRequest(target), o.commitRequest("", setProperty))
		switch {
		case renamed.OK():
			r.expectAbsent(o.path(), "after it was renamed")
		case renamed.Refused():
			target = o
		default:
			return // the rename's outcome is unknown
		}
		if r.expectStored(target, o.identity()); committed.OK() {
			r.expectStored(target, hasProperty)
		} else if committed.Refused() {
			r.expectStored(target, `{"properties":{"conform.new":null}}`)
		}
	})
}

// raceForName renames source to target while a competing request claims the same name.
func (r *caseRun) raceForName(t timing, source, target *object, competing rest.Request) {
	renamed, other := r.racePair(t, source.renameRequest(target), competing)
	if r.findWinner([]rest.Response{renamed, other}) == 0 {
		r.expectStored(target, source.identity())
	} else if renamed.Refused() {
		r.expectStored(source, source.identity())
	}
}

func testSchemaRace(r *caseRun) {
	for range rounds {
		o := commitCase{updates: evolveSchema}.prepare(r, rest.Tables)
		column := func(i int) string { return strings.Replace(newColumn, "added", fmt.Sprint("added", i), 1) }
		if winner := r.findWinner(r.sendConcurrently(func(i int) rest.Request {
			return o.commitRequest(`{"type":"assert-last-assigned-field-id","last-assigned-field-id":3}`, join(addSchema(columns, column(i)), useLastSchema))
		})); winner >= 0 {
			r.expectStored(o, columnsPattern(column(winner)))
		}
	}
}

func testBranchRace(r *caseRun) {
	o := r.newTableWithSnapshots(1)
	r.tryFeature(otherRefs, o.commitRequest("", setRef("audit", "branch", 1)))
	for round := range rounds {
		sequence := asInt(r.load(o)["last-sequence-number"]) + 1
		id := func(i int) int64 { return int64(100 + round*r.Options.Duplicates + i) }
		responses := r.sendConcurrently(func(i int) rest.Request {
			branch := fmt.Sprint("b", id(i))
			return o.commitRequest(strings.Replace(assertMain(0), "main", branch, 1), join(addSnapshot(id(i), 1, sequence), setRef(branch, "branch", id(i))))
		})
		for i, got := range responses {
			if got.OK() {
				r.expectStored(o, fmt.Sprintf(`{"refs":{"b%d":{"snapshot-id":%[1]d}},"snapshots":[{"snapshot-id":%[1]d}]}`, id(i)))
			} else if got.Status == http.StatusBadRequest {
				r.notef(quality, "a conflicting commit returned %v; clients retry only after a 409", got)
			}
		}
		used := map[int64]bool{}
		for _, snapshot := range rest.AsList(o.metadata["snapshots"]) {
			n := asInt(rest.AsObject(snapshot)["sequence-number"])
			if used[n] {
				r.failf("two snapshots had sequence number %d", n)
			}
			used[n] = true
		}
	}
}

func testLoadRace(r *caseRun) {
	o := r.newTableWithSnapshots(1)
	for i, t := range timings {
		n := int64(i + 2)
		// Invalidate any cache, so that the loads refill it.
		r.send(o.commitRequest("", setNumbered(i)))
		requests := slices.Repeat([]rest.Request{rest.Get(o.path())}, r.Options.Duplicates)
		commit := i % 2
		requests[commit] = o.commitRequest(assertMain(n-1), join(appendSnapshot(n), setNumbered(100+i)))
		responses := r.race(t.gap, requests...)
		for j, got := range responses {
			if j == commit || isThrottledOrDenied(got) || got.Status >= http.StatusInternalServerError {
				continue
			}
			m, want := o.update(r.expectSuccess(requests[j], got)), n-1
			if rest.AsObject(m["properties"])[fmt.Sprint("conform.", 100+i)] != nil {
				want = n
			}
			r.inspect(got)
			r.expectContent("a load saw only part of a concurrent commit", m, isAtSnapshot(want))
		}
		if !responses[commit].OK() {
			return
		}
		r.expectStored(o, isAtSnapshot(n))
	}
}

func testSiblingRace(r *caseRun) {
	r.forEachTiming(rest.Tables, func(o *object, t timing) {
		created := []*object{o.sibling(rest.Tables, o.name+"a"), o.sibling(rest.Tables, o.name+"b")}
		requests := []rest.Request{created[0].createRequest(""), r.create(o).dropRequest(), created[1].createRequest(""), o.listRequest()}
		if child := r.TrackNamespace(o.fullName() + "c"); r.send(rest.CreateNamespaceRequest(child, nil)).OK() {
			requests = append(requests, rest.DeleteRequest(rest.NamespacePath(child)), o.sibling(rest.Tables, o.name+"d").createRequest(""))
		}
		responses := r.race(t.gap/2, requests...)
		for i, got := range responses {
			if !isThrottledOrDenied(got) {
				r.expectSuccess(requests[i], got)
			}
		}
		for i, table := range created {
			if responses[2*i].OK() {
				r.expectListed(table.fullName(), o.listRequest())
			}
		}
	})
}
