// Package rawtx lets internal packages run their own statements in a database.Tx. That type is public, and gets no new methods.
package rawtx

import "github.com/uptrace/bun"

// Access is embedded in a database.Tx.
type Access struct{ beginFunc func() (bun.IDB, error) }

// NewAccess returns the access to the transaction that begin returns.
func NewAccess(begin func() (bun.IDB, error)) Access { return Access{begin} }

func (a Access) access() Access { return a }

// Begin begins a database.Tx if it has not begun, and returns its connection.
func Begin(tx interface{ access() Access }) (bun.IDB, error) { return tx.access().beginFunc() }
