package sqldialect

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// This file recognises the drivers and their errors by methods and texts. An import would link each
// driver into all programs. The tests compare the texts with the drivers' own values.

const (
	mysqlInvalidConn    = "invalid connection"
	mysqlPacketTooLarge = "packet for query is too large. Try adjusting the `Config.MaxAllowedPacket`"
	pgxConnClosed       = "conn closed"
	pgxCommitRollback   = "commit unexpectedly resulted in rollback"
)

// UsesPgx reports whether the driver of a pool is pgx.
func UsesPgx(db *sql.DB) bool { return fmt.Sprintf("%T", db.Driver()) == "*stdlib.Driver" }

// IsPgdriverConn reports whether a driver's connection comes directly from pgdriver.
func IsPgdriverConn(driverConn any) bool { return fmt.Sprintf("%T", driverConn) == "*pgdriver.Conn" }

// ClosePgxSession closes the session behind a connection of pgx. database/sql cannot do that if the connection
// comes from a pgxpool, because that pool gets the session back. With other drivers, it does nothing.
func ClosePgxSession(ctx context.Context, driverConn any) {
	if fmt.Sprintf("%T", driverConn) != "*stdlib.Conn" {
		return
	}
	// No interface can describe this method without an import of pgx.
	result := reflect.ValueOf(driverConn).MethodByName("Conn").Call(nil)[0]
	if session, ok := result.Interface().(interface{ Close(context.Context) error }); ok {
		_ = session.Close(ctx) // closes the socket also after an error
	}
}

// causes returns an error and all errors that it wraps.
func causes(err error) []error {
	all := []error{err}
	switch e := err.(type) { //nolint:errorlint // this function unwraps
	case nil:
		return nil
	case interface{ Unwrap() error }:
		all = append(all, causes(e.Unwrap())...)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			all = append(all, causes(inner)...)
		}
	}
	return all
}

func hasCause(err error, text string) bool {
	return slices.ContainsFunc(causes(err), func(cause error) bool { return cause.Error() == text })
}

type (
	pgdriverError interface {
		error
		Field(byte) string
	}
	// sqlStateError is an error of pgx or lib/pq.
	sqlStateError interface {
		error
		SQLState() string
	}
	// moderncError is an error of modernc.org/sqlite or of a fork.
	moderncError interface {
		error
		Code() int
	}
)

func postgresCode(err error) string {
	if e, ok := errors.AsType[pgdriverError](err); ok {
		return e.Field('C')
	}
	if e, ok := errors.AsType[sqlStateError](err); ok {
		return e.SQLState()
	}
	return ""
}

func mysqlCode(err error) string {
	for _, cause := range causes(err) {
		if fmt.Sprintf("%T", cause) == "*mysql.MySQLError" {
			number, _, _ := strings.Cut(strings.TrimPrefix(cause.Error(), "Error "), " ")
			return strings.TrimSuffix(number, ":")
		}
	}
	return ""
}

// sqliteCodes maps the messages of SQLite itself to their result codes.
var sqliteCodes = map[string]string{
	"database is locked":                   "5",
	"database table is locked":             "6",
	"attempt to write a readonly database": "8",
	"disk I/O error":                       "10",
	"database or disk is full":             "13",
	"constraint failed":                    "19",
	noSuchTable:                            noSuchTable,
}

func sqliteCode(err error) string {
	if e, ok := errors.AsType[moderncError](err); ok {
		if strings.Contains(e.Error(), noSuchTable) {
			return noSuchTable
		}
		return strconv.Itoa(e.Code() & 0xff) // the primary result code
	}
	for _, cause := range causes(err) {
		if !strings.Contains(fmt.Sprintf("%T", cause), "sqlite") {
			continue
		}
		for message, code := range sqliteCodes {
			if strings.Contains(cause.Error(), message) {
				return code
			}
		}
	}
	return ""
}
