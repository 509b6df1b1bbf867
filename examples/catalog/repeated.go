package main

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// isInEffect reports whether a table that contains the snapshots of a commit also has the result of
// its other updates. It does not after a rollback, or if another commit has added the snapshots.
func isInEffect(commit, current []byte, file string, apply applyFunc) bool {
	var body struct{ Updates []json.RawMessage }
	var table history
	if json.Unmarshal(commit, &body) != nil || json.Unmarshal(current, &table) != nil {
		return false
	}
	var others []json.RawMessage
	refs := map[string]int64{}
	for _, text := range body.Updates {
		var update struct {
			Action     string
			Ref        string `json:"ref-name"`
			SnapshotID int64  `json:"snapshot-id"`
		}
		switch err := json.Unmarshal(text, &update); {
		case err != nil:
			return false
		case update.Action == "set-snapshot-ref":
			refs[update.Ref] = update.SnapshotID
		case update.Action == "remove-snapshot-ref":
			refs[update.Ref] = noSnapshot
		case update.Action != "add-snapshot":
			others = append(others, text)
		}
	}
	for name, id := range refs {
		if !table.refContains(name, id) {
			return false
		}
	}
	if len(others) == 0 {
		return true
	}
	again, err := json.Marshal(map[string][]json.RawMessage{"requirements": {}, "updates": others})
	if err != nil {
		return false
	}
	next, err := apply(again, current, file)
	return err == nil && reflect.DeepEqual(contentOf(next), contentOf(current))
}

const noSnapshot = -1

// history has the refs and snapshots of table metadata.
type history struct {
	Refs      map[string]snapshotLink
	Snapshots []snapshotLink
}

type snapshotLink struct {
	ID     int64  `json:"snapshot-id"`
	Parent *int64 `json:"parent-snapshot-id"`
}

// refContains reports whether a ref is at a snapshot or at one of its descendants. For noSnapshot,
// the ref must be missing.
func (h history) refContains(name string, id int64) bool {
	ref, exists := h.Refs[name]
	if !exists || id == noSnapshot {
		return !exists && id == noSnapshot
	}
	parents := map[int64]*int64{}
	for _, s := range h.Snapshots {
		parents[s.ID] = s.Parent
	}
	at := &ref.ID
	for steps := 0; at != nil && steps <= len(parents); steps++ { // clients can create a cycle
		if *at == id {
			return true
		}
		at = parents[*at]
	}
	return false
}

// contentOf decodes metadata without the members that every commit may change.
func contentOf(metadata []byte) (members map[string]any) {
	decoder := json.NewDecoder(bytes.NewReader(metadata))
	decoder.UseNumber()
	_ = decoder.Decode(&members) // the server has written it
	delete(members, "last-updated-ms")
	delete(members, "metadata-log")
	return members
}
