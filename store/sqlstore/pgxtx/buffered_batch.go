package pgxtx

import (
	"cmp"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/onceberg/onceberg/internal/database/sqltx"
)

var errEndOfBatch = errors.New("no more results in the batch")

// bufferedBatch holds a batch's results in memory.
type bufferedBatch struct {
	pgx.BatchResults // the closed source
	unread           []batchResult
	err              error
}

type batchResult struct {
	rows     pgx.Rows
	callback func(pgx.BatchResults) error // may be nil
}

// bufferBatch reads all of source's results and closes it. The batch's callbacks are deferred,
// because they may run statements.
func bufferBatch(t *sqltx.Tx, batch *pgx.Batch, source pgx.BatchResults) *bufferedBatch {
	b := &bufferedBatch{BatchResults: source}
	// Keep reading after an error, so that source.Close has no callbacks left to run.
	for _, query := range batch.QueuedQueries {
		rows, err := source.Query()
		if err == nil {
			rows = bufferRows(t, rows)
		}
		if b.err == nil {
			b.unread = append(b.unread, batchResult{rows, query.Fn})
			b.err = rows.Err()
		}
	}
	b.err = cmp.Or(b.err, source.Close())
	return b
}

func (b *bufferedBatch) Query() (pgx.Rows, error) {
	if len(b.unread) == 0 {
		err := cmp.Or(b.err, errEndOfBatch)
		return failedRows{err: err}, err
	}
	rows := b.unread[0].rows
	b.unread = b.unread[1:]
	return rows, rows.Err()
}

func (b *bufferedBatch) QueryRow() pgx.Row {
	rows, _ := b.Query() // the rows carry the error too
	return firstRow{rows}
}

func (b *bufferedBatch) Exec() (pgconn.CommandTag, error) {
	rows, err := b.Query()
	rows.Close()
	return rows.CommandTag(), err
}

// Close runs the callbacks of any unread results, stopping at the first error.
func (b *bufferedBatch) Close() error {
	for len(b.unread) > 0 {
		var err error
		if callback := b.unread[0].callback; callback != nil {
			err = callback(b)
		} else {
			_, err = b.Exec()
		}
		if err != nil {
			b.err = err
			b.unread = nil
		}
	}
	return b.err
}
