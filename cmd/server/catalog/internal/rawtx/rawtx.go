// Package rawtx lets internal packages run their own statements in a database.Tx. That type is public, and gets no new methods.
package rawtx

import "github.com/uptrace/bun"

// Access is embedded in a database.Tx.
type Access struct {
	beginFunc func() (bun.IDB, error)
	wrapFunc  func(action string, err error) error
}

// NewAccess returns the access to the transaction that begin returns. wrap is for [WrapError].
func NewAccess(begin func() (bun.IDB, error), wrap func(action string, err error) error) Access {
	return Access{begin, wrap}
}

func (a Access) access() Access { return a }

// Begin begins a database.Tx if it has not begun, and returns its connection.
func Begin(tx interface{ access() Access }) (bun.IDB, error) { return tx.access().beginFunc() }

// WrapError converts the error of a statement as the methods of database.Tx do, so that an outage gets 503.
func WrapError(tx interface{ access() Access }, action string, err error) error {
	return tx.access().wrapFunc(action, err)
}

// Begun is embedded in a database.Reader. It is zero until the transaction of that reader has begun.
type Begun struct{ tx bun.IDB }

// NewBegun returns the Begun for a transaction.
func NewBegun(tx bun.IDB) Begun { return Begun{tx} }

func (b Begun) transaction() bun.IDB { return b.tx }

// Connection returns the transaction of a database.Reader if it has begun, and otherwise pool. A request that holds a connection
// must not wait for a second one, because the pool may have no other.
func Connection(reader interface{ transaction() bun.IDB }, pool bun.IDB) bun.IDB {
	tx := reader.transaction()
	if tx == nil {
		return pool
	}
	return tx
}
