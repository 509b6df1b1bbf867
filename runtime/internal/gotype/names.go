package gotype

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"
	"unique"
)

// Names is an index of an object's property names. The decoder looks up every property in a body,
// so names are compared as integers, which is faster than comparing strings.
type Names struct {
	all    []unique.Handle[string]
	labels []label
	// last holds the position, plus one, of each group's last label. Names are grouped by their
	// first byte.
	last [groups]int32
}

const (
	groups = 32
	// headSize is how many bytes of a label Match compares as integers.
	headSize = 16
)

// label is a quoted name followed by a colon.
type label struct {
	text       string
	head, mask [2]uint64 // the first bytes of text, and the bits that they occupy
	index      int32     // in Names.all
	previous   int32     // like Names.last, for the rest of the group
}

// Add appends a name, which must not already be in n.
func (n *Names) Add(name string) {
	n.all = append(n.all, unique.Make(name))
	if strings.ContainsFunc(name, needsEscape) {
		return // its label would not be valid JSON
	}
	text := `"` + name + `":`
	group := text[1] % groups
	n.labels = append(n.labels, label{
		text:     text,
		head:     headOf(text),
		mask:     headOf(strings.Repeat("\xff", len(text))),
		index:    int32(len(n.all) - 1),
		previous: n.last[group],
	})
	n.last[group] = int32(len(n.labels))
}

func needsEscape(char rune) bool {
	switch char {
	case '"', '\\', utf8.RuneError:
		return true
	}
	return char < ' '
}

func headOf(text string) [2]uint64 {
	var head [headSize]byte
	copy(head[:], text)
	return [2]uint64{binary.LittleEndian.Uint64(head[:]), binary.LittleEndian.Uint64(head[8:])}
}

// At returns the name at index, in a form that is fast to compare.
func (n *Names) At(index int) unique.Handle[string] { return n.all[index] }

// Index returns the position of name in insertion order, or -1.
func (n *Names) Index(name []byte) int {
	for i, own := range n.all {
		if own.Value() == string(name) {
			return i
		}
	}
	return -1
}

// Match is a faster Index for JSON that starts with a property. size covers the name, its quotes
// and the colon.
//
// It returns -1 and 0 for an unknown name. It may also do so for a known one if text is short, or
// has an escape or whitespace before the colon.
func (n *Names) Match(text []byte) (index, size int) {
	if len(text) < headSize {
		return -1, 0
	}
	first := binary.LittleEndian.Uint64(text)
	second := binary.LittleEndian.Uint64(text[8:headSize])
	for next := n.last[(first>>8)%groups]; next > 0; {
		l := &n.labels[next-1]
		next = l.previous
		if first&l.mask[0] != l.head[0] || second&l.mask[1] != l.head[1] {
			continue
		}
		size = len(l.text)
		if size <= headSize || l.matchesTail(text) {
			return int(l.index), size
		}
	}
	return -1, 0
}

// matchesTail compares the bytes after the head. Calling bytes.HasPrefix would slow down Match for
// short names too.
func (l *label) matchesTail(text []byte) bool {
	if len(text) < len(l.text) {
		return false
	}
	for i := headSize; i < len(l.text); i++ {
		if text[i] != l.text[i] {
			return false
		}
	}
	return true
}
