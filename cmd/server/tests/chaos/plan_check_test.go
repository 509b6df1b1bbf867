package chaos

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/internal/workload"
)

func steps(seed uint64, client, n int) []workload.Step {
	p, all := workload.NewPlan(seed, client), []workload.Step{}
	for range n {
		all = append(all, p.Next())
	}
	return all
}

// TestPlanSeed checks that the steps of a client depend only on the seed and the client.
func TestPlanSeed(t *testing.T) {
	t.Parallel()
	for client := range 3 {
		first := steps(7, client, 500)
		if !reflect.DeepEqual(first, steps(7, client, 500)) {
			t.Errorf("client %d got different steps from the same seed", client)
		}
		if reflect.DeepEqual(first, steps(8, client, 500)) || reflect.DeepEqual(first, steps(7, client+1, 500)) {
			t.Errorf("client %d got the same steps as another seed or another client", client)
		}
	}
}

// TestUniqueEffects checks that each name is dropped and renamed to only once, because the
// checker finds the mutation by the name. It also checks that all operations occur.
func TestUniqueEffects(t *testing.T) {
	t.Parallel()
	seen, operations := map[effect]workload.Step{}, map[string]bool{}
	for client := range workers {
		for _, s := range steps(7, client, 500) {
			operations[s.Operation] = true
			if s.Operation == "commitTransaction" {
				continue
			}
			r, e := workload.Requests{Warehouse: "/w"}.Of(s, "m"), effectOf(s)
			if other, taken := seen[e]; taken && (e.Action == drops || e.Action == renames) && !other.DropsFullNamespace() {
				t.Fatalf("%v and %v have the same effect %v", other, s, e)
			}
			seen[e] = s
			if r.Method != http.MethodDelete && s.Operation != "renameTable" && s.Operation != "renameView" && !strings.Contains(r.Body, `"m"`) {
				t.Errorf("%v has no mark: %s", s, r.Body)
			}
		}
	}
	if len(operations) != 12 {
		t.Errorf("the plan uses %d operations, want 12: %v", len(operations), operations)
	}
}

// TestNetworkSeed checks that the faults depend only on the seed, and that a fifth of the
// responses is lost.
func TestNetworkSeed(t *testing.T) {
	t.Parallel()
	const n = 2000
	losing := map[clienttest.Kind]bool{
		clienttest.DropResponse: true, clienttest.TruncateResponse: true, clienttest.ResetConnection: true, clienttest.CloseEarly: true, clienttest.ReplaceResponse: true,
	}
	first, second := newFaults(t.Context(), 7), newFaults(t.Context(), 7)
	var lost int
	for range n {
		a, b := first.randomFault(first.newRandom("m")), second.randomFault(second.newRandom("m"))
		if a != b {
			t.Fatalf("the same seed chose faults %v and %v, want them equal", a, b)
		}
		if losing[a.Kind] {
			lost++
		}
	}
	if lost < n*losses/100*8/10 || lost > n*losses/100*12/10 || int64(lost) != first.lost.Load() {
		t.Errorf("%d of %d responses were lost and %d counted, want about %d%% lost and all counted", lost, n, first.lost.Load(), losses)
	}
	first.disabled.Store(true)
	r, err := http.NewRequest(http.MethodPost, "http://x/", http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set(markHeader, "m")
	for range 100 {
		if f := first.chooseFault(r); f != (clienttest.Fault{}) {
			t.Fatalf("chooseFault = %v after faults were disabled, want none", f)
		}
	}
}
