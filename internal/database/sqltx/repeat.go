package sqltx

// IsRepeatedAfter reports whether another run of the transaction can succeed after a statement has failed with err.
func (t *Tx) IsRepeatedAfter(err error) bool {
	d := t.pool.Dialect
	return d.IsTransient(err) || d.IsConnectionLost(err) || d.IsUnprepared(err)
}
