package sqlpool

// StatementCheck lets a driver connection's current user reject statements before they are sent, and
// see their results. The connection embeds it. database/sql serializes all calls.
type StatementCheck struct {
	before func(query string) error
	after  func(query string, err error)
}

// CheckStatements sets the check. Call it within sql.Conn.Raw. The connection calls it with nil
// functions when it returns to its pool.
func (c *StatementCheck) CheckStatements(before func(query string) error, after func(query string, err error)) {
	c.before, c.after = before, after
}

// Checked calls send to run query, unless c rejects it.
func Checked[T any](c *StatementCheck, query string, send func() (T, error)) (result T, err error) {
	if c.before == nil {
		return send()
	}
	if err = c.before(query); err == nil {
		result, err = send()
		c.after(query, err)
	}
	return result, err
}
