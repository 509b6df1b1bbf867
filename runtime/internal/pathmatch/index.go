package pathmatch

// Wildcard is the segment of a pattern that matches any segment of a path.
const Wildcard = "{}"

// Index finds the patterns that a path starts with, in time that doesn't depend on their number.
// The zero value is empty.
type Index struct {
	literals map[string]*Index
	wildcard *Index
	ids      []int // of the patterns that end here
}

// Add adds a pattern under an ID of the caller's choice.
func (x *Index) Add(id int, pattern []string) {
	for _, segment := range pattern {
		if x.literals == nil {
			x.literals = map[string]*Index{}
		}
		if x.literals[segment] == nil {
			x.literals[segment] = &Index{}
		}
		x.wildcard = x.literals[Wildcard]
		x = x.literals[segment]
	}
	x.ids = append(x.ids, id)
}

// AppendMatches appends the IDs of the patterns that segments start with, in no particular order.
func (x *Index) AppendMatches(ids []int, segments []string) []int {
	ids = append(ids, x.ids...)
	if len(segments) == 0 {
		return ids
	}
	if next := x.literals[segments[0]]; next != nil && next != x.wildcard {
		ids = next.AppendMatches(ids, segments[1:])
	}
	if x.wildcard != nil {
		ids = x.wildcard.AppendMatches(ids, segments[1:])
	}
	return ids
}
