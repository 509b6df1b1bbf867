package sqltx

// IsRepeatedAfter reports whether rerunning the transaction could succeed after a statement failed
// with err.
func (t *Tx) IsRepeatedAfter(err error) bool {
	d := t.pool.Dialect
	return d.IsTransient(err) || d.IsConnectionLost(err) || d.IsUnprepared(err)
}

// ReportsOutage reports whether err is a temporary database failure, such as a full disk.
func (t *Tx) ReportsOutage(err error) bool { return t.pool.Dialect.ReportsOutage(err) }

// StaleRuns returns the number of earlier runs that ended with ErrStale.
func (t *Tx) StaleRuns() int { return t.staleRuns }

// maxLockTimeouts limits the reruns enabled by RepeatAfterLockTimeout.
const maxLockTimeouts = 3

// RepeatAfterLockTimeout makes Run rerun the work, up to three times, if it exceeds PostgreSQL's
// lock_timeout. On other databases, a lock timeout always causes a rerun.
func (t *Tx) RepeatAfterLockTimeout() { t.retryLockTimeouts.Store(true) }

func (t *Tx) shouldRetryLockTimeout(err error) bool {
	return t.retryLockTimeouts.Load() && t.pool.Dialect.IsLockNotAvailable(err)
}
