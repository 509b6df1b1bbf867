package agreement

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"
)

// raceAndExpire lets two appends race, and then expires every trace of the winner.
func (w writer) raceAndExpire(table string) (winner, loser request) {
	winner = w.newAppend(table, "main", 2)
	loser = w.newAppend(table, "main", 3)
	w.apply(winner)
	w.maintain(table, "main", 4)
	return winner, loser
}

func (w writer) createWithSnapshot(table string, format int) {
	w.create(table, format)
	w.apply(w.newAppend(table, "main", 1))
}

// loggedFiles returns the paths of a table's earlier metadata files, oldest first.
func (w writer) loggedFiles(table string) (paths []string) {
	for _, entry := range w.load(table).Log {
		paths = append(paths, strings.TrimPrefix(entry.File, "file://"))
	}
	return paths
}

func (w writer) limitLog(table string, files int) {
	w.apply(change(table, "", fmt.Sprintf(`{"action":"set-properties","updates":{"write.metadata.previous-versions-max":"%d"}}`, files)))
}

// After snapshot expiry, a conflict gets 409 if the metadata log proves it. An applied commit never does.
func TestSnapshotExpiry(t *testing.T) {
	tests := commitTests()
	maps.Copy(tests, transactionTests())
	maps.Copy(tests, hiddenTransactionTests())
	onBothServers(t, tests)
}

func commitTests() map[string]func(writer) {
	// Only files 2 and 3 in the log contain the winner's snapshot; file 4 names it as a parent.
	overwrite := func(w writer, content []byte) {
		for _, path := range w.loggedFiles("t")[2:6] {
			w.check(os.WriteFile(path, content, 0o600))
		}
	}
	remove := func(w writer, from, to int) {
		for _, path := range w.loggedFiles("t")[from:to] {
			w.check(os.Remove(path))
		}
	}
	logs := map[string]struct {
		prepare func(writer)
		loser   rejection
	}{
		"complete log":           {func(writer) {}, conflict},
		"log just long enough":   {func(w writer) { w.limitLog("t", 8) }, conflict},
		"log one file too short": {func(w writer) { w.limitLog("t", 7) }, stateUnknown},
		"log of one file":        {func(w writer) { w.limitLog("t", 1) }, stateUnknown},
		"oldest files deleted":   {func(w writer) { remove(w, 0, 3) }, conflict},
		"deciding files deleted": {func(w writer) { remove(w, 2, 6) }, stateUnknown},
		"deciding files damaged": {func(w writer) { overwrite(w, []byte(`{"format-version":`)) }, stateUnknown},
		"files of another table": {func(w writer) {
			w.createWithSnapshot("other", 2)
			content, err := os.ReadFile(w.loggedFiles("other")[0])
			w.check(err)
			overwrite(w, content)
		}, stateUnknown},
	}

	tests := map[string]func(writer){}
	for format := 1; format <= 3; format++ {
		for name, log := range logs {
			tests[fmt.Sprintf("v%d/%s", format, name)] = func(w writer) {
				w.createWithSnapshot("t", format)
				winner, loser := w.raceAndExpire("t")
				log.prepare(w)
				w.expect(stateUnknown, winner)
				w.expect(log.loser, loser)
				w.apply(w.newAppend("t", "main", 4)) // a reload always helps
			}
		}
		// A long-lived writer creates its snapshot after the expiry, so its commit is newer than
		// the table.
		tests[fmt.Sprintf("v%d/append written after the expiry", format)] = func(w writer) {
			w.createWithSnapshot("t", format)
			outdated := w.newAppendAt("t", "main", 2, time.Now().Add(time.Hour))
			w.maintain("t", "main", 3)
			w.expect(conflict, outdated)
		}
		tests[fmt.Sprintf("v%d/first append", format)] = func(w writer) {
			w.create("t", format)
			winner, loser := w.raceAndExpire("t")
			w.expect(stateUnknown, winner)
			w.expect(conflict, loser)
		}
		tests[fmt.Sprintf("v%d/main stays at the parent", format)] = func(w writer) {
			w.createWithSnapshot("t", format)
			w.apply(change("t", "", setBranch("audit", 1)))
			winner := w.newAppend("t", "audit", 2)
			loser := w.newAppend("t", "audit", 3)
			w.apply(winner)
			w.maintain("t", "audit", 3)
			w.expect(stateUnknown, winner)
			w.expect(conflict, loser)
		}
	}
	tests["first appends to two branches share a sequence number"] = func(w writer) {
		w.create("t", 2)
		winner := w.newAppend("t", "audit", 2)
		loser := w.newAppend("t", "audit", 3)
		w.apply(w.newAppend("t", "main", 1))
		w.apply(winner)
		w.maintain("t", "audit", 3)
		w.expect(stateUnknown, winner)
		w.expect(conflict, loser)
	}
	return tests
}

func transactionTests() map[string]func(writer) {
	tests := map[string]func(writer){}
	for _, expired := range []string{"a", "b", "a b"} {
		tests["transaction/conflict with expiry in "+expired] = func(w writer) {
			w.createWithSnapshot("a", 2)
			w.createWithSnapshot("b", 2)
			outdated := transaction(w.newAppend("a", "main", 2), w.newAppend("b", "main", 2))
			for table := range strings.FieldsSeq(expired) {
				w.maintain(table, "main", 3)
			}
			w.expect(conflict, outdated)
		}
		tests["transaction/race with expiry in "+expired] = func(w writer) {
			w.createWithSnapshot("a", 2)
			w.createWithSnapshot("b", 2)
			winner := transaction(w.newAppend("a", "main", 2), w.newAppend("b", "main", 2))
			loser := transaction(w.newAppend("a", "main", 3), w.newAppend("b", "main", 3))
			w.apply(winner)
			for table := range strings.FieldsSeq(expired) {
				w.maintain(table, "main", 3)
			}
			w.expect(stateUnknown, winner)
			w.expect(conflict, loser)
		}
	}
	tests["transaction/short log in the second table"] = func(w writer) {
		w.createWithSnapshot("a", 2)
		w.createWithSnapshot("b", 2)
		winnerA, loserA := w.raceAndExpire("a")
		winnerB, loserB := w.raceAndExpire("b")
		w.limitLog("b", 1)
		w.expect(stateUnknown, transaction(winnerA, winnerB))
		w.expect(stateUnknown, transaction(loserA, loserB))
	}
	tests["transaction/conflict in format 1"] = func(w writer) {
		w.createWithSnapshot("a", 1)
		w.createWithSnapshot("b", 1)
		outdated := transaction(w.newAppend("a", "main", 2), w.newAppend("b", "main", 2))
		w.apply(w.newAppend("a", "main", 3))
		w.maintain("b", "main", 3)
		w.expect(conflict, outdated)
	}
	tests["transaction/conflict in a change without a snapshot"] = func(w writer) {
		w.createWithSnapshot("a", 2)
		w.createWithSnapshot("b", 2)
		_, loser := w.raceAndExpire("b")
		first := change("a", `{"type":"assert-ref-snapshot-id","ref":"main","snapshot-id":null}`, setBranch("main", 1))
		w.expect(conflict, transaction(first, loser))
	}
	return tests
}

// The first table rejects an applied transaction and shows no trace of it, while expiry hides it
// in the second table.
func hiddenTransactionTests() map[string]func(writer) {
	repeat := func(w writer, first request, between func()) {
		w.createWithSnapshot("b", 2)
		applied := transaction(first, w.newAppend("b", "main", 2))
		w.apply(applied)
		between()
		w.maintain("b", "main", 3)
		w.expect(stateUnknown, applied)
	}
	drop := func(w writer) { w.send(w.server, "DELETE", request{path: tables + "/a"}, true) }
	restore := func(w writer) {
		older := w.load("a").Log[1].File
		drop(w)
		w.apply(request{path: "/namespaces/$NS/register", body: fmt.Sprintf(`{"name":"a","metadata-location":%q}`, older)})
		w.apply(w.newAppend("a", "main", 3))
	}
	return map[string]func(writer){
		"transaction/registered at an older file": func(w writer) {
			w.createWithSnapshot("a", 2)
			repeat(w, w.newAppend("a", "main", 2), func() { restore(w) })
		},
		"transaction/registered at an older file, with a short log": func(w writer) {
			w.createWithSnapshot("a", 2)
			repeat(w, w.newAppend("a", "main", 2), func() {
				restore(w)
				w.limitLog("b", 1)
			})
		},
		"transaction/no snapshot": func(w writer) {
			w.createWithSnapshot("a", 2)
			first := change("a", `{"type":"assert-ref-snapshot-id","ref":"audit","snapshot-id":null}`, setBranch("audit", 1))
			repeat(w, first, func() {})
		},
		"transaction/dropped": func(w writer) {
			w.createWithSnapshot("a", 2)
			repeat(w, w.newAppend("a", "main", 2), func() { drop(w) })
		},
		"transaction/replaced": func(w writer) {
			w.createWithSnapshot("a", 2)
			repeat(w, w.newAppend("a", "main", 2), func() {
				drop(w)
				w.create("a", 2)
			})
		},
		"transaction/rolled back in format 1": func(w writer) {
			w.createWithSnapshot("a", 1)
			repeat(w, w.newAppend("a", "main", 2), func() {
				w.apply(change("a", "", setBranch("main", 1)+`,{"action":"remove-snapshots","snapshot-ids":[2]}`))
				w.apply(w.newAppend("a", "main", 3))
			})
		},
	}
}
