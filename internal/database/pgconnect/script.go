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

// maxPacket is the size up to which a write travels in one network packet, and statementSize is that
// of a prepared statement's Bind, Describe and Execute messages without arguments.
const maxPacket, statementSize = 1200, 59

// execScript runs query and the rest of its script in one round trip. It uses prepared statements if
// it can, because PostgreSQL takes longer to parse and plan a commit's statements than to run them.
//
// The server's idle timeout covers only the first message of a round trip, so a node that froze
// between the packets of a pipeline would keep its transaction's locks. A transaction therefore
// prepares nothing, and sends a larger script as text, which is a single message. That text can't use
// EXECUTE, which analyzes its statement again after it has restored the handler's role.
func (s *pgxSession) execScript(
	ctx context.Context, script *sqlpool.Script, query string, args []driver.NamedValue,
) (driver.Result, error) {
	values, size, err := s.encode(args)
	if err != nil {
		return nil, err
	}
	c := s.owner.connector
	canPrepare := !s.owner.pooled && !c.losesStatements.Load() && c.parsed.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement
	statements := slices.Concat(script.Before, []string{query}, script.After)
	isPrepared := !slices.ContainsFunc(statements, func(text string) bool { return s.prepared[text] == "" })
	switch {
	case !canPrepare && len(statements) == 1:
		return s.ExecContext(ctx, query, args)
	case !canPrepare, s.isInTransaction() && size+statementSize*len(statements) > maxPacket:
		return s.ExecContext(ctx, script.Inline(), nil)
	case !isPrepared && s.isInTransaction():
		result, err := s.ExecContext(ctx, script.Inline(), nil)
		if err == nil && !s.isInTransaction() {
			_ = s.prepare(ctx, statements, script.Before) // for next time; this commit stands even if it fails
		}
		return result, err
	case !isPrepared:
		if err := s.prepare(ctx, statements, nil); err != nil {
			return nil, err
		}
	}
	return s.execPrepared(ctx, statements, map[int][][]byte{len(script.Before): values})
}

// execPrepared runs prepared statements. values holds their arguments by index.
func (s *pgxSession) execPrepared(ctx context.Context, statements []string, values map[int][][]byte) (driver.Result, error) {
	result, err := s.pipeline(ctx, func(p *pgconn.Pipeline) {
		for i, text := range statements {
			p.SendQueryPrepared(s.prepared[text], values[i], []int16{pgtype.BinaryFormatCode}, nil)
		}
	})

	// A missing statement aborts the transaction, so its handler runs again. Preparing anew would
	// repeat that forever if the handler itself runs DEALLOCATE ALL.
	const missingStatement = "26000"
	c := s.owner.connector
	if serverErr, ok := errors.AsType[*pgconn.PgError](err); ok && serverErr.Code == missingStatement && !c.losesStatements.Swap(true) {
		cmp.Or(c.Logger, slog.Default()).WarnContext(ctx, "a session lost a prepared statement, so the pool has stopped preparing commits, "+
			"which raises their cost in the database; avoid DEALLOCATE ALL and DISCARD ALL", "error", err)
	}
	return result, err
}

// prepare prepares statements outside a transaction, under the role and search path that the
// settings establish. A pgx.Batch would prepare them before it runs any.
func (s *pgxSession) prepare(ctx context.Context, statements, settings []string) error {
	added := map[string]string{}
	_, err := s.pipeline(ctx, func(p *pgconn.Pipeline) {
		for _, text := range append([]string{"BEGIN"}, settings...) {
			p.SendQueryParams(text, nil, nil, nil, nil)
		}
		for _, text := range statements {
			// The name depends only on the text, so it can never run a different statement.
			if name := fmt.Sprintf("onceberg_%.8x", sha256.Sum256([]byte(text))); s.prepared[text] == "" {
				added[text] = name
				p.SendDeallocate(name) // a failed attempt may have left it behind
				p.SendPrepare(name, text, nil)
			}
		}
		p.SendPipelineSync() // so that the rollback also follows an error
		p.SendQueryParams("ROLLBACK", nil, nil, nil, nil)
	})
	if err == nil {
		maps.Copy(s.prepared, added)
	}
	return err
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
		size += 4 + len(values[i])
	}
	return values, size, nil
}

// pipeline sends what add queues. It returns the first error, or else the last statement's result.
func (s *pgxSession) pipeline(ctx context.Context, add func(*pgconn.Pipeline)) (driver.Result, error) {
	var tag pgconn.CommandTag
	err := s.call(func() (err error) {
		pipeline := s.Conn.Conn().PgConn().StartPipeline(ctx)
		add(pipeline)
		for err = pipeline.Sync(); err == nil; {
			var result any
			if result, err = pipeline.GetResults(); result == nil {
				break
			}
			if reader, ok := result.(*pgconn.ResultReader); ok {
				tag, err = reader.Close()
			}
		}
		return cmp.Or(err, pipeline.Close())
	})
	return driver.RowsAffected(tag.RowsAffected()), err
}
