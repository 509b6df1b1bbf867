package commitcheck

// list describes a metadata list, such as the schemas, and the updates that change it.
type list struct {
	field, id, current string // JSON fields: the list, an element's ID, the current element's ID
	add, added         string // the action that adds an element, and its element field
	choose, chosen     string // the action that sets the current element, and its ID field
	remove, removed    string // the action that removes elements, and its IDs field
}

var lists = []list{
	{
		field: "schemas", id: "schema-id", current: "current-schema-id",
		add: "add-schema", added: "schema",
		choose: "set-current-schema", chosen: "schema-id",
		remove: "remove-schemas", removed: "schema-ids",
	},
	{
		field: "partition-specs", id: "spec-id", current: "default-spec-id",
		add: "add-spec", added: "spec",
		choose: "set-default-spec", chosen: "spec-id",
		remove: "remove-partition-specs", removed: "spec-ids",
	},
	{
		field: "sort-orders", id: "order-id", current: "default-sort-order-id",
		add: "add-sort-order", added: "sort-order",
		choose: "set-default-sort-order", chosen: "sort-order-id",
	},
	{
		field: "versions", id: "version-id", current: "current-version-id",
		add: "add-view-version", added: "view-version",
		choose: "set-current-view-version", chosen: "view-version-id",
	},
	{
		field: "statistics", id: "snapshot-id",
		add: "set-statistics", added: "statistics",
		remove: "remove-statistics", removed: "snapshot-id",
	},
	{
		field: "partition-statistics", id: "snapshot-id",
		add: "set-partition-statistics", added: "partition-statistics",
		remove: "remove-partition-statistics", removed: "snapshot-id",
	},
	{
		field: "encryption-keys", id: "key-id",
		add: "add-encryption-key", added: "encryption-key",
		remove: "remove-encryption-key", removed: "key-id",
	},
}

// listState indexes the definitions of a list's elements, and tracks what the commit adds to it.
type listState struct {
	byID      map[string]string
	has       map[string]bool
	additions int    // number of elements added by the updates so far
	lastAdded string // the definition that ID -1 refers to
}

func (e *effects) stateOf(l list) *listState {
	if e.lists[l.field] == nil {
		s := &listState{byID: map[string]string{}, has: map[string]bool{}}
		for _, element := range e.table.field(l.field).elements() {
			definition := element.definition()
			s.byID[element.get(l.id).text()] = definition
			s.has[definition] = true
		}
		e.lists[l.field] = s
	}
	return e.lists[l.field]
}

// compareListUpdate is compareUpdate for the actions described in lists.
func (e *effects) compareListUpdate(action string, u value) bool {
	if action == "" { // would match a list's unset actions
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

// compareList records whether an update to a list is in effect.
func (e *effects) compareList(l list, action string, u value) {
	s := e.stateOf(l)
	if action == l.add {
		s.lastAdded = u.get(l.added).definition()
		s.additions++
	}
	switch {
	case action == l.remove:
		// The field holds either a list or a single ID.
		for _, id := range append(u.get(l.removed).elements(), u.get(l.removed)) {
			e.set(l.field, id.text(), s.byID[id.text()] == "")
		}
	case l.current == "": // the client chooses the ID
		id := u.get(l.added).get(l.id).text()
		e.set(l.field, id, s.byID[id] == s.lastAdded)
	case e.commit.creates && e.commit.assignedUUID != "" && s.additions == 1:
		// The UUID already proves the first schema, spec and sort order, whose field IDs the
		// catalog may have reassigned.
	case action == l.add:
		e.set(l.field, s.lastAdded, s.has[s.lastAdded])
	default:
		want := u.get(l.chosen).text()
		current := e.table.field(l.current).text()
		choosesLastAdded := want == "-1" && s.byID[current] == s.lastAdded
		isChosen := want == current || choosesLastAdded
		e.set(l.current, "", current != "" && isChosen)
	}
}
