package httpmsg

// LimitedCopy buffers up to Free bytes. On overflow, Free becomes negative and Data is discarded.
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
