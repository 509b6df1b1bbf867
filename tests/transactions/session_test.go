package transactions_test

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store/sqlstore/pgxtx"
)

// session sends a handler's statements to a pool or a transaction.
type session interface {
	insert(ctx context.Context, via call, id int) error
	countItems(ctx context.Context, via call) (int, error)
	forEachItem(ctx context.Context, visit func() error) error
	transact(ctx context.Context, beginTx bool, body func(context.Context, session) error) error
}

const (
	selectItems = "SELECT id FROM items"
	countItems  = "SELECT count(*) FROM items"
)

func insertNote(id int) string { return fmt.Sprintf("INSERT INTO notes VALUES (%d)", id) }

type note struct{ ID int }

type bunSession struct{ db bun.IDB }

func (s bunSession) insert(ctx context.Context, via call, id int) (err error) {
	hasReturning := s.db.Dialect().Name().String() != "mysql"
	switch {
	case via == viaBuilder:
		_, err = s.db.NewInsert().Model(&note{id}).Returning("id").Exec(ctx)
	case via == viaQueryRow && hasReturning:
		err = s.db.QueryRowContext(ctx, insertNote(id)+" RETURNING id").Scan(&id)
	default:
		_, err = s.db.ExecContext(ctx, insertNote(id))
	}
	return err
}

func (s bunSession) countItems(ctx context.Context, via call) (n int, err error) {
	var ids []int
	switch via {
	case viaQueryRow:
		err = s.db.QueryRowContext(ctx, countItems).Scan(&n)
		return n, err
	case viaBuilder: // sends its second query even if the first one fails
		_, err = s.db.NewSelect().Table("items").Limit(itemCount).ScanAndCount(ctx, &ids)
	default:
		err = s.db.NewRaw(selectItems).Scan(ctx, &ids)
	}
	return len(ids), err
}

func (s bunSession) forEachItem(ctx context.Context, visit func() error) error {
	rows, err := s.db.QueryContext(ctx, selectItems)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := rows.Scan(new(int)); err != nil {
			return err
		}
		if err := visit(); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (s bunSession) transact(ctx context.Context, beginTx bool, body func(context.Context, session) error) error {
	if !beginTx {
		return s.db.RunInTx(ctx, nil, func(ctx context.Context, tx bun.Tx) error { return body(ctx, bunSession{tx}) })
	}
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := body(ctx, bunSession{tx}); err != nil {
		tx.Rollback()
		return err
	}
	return tx.Commit()
}

type pgxSession struct{ db pgxtx.Querier }

func (s pgxSession) insert(ctx context.Context, via call, id int) error {
	switch via {
	case viaBuilder:
		var batch pgx.Batch
		batch.Queue(insertNote(id))
		return s.db.SendBatch(ctx, &batch).Close()
	case viaQueryRow:
		return s.db.QueryRow(ctx, insertNote(id)+" RETURNING id").Scan(&id)
	}
	_, err := s.db.Exec(ctx, insertNote(id))
	return err
}

func (s pgxSession) countItems(ctx context.Context, via call) (n int, err error) {
	if via == viaQueryRow {
		err = s.db.QueryRow(ctx, countItems).Scan(&n)
		return n, err
	}
	rows, _ := s.db.Query(ctx, selectItems)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	return len(ids), err
}

func (s pgxSession) forEachItem(ctx context.Context, visit func() error) error {
	rows, _ := s.db.Query(ctx, selectItems)
	_, err := pgx.ForEachRow(rows, []any{new(int)}, visit)
	return err
}

func (s pgxSession) transact(ctx context.Context, _ bool, body func(context.Context, session) error) error {
	type beginner interface {
		Begin(context.Context) (pgx.Tx, error)
	}
	return pgx.BeginFunc(ctx, s.db.(beginner), func(tx pgx.Tx) error { return body(ctx, pgxSession{tx}) })
}
