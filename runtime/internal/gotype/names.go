package gotype

import "encoding/binary"

// Names finds the names of an object's members. A decoder needs this for each member of a body, and comparing
// numbers is faster than comparing strings.
type Names struct {
	keys  []uint64 // see keyOf
	names []string
}

// keyBytes is the number of bytes of a name that its key contains.
const keyBytes = 7

// keyOf returns the length and the first bytes of a name as a number.
func keyOf(name []byte) uint64 {
	var start [8]byte
	if cap(name) >= len(start) { // usually the name is a part of the body; the mask removes the bytes after it
		start = [8]byte(name[:len(start)])
	} else {
		copy(start[:], name)
	}
	mask := uint64(1)<<(8*min(len(name), keyBytes)) - 1
	return binary.LittleEndian.Uint64(start[:])&mask | uint64(min(len(name), 255))<<(8*keyBytes)
}

// Add appends a name.
func (n *Names) Add(name string) {
	n.keys, n.names = append(n.keys, keyOf([]byte(name))), append(n.names, name)
}

// Index returns the position of a name in the order of the calls of Add, or -1.
func (n *Names) Index(name []byte) int {
	key := keyOf(name)
	for i, own := range n.keys {
		if own == key && (len(name) <= keyBytes || n.names[i] == string(name)) {
			return i
		}
	}
	return -1
}
