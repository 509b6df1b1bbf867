package sqltx

import (
	"database/sql"
	"reflect"
	"runtime"
	"strings"
	"sync"

	"github.com/uptrace/bun"
)

// bunCall describes the bun method call that issued a statement.
//
// bun attaches hooks to a DB, not to a transaction, and hands that DB to the application's own
// hooks as event.DB and query.DB(). Their statements run on the pool, and must not wait for the
// transaction or fail with it. A QueryEvent doesn't name its connection, so we look at the query
// builder's connection, or else at the calling method. A call that we don't recognize counts as
// part of the transaction, which is the safe choice.
type bunCall struct {
	isOnPool       bool
	isExec         bool // ExecContext, so presumably run for its side effects
	leavesRowsOpen bool // QueryContext or QueryRowContext
}

// inspectBunCall classifies the call behind event, given the mutation's transaction tx. It reads
// the call stack at a fixed depth, so it must be called directly from BeforeQuery.
func inspectBunCall(event *bun.QueryEvent, tx *sql.Tx) bunCall {
	if event.IQuery != nil {
		return bunCall{isOnPool: isBuilderOnPool(event.IQuery, tx)}
	}
	const skip = 4 // Callers, this function, BeforeQuery, and bun's beforeQuery
	var caller [1]uintptr
	runtime.Callers(skip, caller[:])
	frame, _ := runtime.CallersFrames(caller[:]).Next()
	receiver, method, _ := strings.Cut(strings.TrimPrefix(frame.Function, "github.com/uptrace/bun."), ".")
	return bunCall{
		isOnPool:       receiver == "(*DB)" || receiver == "Conn",
		isExec:         method == "ExecContext",
		leavesRowsOpen: strings.HasPrefix(method, "Query"),
	}
}

// connFields caches the index of the conn field for each type of query builder.
var connFields sync.Map

func isBuilderOnPool(query bun.Query, tx *sql.Tx) bool {
	builder := reflect.Indirect(reflect.ValueOf(query))
	if builder.Kind() != reflect.Struct {
		return false
	}
	index, ok := connFields.Load(builder.Type())
	if !ok {
		field, found := builder.Type().FieldByName("conn")
		if !found || field.Type != reflect.TypeFor[bun.IConn]() {
			return false
		}
		index, _ = connFields.LoadOrStore(builder.Type(), field.Index)
	}
	conn := builder.FieldByIndex(index.([]int))
	if conn.IsNil() {
		return true
	}
	switch conn.Elem().Type() {
	case reflect.TypeFor[*sql.DB](), reflect.TypeFor[*sql.Conn]():
		return true
	case reflect.TypeFor[*sql.Tx]():
		return !conn.Elem().Equal(reflect.ValueOf(tx))
	}
	return false
}
