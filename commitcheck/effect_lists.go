package commitcheck

// list describes a list in metadata, such as the schemas, and the updates that change it.
type list struct {
	member, id, current string // the list, the ID in its elements, and the ID of the current element
	add, added          string // the action that adds an element, and its member with the element
	choose, chosen      string // the action that sets the current element, and its member with the ID
	remove, removed     string // the action that removes elements, and its member with the IDs
}

var lists = []list{
	{"schemas", "schema-id", "current-schema-id", "add-schema", "schema", "set-current-schema", "schema-id", "remove-schemas", "schema-ids"},
	{"partition-specs", "spec-id", "default-spec-id", "add-spec", "spec", "set-default-spec", "spec-id", "remove-partition-specs", "spec-ids"},
	{"sort-orders", "order-id", "default-sort-order-id", "add-sort-order", "sort-order", "set-default-sort-order", "sort-order-id", "", ""},
	{"versions", "version-id", "current-version-id", "add-view-version", "view-version", "set-current-view-version", "view-version-id", "", ""},
	{"statistics", "snapshot-id", "", "set-statistics", "statistics", "", "", "remove-statistics", "snapshot-id"},
	{"partition-statistics", "snapshot-id", "", "set-partition-statistics", "partition-statistics", "", "", "remove-partition-statistics", "snapshot-id"},
	{"encryption-keys", "key-id", "", "add-encryption-key", "encryption-key", "", "", "remove-encryption-key", "key-id"},
}

// listState has the definitions of the elements of a list.
type listState struct {
	byID      map[string]string
	has       map[string]bool
	additions int    // the number of elements that the updates so far have added
	lastAdded string // the ID -1 refers to it
}

func (e *effects) stateOf(l list) *listState {
	if e.lists[l.member] == nil {
		s := &listState{byID: map[string]string{}, has: map[string]bool{}}
		for _, element := range e.table.member(l.member).elements() {
			definition := element.definition()
			s.byID[element.get(l.id).text()], s.has[definition] = definition, true
		}
		e.lists[l.member] = s
	}
	return e.lists[l.member]
}

// compareListUpdate is compareUpdate for the actions in lists.
func (e *effects) compareListUpdate(action string, u value) bool {
	if action == "" { // it would match the actions that a list lacks
		return false
	}
	for _, l := range lists {
		if action == l.add || action == l.choose || action == l.remove {
			e.compareList(l, action, u)
			return true
		}
	}
	return false
}

// compareList records whether an update of a list is in effect.
func (e *effects) compareList(l list, action string, u value) {
	s := e.stateOf(l)
	if action == l.add {
		s.lastAdded = u.get(l.added).definition()
		s.additions++
	}
	switch {
	case action == l.remove:
		for _, id := range append(u.get(l.removed).elements(), u.get(l.removed)) { // a list, or a single ID
			e.set(l.member, id.text(), s.byID[id.text()] == "")
		}
	case l.current == "": // the client chooses the ID
		id := u.get(l.added).get(l.id).text()
		e.set(l.member, id, s.byID[id] == s.lastAdded)
	case e.commit.creates && e.commit.assignedUUID != "" && s.additions == 1:
		// The UUID proves the first schema, spec and order. A catalog may give them new field IDs.
	case action == l.add:
		e.set(l.member, s.lastAdded, s.has[s.lastAdded])
	default:
		want, current := u.get(l.chosen).text(), e.table.member(l.current).text()
		e.set(l.current, "", current != "" && (want == current || want == "-1" && s.byID[current] == s.lastAdded))
	}
}
