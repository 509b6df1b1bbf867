package sqltx

// IsRepeatedAfter reports whether another run of the transaction can succeed after a statement has failed with err.
func (t *Tx) IsRepeatedAfter(err error) bool {
	d := t.pool.Dialect
	return d.IsTransient(err) || d.IsConnectionLost(err) || d.IsUnprepared(err)
}

// StaleRuns returns the number of earlier runs that have ended with ErrStale.
func (t *Tx) StaleRuns() int { return t.staleRuns }
