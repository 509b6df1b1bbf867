package chaos

import (
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/workload"
	"github.com/onceberg/onceberg/runtime"
)

// testRun is a short history for the checker.
type testRun struct {
	mode      mode
	mutations []*mutation
	ledger    *ledger
}

func (r *testRun) mutation(mark string) *mutation {
	return r.mutations[slices.IndexFunc(r.mutations, func(m *mutation) bool { return m.Mark == mark })]
}

// event returns the nth event, counted from 1.
func (r *testRun) event(n int) *event { return &r.ledger.events[n-1] }

// removeFrom removes the nth event and all later events.
func (r *testRun) removeFrom(n int) { r.ledger.events = r.ledger.events[:n-1] }

// repeatEvent adds the nth event a second time.
func (r *testRun) repeatEvent(n int) {
	e := *r.event(n)
	e.Seq = int64(len(r.ledger.events) + 1)
	r.ledger.events = append(r.ledger.events, e)
}

func testResponse(status int, kind, digest string) response {
	return response{Status: status, Type: kind, Digest: digest}
}

// newAcknowledged returns an acknowledged mutation with three responses.
func newAcknowledged(mark, operation, location string, effects ...effect) *mutation {
	success := response{Status: 200, Digest: "yes", Location: location}
	return &mutation{
		Mark: mark, Key: "key-" + mark, Operation: operation, Effects: effects, Certain: true,
		Outcome: acknowledged, Response: success, Responses: []response{testResponse(503, "", "busy"), success, success},
	}
}

// validRun returns a history without violations. It creates tables t and u, commits to t, changes
// both in a transaction, renames t and drops u. It also includes a rejected mutation and a
// namespace.
func validRun() *testRun {
	none := testResponse(404, "NoSuchTableException", "no")
	rejection := &mutation{
		Mark: "m6", Key: "key-m6", Operation: "dropTable", Effects: []effect{{drops, "x.nothing"}},
		Outcome: refused, Response: none, Responses: []response{testResponse(409, runtime.TypeInProgress, "wait"), none},
	}
	undecided := &mutation{Mark: "m7", Key: "key-m7", Operation: "createView", Effects: []effect{{creates, "x.v"}}, Outcome: unknown}
	file := func(mark string, sequence, updated int64, current, parent *int64, before string) *metadataFile {
		f := &metadataFile{Updated: updated, Properties: map[string]string{workload.MarkProperty: mark}}
		f.UUID, f.Sequence, f.Current = "uuid", sequence, current
		if current != nil {
			f.Snapshots = []workload.Snapshot{{ID: *current, Parent: parent}}
		}
		if before != "" {
			f.Log = []logEntry{{File: before}}
		}
		return f
	}
	return &testRun{
		mode: transactional,
		mutations: []*mutation{
			newAcknowledged("m1", "createTable", "t0", effect{creates, "x.t"}),
			newAcknowledged("m2", "createTable", "u0", effect{creates, "x.u"}),
			newAcknowledged("m3", "updateTable", "t1", effect{changes, "x.t"}),
			newAcknowledged("m4", "commitTransaction", "", effect{changes, "x.t"}, effect{changes, "x.u"}),
			newAcknowledged("m5", "renameTable", "", effect{renames, "x.s"}),
			rejection, undecided,
			newAcknowledged("m8", "dropTable", "", effect{drops, "x.u"}),
			newAcknowledged("m9", "createNamespace", "", effect{creates, "x"}),
			newAcknowledged("m10", "updateProperties", "", effect{changes, "x"}),
		},
		ledger: &ledger{
			events: []event{
				{Seq: 1, Tx: 1, Action: creates, Object: "x", Mark: "m9"},
				{Seq: 2, Tx: 2, Action: creates, Object: "x.t", ID: "t", Mark: "m1", Entry: true, To: "t0", Version: 1},
				{Seq: 3, Tx: 3, Action: creates, Object: "x.u", ID: "u", Mark: "m2", Entry: true, To: "u0", Version: 1},
				{Seq: 4, Tx: 4, Action: changes, Object: "x.t", ID: "t", Mark: "m3", Entry: true, From: "t0", To: "t1", Version: 2},
				{Seq: 5, Tx: 5, Action: changes, Object: "x.t", ID: "t", Mark: "m4", Entry: true, From: "t1", To: "t2", Version: 3},
				{Seq: 6, Tx: 5, Action: changes, Object: "x.u", ID: "u", Mark: "m4", Entry: true, From: "u0", To: "u1", Version: 2},
				{Seq: 7, Tx: 6, Action: changes, Object: "x", Mark: "m10"},
				{Seq: 8, Tx: 7, Action: renames, Object: "x.s", Was: "x.t", ID: "t", Entry: true, From: "t2", To: "t2", Version: 3},
				{Seq: 9, Tx: 8, Action: drops, Object: "x.u", Was: "x.u", ID: "u", Entry: true, From: "u1"},
			},
			pointers: map[string]string{"t": "t2"},
			files: map[string]*metadataFile{
				"t0": file("m1", 0, 10, nil, nil, ""),
				"t1": file("m3", 1, 11, new(int64(1)), nil, "t0"),
				"t2": file("m4", 2, 12, new(int64(2)), new(int64(1)), "t1"),
				"u0": file("m2", 0, 10, nil, nil, ""),
				"u1": file("m4", 1, 10, new(int64(3)), nil, "u0"),
			},
		},
	}
}

// TestViolations alters the valid history in many ways and checks which violations are reported.
func TestViolations(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*testRun)
		want   []kind
	}{
		"valid": {func(*testRun) {}, nil},
		"valid: a change with an unknown outcome":  {func(r *testRun) { r.mutation("m10").Outcome = unknown }, nil},
		"valid: a refusal with an unknown outcome": {func(r *testRun) { m := r.mutation("m6"); m.Outcome, m.Response = unknown, response{} }, nil},
		"valid: a drop after a refused drop": {func(r *testRun) {
			full := newAcknowledged("m11", "dropNamespace", "", effect{drops, "x"})
			full.refuse(testResponse(409, "NamespaceNotEmptyException", "full"))
			full.Certain = false
			r.mutations = append(r.mutations, full, newAcknowledged("m12", "dropNamespace", "", effect{drops, "x"}))
			r.ledger.events = append(r.ledger.events, event{Seq: 10, Tx: 10, Action: drops, Object: "x"})
		}, nil},
		"an empty namespace is refused as not empty": {func(r *testRun) {
			m := r.mutation("m6")
			m.refuse(testResponse(409, "NamespaceNotEmptyException", "full"))
			m.Effects[0] = effect{drops, "y"}
		}, []kind{unjustified}},
		"a drop is lost": {func(r *testRun) { r.removeFrom(9); r.ledger.pointers["u"] = "u1" }, []kind{lost}},
		"a rename is lost": {func(r *testRun) {
			r.ledger.events = slices.Delete(r.ledger.events, 7, 8)
		}, []kind{lost}},
		"a namespace is changed twice":    {func(r *testRun) { r.repeatEvent(7) }, []kind{doubled}},
		"an unknown change is done twice": {func(r *testRun) { r.repeatEvent(7); r.mutation("m10").Outcome = unknown }, []kind{doubled}},
		"a rename is done twice":          {func(r *testRun) { r.repeatEvent(8) }, []kind{doubled}},
		"a transaction is half done": {func(r *testRun) {
			r.ledger.events = slices.Delete(r.ledger.events, 5, 6)
			r.ledger.events[7].From = "u0"
		}, []kind{torn}},
		"a transaction is two": {func(r *testRun) { r.event(6).Tx = 55 }, []kind{torn}},
		"refused, but applied": {func(r *testRun) {
			r.mutation("m8").refuse(testResponse(404, "NoSuchTableException", "no"))
			r.mutation("m8").Certain = false
		}, []kind{falselyFailed}},
		"not sent, but applied": {func(r *testRun) {
			r.mutation("m10").Outcome, r.mutation("m10").Response = refused, response{}
		}, []kind{falselyFailed}},
		"different refusals": {func(r *testRun) {
			m := r.mutation("m6")
			m.Responses = append(m.Responses, testResponse(404, "NoSuchNamespaceException", "another"))
		}, []kind{differing}},
		"a refusal after a success": {func(r *testRun) {
			m := r.mutation("m10")
			m.Responses = append(m.Responses, testResponse(409, "AlreadyExistsException", "no"))
		}, []kind{differing}},
		"a response that no node sent": {func(r *testRun) { r.mutation("m10").Responses = nil }, []kind{invented}},
		"another version":              {func(r *testRun) { r.mutation("m3").setLocation("t2") }, []kind{otherVersion}},
		"refused without a reason":     {func(r *testRun) { r.mutation("m6").Certain = true }, []kind{unjustified}},
		"refused as a reused key": {func(r *testRun) {
			r.mutation("m6").refuse(testResponse(422, runtime.TypeKeyReused, "reused"))
		}, []kind{unjustified}},
		"refused for a free name": {func(r *testRun) {
			m := r.mutation("m6")
			m.refuse(testResponse(409, "AlreadyExistsException", "taken"))
			m.Effects[0] = effect{creates, "x.nothing"}
		}, []kind{unjustified}},
		"valid: refused for an existing name": {func(r *testRun) {
			m := r.mutation("m6")
			m.refuse(testResponse(409, "AlreadyExistsException", "taken"))
			m.Effects[0] = effect{creates, "x.u"}
		}, nil},
		"a conflict without another commit": {func(r *testRun) {
			r.event(8).Object, r.mutation("m5").Effects[0] = "x.t", effect{renames, "x.t"}
			r.mutation("m6").conflict("x.t", 2)
		}, []kind{unjustified}},
		"valid: a conflict with a later commit": {func(r *testRun) { r.mutation("m6").conflict("x.s", 1) }, nil},
		"refused as malformed":                  {func(r *testRun) { r.mutation("m6").refuse(testResponse(400, "BadRequestException", "bad")) }, []kind{unjustified}},
		"an unknown mark": {func(r *testRun) {
			r.ledger.events = append(r.ledger.events, event{Seq: 10, Tx: 10, Action: creates, Object: "y", Mark: "m99"})
		}, []kind{unrequested}},
		"a mark of another object": {func(r *testRun) {
			r.ledger.events = append(r.ledger.events, event{Seq: 10, Tx: 10, Action: changes, Object: "y", Mark: "m10"})
		}, []kind{unrequested}},
		"a drop without a request": {func(r *testRun) {
			r.ledger.events = append(r.ledger.events, event{Seq: 10, Tx: 10, Action: drops, Object: "x.nobody", ID: "n", Entry: true})
		}, []kind{unrequested, brokenChain}},
		"a version from an older one":         {func(r *testRun) { r.event(5).From = "t0" }, []kind{brokenChain}},
		"a version left out":                  {func(r *testRun) { r.event(6).Version = 3 }, []kind{brokenChain}},
		"another pointer":                     {func(r *testRun) { r.ledger.pointers["t"] = "t1" }, []kind{brokenChain}},
		"a row without events":                {func(r *testRun) { r.ledger.pointers["w"] = "w0" }, []kind{brokenChain}},
		"another uuid":                        {func(r *testRun) { r.ledger.files["u1"].UUID = "another" }, []kind{brokenChain}},
		"an empty metadata log":               {func(r *testRun) { r.ledger.files["u1"].Log = nil }, []kind{brokenChain}},
		"a metadata log of another table":     {func(r *testRun) { r.ledger.files["u1"].Log[0].File = "t0" }, []kind{brokenChain}},
		"a first version with a metadata log": {func(r *testRun) { r.ledger.files["u0"].Log = []logEntry{{File: "u9"}} }, []kind{brokenChain}},
		"an earlier timestamp":                {func(r *testRun) { r.ledger.files["u1"].Updated = 9 }, []kind{brokenChain}},
		"a snapshot replaces another":         {func(r *testRun) { r.ledger.files["t2"].Snapshots[0].Parent = new(int64(7)) }, []kind{brokenChain}},
		"a repeated sequence number":          {func(r *testRun) { r.ledger.files["t2"].Sequence = 1 }, []kind{brokenChain}},
		"a file is missing":                   {func(r *testRun) { r.ledger.files["t1"] = nil }, []kind{missingFile}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := validRun()
			test.change(r)
			found, _ := check(r.mode, r.mutations, r.ledger)
			var kinds []kind
			for _, v := range found {
				if !slices.Contains(kinds, v.Kind) {
					kinds = append(kinds, v.Kind)
				}
			}
			slices.Sort(kinds)
			slices.Sort(test.want)
			if !slices.Equal(kinds, test.want) {
				t.Errorf("found %v; want %q", found, test.want)
			}
		})
	}
}

// refuse changes the outcome to a refusal.
func (m *mutation) refuse(a response) {
	m.Outcome, m.Response, m.Responses = refused, a, []response{a}
}

// conflict changes the outcome to a conflict.
func (m *mutation) conflict(table string, base int64) {
	m.refuse(testResponse(409, "CommitFailedException", "conflict"))
	m.Effects, m.Bases = []effect{{changes, table}}, map[string]int64{table: base}
}

// setLocation changes the metadata location of the response.
func (m *mutation) setLocation(location string) {
	m.Response.Location = location
}

// TestRepeats checks mutations that run twice without changing anything, which only two-phase mode
// allows.
func TestRepeats(t *testing.T) {
	t.Parallel()
	for f, want := range map[mode]string{transactional: string(doubled), twoPhase: ""} {
		r := validRun()
		r.repeatEvent(7)
		r.ledger.events[9].Same = true
		found, repeated := check(f, r.mutations, r.ledger)
		if (want == "") != (len(found) == 0) || len(found) > 0 && !strings.HasPrefix(found[0].String(), want) || (repeated == 1) != (f == twoPhase) {
			t.Errorf("%s: found violations %v and %d repeats, want %q", f, found, repeated, want)
		}
	}
}

// TestLeftoverReservations checks the reservations at the end of a run.
func TestLeftoverReservations(t *testing.T) {
	t.Parallel()
	r := validRun()
	byKey := map[string]*mutation{}
	for _, m := range r.mutations {
		byKey[m.Key] = m
	}
	for _, test := range []struct {
		mode       mode
		key        string
		stuck      int
		unrecorded int
	}{
		{transactional, "key-m7", 1, 0},
		{transactional, "key-m1", 1, 0},
		{twoPhase, "key-m7", 0, 0},
		{twoPhase, "key-m1", 0, 1},
		{twoPhase, "unknown", 1, 0},
	} {
		found, unrecorded := checkReservations(test.mode, []string{test.key}, byKey)
		if len(found) != test.stuck || unrecorded != test.unrecorded {
			t.Errorf("%s, %s: found %v and %d unrecorded, want %d stuck and %d unrecorded",
				test.mode, test.key, found, unrecorded, test.stuck, test.unrecorded)
		}
	}
}
