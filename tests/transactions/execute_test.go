package transactions_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/onceberg/onceberg/internal/database/sqldialect"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

// execution is one run of a handler. It records what the handler was told.
type execution struct {
	handler
	// isReference is true without the guard. Drivers support neither goroutines nor open rows in a
	// transaction, so there a reference runs its steps in order and reads rows before their loop.
	isReference bool

	lastID       atomic.Int32
	audits       atomic.Int32
	background   sync.WaitGroup
	acknowledged list[int]
	canceled     list[int] // writes that may have run despite their error, as on a pool
	violations   list[violation]
}

type executionKey struct{}

// list is a slice that goroutines can append to.
type list[T any] struct {
	mu     sync.Mutex
	values []T
}

func (l *list[T]) add(values ...T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.values = append(l.values, values...)
}

func (l *list[T]) all() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.values
}

// scope is the top level of a handler, or one of its transactions.
type scope struct {
	session      func(context.Context) session
	acknowledged *list[int]
	isDriverTx   bool
}

func fixed(s session) func(context.Context) session {
	return func(context.Context) session { return s }
}

var (
	errConflict = runtime.Errorf(http.StatusConflict, "AlreadyExistsException", "The note exists")
	errRollBack = errors.New("planned rollback")

	duplicateText = regexp.MustCompile(`duplicate key|Duplicate entry|UNIQUE constraint`)
)

// isDuplicate inspects both the text and the wrapped errors, because handlers do either.
func isDuplicate(err error) bool {
	return err != nil && (duplicateText.MatchString(err.Error()) || sqldialect.Postgres.IsPermanent(err))
}

func (e *execution) violate(broken invariant, format string, args ...any) {
	e.violations.add(violation{broken, fmt.Sprintf(format, args...)})
}

func (e *execution) run(ctx context.Context, in scope, steps ...step) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
			e.violate(noPanic, "%v\n%s", err, debug.Stack())
		}
	}()
	for _, s := range steps {
		err := e.runStep(ctx, in, s)
		switch {
		case err == nil, s.onError == ignored, s.onError == handled && isDuplicate(err):
		case s.onError == mapped && isDuplicate(err):
			return errConflict
		default:
			return err
		}
	}
	return nil
}

func (e *execution) runStep(ctx context.Context, in scope, s step) error {
	switch s.kind {
	case write:
		return e.write(ctx, in, s)
	case failingWrite:
		return in.session(ctx).insert(ctx, s.call, existingID)
	case read:
		n, err := in.session(ctx).countItems(ctx, s.call)
		return e.checkRead(n, err)
	case rowsLoop:
		return e.loop(ctx, in, s)
	case transaction:
		return e.transact(ctx, in, s)
	case group:
		return e.runGroup(ctx, in, s)
	case background:
		e.start(ctx, in, s)
		return nil
	}
	return e.run(ctx, in, s.body...)
}

func (e *execution) write(ctx context.Context, in scope, s step) error {
	id := int(e.lastID.Add(1))
	err := in.session(ctx).insert(ctx, s.call, id)
	if err == nil {
		in.acknowledged.add(id)
	}
	if err != nil && ctx.Err() != nil {
		e.canceled.add(id)
	}
	if isDuplicate(err) && !e.isConcurrent() {
		e.violate(noFalseDuplicate, "write %d failed with: %v", id, err)
	}
	return err
}

func (e *execution) checkRead(n int, err error) error {
	if err == nil && n != itemCount {
		e.violate(readsAreComplete, "read %d of %d rows without an error", n, itemCount)
	}
	return err
}

func (e *execution) loop(ctx context.Context, in scope, s step) error {
	n := 0
	var postponed []step
	err := in.session(ctx).forEachItem(ctx, func() error {
		n++
		if in.isDriverTx {
			postponed = append(postponed, s.body...)
			return nil
		}
		return e.run(ctx, in, s.body...)
	})
	if err := e.checkRead(n, err); err != nil {
		return err
	}
	return e.run(ctx, in, postponed...)
}

func (e *execution) transact(ctx context.Context, in scope, s step) error {
	var acknowledged list[int]
	err := in.session(ctx).transact(ctx, s.beginTx, func(ctx context.Context, tx session) error {
		err := e.run(ctx, scope{fixed(tx), &acknowledged, e.isReference}, s.body...)
		if err == nil && s.rollsBack {
			return errRollBack
		}
		return err
	})
	if err == nil {
		in.acknowledged.add(acknowledged.all()...)
	}
	if errors.Is(err, errRollBack) {
		return nil
	}
	return err
}

func (e *execution) runGroup(ctx context.Context, in scope, s step) error {
	g := new(errgroup.Group)
	if s.withContext {
		g, ctx = errgroup.WithContext(ctx)
	}
	if in.isDriverTx {
		g.SetLimit(1)
	}
	for _, branch := range s.body {
		g.Go(func() error { return e.run(ctx, in, branch) })
	}
	return g.Wait()
}

func (e *execution) start(ctx context.Context, in scope, s step) {
	if in.isDriverTx {
		e.run(ctx, in, s.body...)
		return
	}
	started := make(chan struct{})
	signal := sync.OnceFunc(func() { close(started) })
	e.background.Go(func() {
		defer signal()
		e.run(testkit.OnWait(context.WithoutCancel(ctx), signal), in, s.body...)
	})
	if s.awaitsStart {
		<-started
	}
}
