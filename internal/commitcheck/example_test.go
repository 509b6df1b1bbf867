package commitcheck_test

import (
	"fmt"

	"github.com/onceberg/onceberg/internal/commitcheck"
)

// A server checks a commit whose requirements have failed. Here its snapshot has expired, but the
// current snapshot descends from it.
func ExampleCheck() {
	commit := []byte(`{"updates": [{"action": "add-snapshot", "snapshot": {"snapshot-id": 71, "sequence-number": 1}}]}`)
	metadata := []byte(`{"format-version": 2, "last-sequence-number": 2,
		"snapshots": [{"snapshot-id": 35, "parent-snapshot-id": 71, "sequence-number": 2}]}`)

	switch result, err := commitcheck.Check(commit, metadata); {
	case result.State == commitcheck.Applied:
		fmt.Println("200 with the current metadata")
	case err != nil || result.KeepFiles:
		fmt.Println("500 CommitStateUnknownException")
	default:
		fmt.Println("409 CommitFailedException")
	}
	// Output: 200 with the current metadata
}
