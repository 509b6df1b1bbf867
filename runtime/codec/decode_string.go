package codec

// Most values in a body are short strings, which this file copies with few allocations.

// stringBlockSize is small because a string that the application retains pins its whole block.
const stringBlockSize = 256

// newString copies text. Short strings share a block of memory.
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

// newOptionalString is like newString but returns a pointer, whose target shares an allocation with
// a few others. Long strings get their own, so that a short one can't pin them.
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
