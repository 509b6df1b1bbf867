//go:build interop

package interop_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// TestTasksOnEarlierStarters follows the tasks with the servers that "gen init" of earlier releases writes, and with the
// current library. An application keeps these files for years, so a page may use only the names and lines that all of them have.
func TestTasksOnEarlierStarters(t *testing.T) {
	interop.SkipIfShort(t)
	// List a release only if its starter's non-generated Go code changed, ignoring comments.
	commits := []string{"b254ba2e", "01f9ed2d", "f070de08", "30f1069c", "a9880cc9", "9c27eaf5"} // 0.6, 0.7, 0.9 to 0.12
	for i, commit := range commits {
		half := "older" // each half has its own CI job
		if i >= len(commits)/2 {
			half = "newer"
		}
		t.Run(half+"-"+commit, func(t *testing.T) {
			r := newReader(t)
			r.InitWithRelease(commit)
			r.UpgradeLibrary(interop.Root)

			r.followTasks(tutorialFrom(t, "## 2."), listTasks(t))
			r.buildElsewhere()
			t.Log(bucketPage)
			addBucket(t, r).tryBucket(t)
		})
	}
}
