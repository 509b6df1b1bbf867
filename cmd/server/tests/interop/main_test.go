//go:build interop

package interop

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/onceberg/onceberg/cmd/server/tests/interop/report"
	"github.com/onceberg/onceberg/internal/testkit/testdb"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

var (
	given = flag.String("url", "", "URL of a running server, which becomes the subject \"given\"")
	out   = flag.String("out", "../../../../bin/interop", "folder for logs and reports")
)

// root is the folder of the repository.
const root = "../../../.."

func TestMain(m *testing.M) {
	flag.Parse()
	code := testproc.Main(testdb.Main(m)).Run()
	if err := results.print(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = max(code, 1)
	}
	os.Exit(code)
}

// results contains the results of all suites.
var results resultList

type resultList struct {
	mu     sync.Mutex
	suites []report.Suite
}

func (b *resultList) add(s report.Suite) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.suites = append(b.suites, s)
}

// print prints a table of the results, and writes it to report.txt.
func (b *resultList) print() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.suites) == 0 {
		return nil
	}
	if err := report.Text(os.Stdout, b.suites); err != nil {
		return err
	}
	text, err := os.Create(filepath.Join(*out, "report.txt"))
	if err != nil {
		return err
	}
	defer text.Close()
	return report.Text(text, b.suites)
}
