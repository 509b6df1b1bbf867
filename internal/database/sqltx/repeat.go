package sqltx

// IsRepeatedAfter reports whether another run of the transaction can succeed after a statement has failed with err.
func (t *Tx) IsRepeatedAfter(err error) bool {
	d := t.pool.Dialect
	return d.IsTransient(err) || d.IsConnectionLost(err) || d.IsUnprepared(err)
}

// ReportsOutage reports whether err shows a temporary failure of the database, such as a full disk.
func (t *Tx) ReportsOutage(err error) bool { return t.pool.Dialect.ReportsOutage(err) }

// StaleRuns returns the number of earlier runs that have ended with ErrStale.
func (t *Tx) StaleRuns() int { return t.staleRuns }

// maxLockTimeouts limits the repetitions of RepeatAfterLockTimeout.
const maxLockTimeouts = 3

// RepeatAfterLockTimeout makes the work run again if it exceeds the lock_timeout of PostgreSQL, at most three times.
// On the other databases, each work does that.
func (t *Tx) RepeatAfterLockTimeout() { t.retryLockTimeouts.Store(true) }

// shouldRetryLockTimeout reports whether RepeatAfterLockTimeout applies to the error of a run.
func (t *Tx) shouldRetryLockTimeout(err error) bool {
	return t.retryLockTimeouts.Load() && t.pool.Dialect.IsLockNotAvailable(err)
}
