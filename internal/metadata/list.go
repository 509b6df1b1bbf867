package metadata

import (
	"fmt"
	"math"
	"slices"

	"github.com/onceberg/onceberg/internal/metadata/fault"
	"github.com/onceberg/onceberg/internal/metadata/rawjson"
)

// List is a list in metadata, such as the schemas or the snapshots. It keeps the text of its items. The zero value is an
// empty list.
type List[ID comparable] struct {
	items []Item[ID]
	// positions are the indexes in items by ID. The map is nil until it is needed.
	positions map[ID][]int
	// searches counts the lookups without positions.
	searches int
	// removed is the number of items whose text is nil. They are no longer part of the list.
	removed int
	// changed is true if the list has changed since it was read.
	changed bool
}

// Item is an element of a list.
type Item[ID comparable] struct {
	ID   ID
	Text rawjson.Value
}

// ReadList reads the list in the optional member name. Each item has its ID in the member idName.
func ReadList[ID comparable](r *Reader, name, idName string, readID func(rawjson.Value) (ID, error)) *List[ID] {
	read := rawjson.ArrayOf(func(text rawjson.Value) (Item[ID], error) {
		id, err := readID(rawjson.Member(text, idName))
		if err != nil {
			err = fmt.Errorf("%s: %w", idName, err)
		}
		return Item[ID]{id, text}, err
	})
	return &List[ID]{items: ReadOr(r, name, read, nil)}
}

// Items returns the items in the order of the text. The slice must not be changed.
func (l *List[ID]) Items() []Item[ID] {
	if l.removed > 0 {
		l.items = slices.DeleteFunc(l.items, func(i Item[ID]) bool { return i.Text == nil })
		l.positions, l.removed = nil, 0
	}
	return l.items
}

// Len returns the number of items.
func (l *List[ID]) Len() int { return len(l.items) - l.removed }

func (l *List[ID]) positionsOf(id ID) []int {
	if l.positions == nil {
		l.positions = make(map[ID][]int, len(l.items))
		for i, item := range l.Items() {
			l.positions[item.ID] = append(l.positions[item.ID], i)
		}
	}
	return l.positions[id]
}

// Has reports whether there is an item with the ID.
func (l *List[ID]) Has(id ID) bool { return l.Find(id) != nil }

// Find returns the text of the first item with the ID, or nil.
func (l *List[ID]) Find(id ID) rawjson.Value {
	const maxSearches = 32 // an append needs fewer, and they take less time than building the map
	if l.positions == nil && l.searches < maxSearches {
		l.searches++
		for i := range l.Items() {
			if l.items[i].ID == id {
				return l.items[i].Text
			}
		}
		return nil
	}
	if at := l.positionsOf(id); len(at) > 0 {
		return l.items[at[0]].Text
	}
	return nil
}

// Add appends an item.
func (l *List[ID]) Add(id ID, text rawjson.Value) {
	if l.positions != nil {
		l.positions[id] = append(l.positions[id], len(l.items))
	}
	l.items = append(l.items, Item[ID]{id, text})
	l.changed = true
}

// Put sets the text of the item with the ID, or appends a new item. It removes further items with the same ID.
func (l *List[ID]) Put(id ID, text rawjson.Value) {
	at := l.positionsOf(id)
	if len(at) == 0 {
		l.Add(id, text)
		return
	}
	l.removeAt(at[1:])
	l.items[at[0]].Text = text
	l.positions[id] = at[:1]
	l.changed = true
}

// Remove removes all items with the IDs and reports whether there were any.
func (l *List[ID]) Remove(ids ...ID) bool {
	before := l.removed
	for _, id := range ids {
		l.removeAt(l.positionsOf(id))
		delete(l.positions, id)
	}
	l.changed = l.changed || l.removed > before
	return l.removed > before
}

func (l *List[ID]) removeAt(positions []int) {
	for _, i := range positions {
		l.items[i].Text = nil
	}
	l.removed += len(positions)
}

// SetItems replaces all items.
func (l *List[ID]) SetItems(items []Item[ID]) {
	*l = List[ID]{items: slices.Clone(items), changed: true} // a part of a slice would keep the other texts in memory
}

// Text returns the items as a JSON array. If include is not nil, the array has only the items for which it returns true.
func (l *List[ID]) Text(include func(id ID) bool) rawjson.Value {
	texts := make([]rawjson.Value, 0, l.Len())
	for _, item := range l.Items() {
		if include == nil || include(item.ID) {
			texts = append(texts, item.Text)
		}
	}
	return rawjson.OfArray(texts)
}

// WriteTo writes the list to a member of an object. If the list has not changed, an existing member keeps its text.
func (l *List[ID]) WriteTo(object *rawjson.Object, name string) {
	if l.changed || object.Get(name) == nil {
		object.Set(name, l.Text(nil))
	}
}

// Check returns the first error of check for the text of an item. The name describes the list in the error.
func (l *List[ID]) Check(name string, check func(rawjson.Value) error) error {
	for i, item := range l.Items() {
		if err := check(item.Text); err != nil {
			return fmt.Errorf("%s[%d]: %w", name, i, err)
		}
	}
	return nil
}

// CheckUnique returns an error if two items have the same ID. The name describes the list in the error.
func (l *List[ID]) CheckUnique(name string) error {
	for _, item := range l.Items() {
		if len(l.positionsOf(item.ID)) > 1 {
			return fmt.Errorf("%s: duplicate ID %v", name, item.ID)
		}
	}
	return nil
}

// Elements visits the texts of the items, for [rawjson.Object.Pack].
func (l *List[ID]) Elements(yield func(*rawjson.Value) bool) {
	for i := range l.Items() {
		if !yield(&l.items[i].Text) {
			return
		}
	}
}

// Freeze frees the memory that only changes need. Until the next change, Clone, Items, Len and Text are safe for
// concurrent use.
func (l *List[ID]) Freeze() { *l = List[ID]{items: l.Items(), changed: l.changed} }

// Clone returns a copy that can be changed independently. It has the capacity for one more item.
func (l *List[ID]) Clone() *List[ID] {
	return &List[ID]{items: append(make([]Item[ID], 0, l.Len()+1), l.Items()...), changed: l.changed}
}

// NumberedList is a list in which the catalog assigns the IDs: schemas, partition specs, sort orders, view versions. If
// an item is added again, it keeps its ID.
type NumberedList struct {
	List[int]
	// ids has the ID of each item by its key. next is higher than all IDs. Both are computed by the first AssignID.
	ids  map[string]int
	next int
	// Last is the ID of the item that the same commit added last, or nil. Updates refer to it by -1.
	Last *int
}

// ReadNumberedList reads the list in the optional member name. Each item has its ID in the member idName.
func ReadNumberedList(r *Reader, name, idName string) *NumberedList {
	return &NumberedList{List: *ReadList(r, name, idName, rawjson.AsInt32)}
}

// Freeze is like [List.Freeze]. It also resets Last.
func (l *NumberedList) Freeze() {
	l.List.Freeze()
	*l = NumberedList{List: l.List}
}

// Clone returns a copy for another commit.
func (l *NumberedList) Clone() *NumberedList { return &NumberedList{List: *l.List.Clone()} }

// AssignID returns the ID for an item. If the list has an equal item, AssignID returns the ID of that item. Otherwise it
// returns a new ID, which is higher than all others and at least minimum, and the caller must add the item. Two items are
// equal if keyOf returns the same key for their texts.
func (l *NumberedList) AssignID(
	text rawjson.Value, minimum int, keyOf func(rawjson.Value) (string, error),
) (id int, isNew bool, err error) {
	if l.ids == nil {
		l.ids = make(map[string]int, l.Len())
		for _, item := range l.Items() {
			key, err := keyOf(item.Text)
			if err != nil {
				return 0, false, err
			}
			if _, known := l.ids[key]; !known {
				l.ids[key] = item.ID
			}
			l.next = max(l.next, item.ID+1)
		}
	}
	key, err := keyOf(text)
	if err != nil {
		return 0, false, err
	}
	id, known := l.ids[key]
	if !known || !l.Has(id) {
		if id = max(l.next, minimum); id > math.MaxInt32 {
			return 0, false, fault.New(fault.Invalid, "Cannot assign an ID after %d", math.MaxInt32)
		}
		l.ids[key], l.next, isNew = id, id+1, true
	}
	l.Last = &id
	return id, isNew, nil
}

// ResolveLastID returns id, or [NumberedList.Last] if id is -1. If the commit has not added an item, -1 is an error. The
// noun describes an item in the error, as in "sort order".
func (l *NumberedList) ResolveLastID(id int, noun string) (int, error) {
	switch {
	case id != -1:
		return id, nil
	case l.Last == nil:
		return 0, fault.New(fault.Invalid, "Cannot set last added %s: no %s has been added", noun, noun)
	}
	return *l.Last, nil
}
