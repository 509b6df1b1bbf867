//go:build interop

package differential

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var (
	tableCount   = flag.Int("tables", 20, "number of tables")
	serverBinary = flag.String("server", "", "binary of the server; by default, the test builds it")
)

func TestMain(m *testing.M) { os.Exit(testproc.Main(m).Run()) }

// scan holds the results of reading a table with one filter.
type scan struct {
	Table, Filter string
	// OldSchema is true if the filter refers to the schema of an old snapshot.
	OldSchema bool
	// Lost is the number of rows that a compaction with the server's plan would not read.
	Lost int
	// Client and Server are the results of each side's plan. If they differ, Unplanned is the
	// result of reading all files.
	Client, Server, Unplanned struct {
		Rows  []string
		Error string
	}
}

const equalRows = "equal rows"

// outcome classifies a scan's results. It returns "" if they show a server bug.
func (s scan) outcome() string {
	switch {
	case s.Lost > 0:
		return ""
	case s.Client.Error != "":
		return fmt.Sprintf("fails with its own plan: %.90s", details.ReplaceAllString(s.Client.Error, "_"))
	case strings.Contains(s.Server.Error, "unsupported value: NaN"):
		return "limit: NaN as a partition value"
	case s.OldSchema && strings.Contains(s.Server.Error, "Type: unknown is not supported"):
		return "limit: old snapshot with an identity partition of a dropped column"
	case strings.Contains(s.Server.Error, "conversion to type float: ") && strings.Contains(s.Server.Error, "Infinity"):
		return "limit: infinity in a filter"
	case strings.Contains(s.Server.Error, "Field /filter") && strings.Contains(s.Server.Error, "null") && strings.Contains(s.Filter, "inf)"):
		return "limit: infinity in a filter"
	case s.OldSchema && strings.Contains(s.Server.Error, " was later "):
		return "refused: a column of the filter has changed since the snapshot"
	case strings.Contains(s.Server.Error, "equality deletes use the dropped source column"):
		return "refused: equality deletes by a dropped partition column"
	case strings.Contains(s.Server.Error, "Java may skip a planned file"):
		return "refused: a rewrite may lose rows"
	case s.Server.Error != "":
		return ""
	case len(s.Client.Rows)+len(s.Server.Rows) == 0:
		return "no rows with either plan"
	case slices.Equal(s.Client.Rows, s.Server.Rows):
		return equalRows
	}
	missing, further := without(s.Client.Rows, s.Server.Rows), without(s.Server.Rows, s.Client.Rows)
	if s.Unplanned.Error == "" && len(without(missing, s.Unplanned.Rows)) == len(missing) &&
		len(without(further, without(s.Unplanned.Rows, s.Client.Rows))) == 0 {
		return "its own plan is wrong in each row that differs"
	}
	return ""
}

// without returns the multiset difference of rows and others.
func without(rows, others []string) []string {
	rows = slices.Clone(rows)
	for _, other := range others {
		if i := slices.Index(rows, other); i >= 0 {
			rows = slices.Delete(rows, i, i+1)
		}
	}
	return rows
}

func TestPlanning(t *testing.T) {
	t.Parallel()
	python, err := interop.PreparePython(interop.PyIceberg.Requirements)
	if err != nil {
		t.Fatal(err)
	}
	url, counts := startServer(t), tally{}
	clients := map[string]*oracle{"Java": startJava(t), "PyIceberg": startOracle(t, python, "-X", "faulthandler", "scans.py")}
	for seed := *firstSeed; seed < *firstSeed+*tableCount; seed++ {
		for _, name := range []string{"Java", "PyIceberg"} { // Java also writes the table
			results, err := clients[name].call("scan table", url, strconv.Itoa(seed))
			if err != nil {
				t.Errorf("seed %d: scan with %s: %v", seed, name, err)
				break
			}
			reported := false
			for _, s := range decode[[]scan](results) {
				if counts[name+": "+cmp.Or(s.outcome(), "FAULT")]++; s.outcome() == "" && !reported {
					reported = true
					t.Errorf("seed %d: %s reads different rows with the server's plan: error %s, filter %s\nold schema: %v; lost %d; missing %q; extra %q\n%s",
						seed, name, s.Server.Error, s.Filter, s.OldSchema, s.Lost,
						without(s.Client.Rows, s.Server.Rows), without(s.Server.Rows, s.Client.Rows), strings.Join(strings.Fields(s.Table), " "))
				}
			}
		}
	}
	counts.log(t)
	for name := range clients {
		if *tableCount >= 10 && counts[name+": "+equalRows] < 2**tableCount {
			t.Errorf("%s read rows in too few scans", name)
		}
	}
}

// startServer starts a server with the namespace n, and returns its URL.
func startServer(t *testing.T) (url string) {
	t.Helper()
	if *serverBinary == "" {
		*serverBinary = testproc.Program("server")(t)
	}
	url, _ = testproc.Serve(t, exec.Command(*serverBinary, "--listen", "127.0.0.1:0", "--data-folder", t.TempDir(), "--catalog.warehouse", t.TempDir()))
	response, err := http.Post(url+"/v1/namespaces", "application/json", strings.NewReader(`{"namespace":["n"]}`))
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return url
}
