//go:build interop

package interop_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/testkit/interop"
)

// shortenPause is a step that sets Options.Pause in the 0.6 starter's test, as
// docs/upgrade-older.md suggests. It follows the tutorial, so the unchanged test still runs once,
// with its 45-second wait.
const shortenPause = "`server_test.go`:\n\n```diff\n" + ` 	"testing"
+	"time"
@@
-	t.Run("keys", func(t *testing.T) { conformance.Test(t, target, conformance.Options{Strict: true}) })
+	t.Run("keys", func(t *testing.T) { conformance.Test(t, target, conformance.Options{Strict: true, Pause: time.Millisecond}) })
` + "```\n"

// TestTasksOnEarlierStarters follows the tasks with the servers that "gen init" of earlier releases writes, and with the
// current library. An application keeps these files for years, so a page may use only the names and lines that all of them have.
func TestTasksOnEarlierStarters(t *testing.T) {
	interop.SkipIfShort(t)
	// List a release only if its starter's non-generated Go code changed, ignoring comments.
	commits := []string{"b254ba2e", "01f9ed2d", "f070de08", "30f1069c", "a9880cc9", "9c27eaf5", "e86f1780"} // 0.6, 0.7, 0.9 to 0.12, 0.21
	for i, commit := range commits {
		half := "older" // each half has its own CI job
		if i >= len(commits)/2 {
			half = "newer"
		}
		t.Run(commit+"-"+half, func(t *testing.T) {
			r := newReader(t)
			r.InitWithRelease(commit)
			r.UpgradeLibrary(interop.Root)

			tutorial := tutorialFrom(t, "## 2.")
			if commit == "b254ba2e" {
				tutorial += shortenPause
			}
			r.followTasks(tutorial, listTasks(t))
			r.buildElsewhere()
			t.Log(bucketPage)
			addBucket(t, r).tryBucket(t)
		})
	}
}
