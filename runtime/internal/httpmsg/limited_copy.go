package httpmsg

// LimitedCopy keeps the bytes that are written to it. If they do not fit, Free is negative.
type LimitedCopy struct {
	Data []byte
	Free int64
}

// Write implements io.Writer.
func (c *LimitedCopy) Write(p []byte) (int, error) {
	c.Free -= int64(len(p))
	if c.Free < 0 {
		c.Data = nil
	} else {
		c.Data = append(c.Data, p...)
	}
	return len(p), nil
}
