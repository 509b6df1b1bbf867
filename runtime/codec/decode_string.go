package codec

// Most values in a body are short strings. The functions in this file copy them with few allocations.

// stringBlockSize is small, because a string that the application keeps holds its whole block in memory.
const stringBlockSize = 256

// newString copies a text. Short strings share a block of memory.
func (d *decoder) newString(text []byte) string {
	if len(text) > stringBlockSize/4 {
		return string(text)
	}
	if d.block.Cap()-d.block.Len() < len(text) {
		d.block.Reset()
		d.block.Grow(min(stringBlockSize, len(text)+d.Remaining()))
	}
	d.block.Write(text)
	return d.block.String()[d.block.Len()-len(text):]
}

// newOptionalString is like newString, but returns a pointer. The targets of a few such pointers share one allocation.
// Long strings get their own, so that a short string does not hold them in memory.
func (d *decoder) newOptionalString(text []byte) *string {
	if len(text) > stringBlockSize/4 {
		return new(string(text))
	}
	if len(d.optionalStrings) == 0 {
		d.optionalStrings = make([]string, min(8, 1+d.Remaining()/64))
	}
	target := &d.optionalStrings[0]
	*target = d.newString(text)
	d.optionalStrings = d.optionalStrings[1:]
	return target
}
