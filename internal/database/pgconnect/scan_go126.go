//go:build !go1.27

package pgconnect

import "database/sql/driver"

// withColumnScanner returns rows unchanged, because driver.RowsColumnScanner is new in Go 1.27.
func withColumnScanner(rows *trackedRows) driver.Rows { return rows }
