package pgconnect

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
)

// execScript runs query and the rest of its script. It prepares them if it can, because PostgreSQL
// takes longer to parse and plan a commit's statements than to run them.
func (s *pgxSession) execScript(
	ctx context.Context, script *sqlpool.Script, query string, args []driver.NamedValue,
) (result driver.Result, err error) {
	c := s.owner.connector
	if s.owner.pooled || c.losesStatements.Load() || c.parsed.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		if len(script.Before)+len(script.After) > 0 { // only text can hold several statements
			query, args = script.Inline(), nil
		}
		return s.ExecContext(ctx, query, args)
	}
	err = s.call(func() error { result, err = s.pipeline(ctx, script, query, args); return err })

	// A missing statement aborts the transaction, so its handler runs again. Preparing anew would
	// repeat that forever if the handler itself runs DEALLOCATE ALL.
	const missingStatement = "26000"
	if serverErr, ok := errors.AsType[*pgconn.PgError](err); ok && serverErr.Code == missingStatement && !c.losesStatements.Swap(true) {
		cmp.Or(c.Logger, slog.Default()).WarnContext(ctx, "a session lost a prepared statement, so the pool has stopped preparing commits, "+
			"which doubles their cost in the database; avoid DEALLOCATE ALL and DISCARD ALL", "error", err)
	}
	return result, err
}

// maxUnsplit is the size of arguments up to which a prepared script fits in one network packet.
const maxUnsplit = 800

// pipeline runs a script as prepared statements, in one round trip. A pgx.Batch would prepare them
// all before it runs the first, and therefore under the role and search path that script.Before
// replaces.
func (s *pgxSession) pipeline(ctx context.Context, script *sqlpool.Script, query string, args []driver.NamedValue) (driver.Result, error) {
	values, size, err := s.encode(args)
	if err != nil {
		return nil, err
	}
	pipeline := s.Conn.Conn().PgConn().StartPipeline(ctx)
	added := map[string]string{}
	for i, text := range slices.Concat(script.Before, []string{query}, script.After) {
		name, isPrepared := s.prepared[text]
		if !isPrepared {
			// The name depends only on the text, so it can never run a different statement.
			name = fmt.Sprintf("onceberg_%.8x", sha256.Sum256([]byte(text)))
			added[text] = name
			pipeline.SendDeallocate(name) // a script that failed may have left it behind
			pipeline.SendPrepare(name, text, nil)
		}
		if i != len(script.Before) {
			pipeline.SendQueryPrepared(name, nil, nil, nil)
			continue
		}
		// The server applies idle_in_transaction_session_timeout only to the message after a sync.
		// Without one, a node that froze while sending the arguments would keep its locks. Outside
		// a transaction, a sync would let query run even though an earlier statement has failed.
		if size > maxUnsplit && s.isInTransaction() {
			pipeline.SendPipelineSync()
		}
		pipeline.SendQueryPrepared(name, values, []int16{pgtype.BinaryFormatCode}, nil)
	}
	tag, err := finish(pipeline)
	if err != nil {
		return nil, err
	}
	maps.Copy(s.prepared, added)
	return driver.RowsAffected(tag.RowsAffected()), nil
}

var argumentTypes = map[string]uint32{"BIGINT": pgtype.Int8OID, "BOOLEAN": pgtype.BoolOID, "BYTEA": pgtype.ByteaOID, "TEXT": pgtype.TextOID}

// encode returns args in the binary format of the types to which the statement casts them.
func (s *pgxSession) encode(args []driver.NamedValue) (values [][]byte, size int, err error) {
	types := s.Conn.Conn().TypeMap()
	values = make([][]byte, len(args))
	for i, arg := range args {
		oid := argumentTypes[sqlpool.PostgresType(arg.Value)]
		if values[i], err = types.Encode(oid, pgtype.BinaryFormatCode, arg.Value, []byte{}); err != nil { // nil would be NULL
			return nil, 0, fmt.Errorf("encode argument %d: %w", i+1, err)
		}
		size += len(values[i])
	}
	return values, size, nil
}

// finish sends and closes a pipeline. It returns the first error, or else the last statement's tag.
func finish(pipeline *pgconn.Pipeline) (tag pgconn.CommandTag, err error) {
	for err = pipeline.Sync(); err == nil; {
		var result any
		if result, err = pipeline.GetResults(); result == nil {
			break
		}
		if reader, ok := result.(*pgconn.ResultReader); ok {
			tag, err = reader.Close()
		}
	}
	return tag, cmp.Or(err, pipeline.Close())
}
