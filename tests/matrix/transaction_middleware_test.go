package matrix

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"

	echo4 "github.com/labstack/echo/v4"
	echo5 "github.com/labstack/echo/v5"
)

// side is the middleware's position relative to the guard layer that does the work.
type side string

const (
	beforeGuard side = "before"
	behindGuard side = "behind"
)

// txMiddleware describes application middleware that runs each request in a transaction. The zero
// value means none.
type txMiddleware struct {
	at       place // onRouter or onGroup
	side     side
	poolSize int
	// usesErrors follows a common Echo convention: handlers return rejections as errors, and the
	// middleware commits on a nil error regardless of the status.
	usesErrors bool
}

func (b backend) hasTransactions() bool { return b.tx.poolSize > 0 }

func (m txMiddleware) isAt(at place, s side) bool { return m.at == at && m.side == s }

// replyError is a rejection that an Echo handler returns as an error.
type replyError struct{ reply }

func (e replyError) Error() string { return e.errorType }

// runInTransaction implements the middleware for every router. It buffers the response until after
// the commit, so that it can report a failed commit.
func (n *node) runInTransaction(w http.ResponseWriter, r *http.Request, next func(http.ResponseWriter, *http.Request) error) error {
	fail := func(failure reply) error {
		if n.backend.tx.usesErrors {
			return replyError{failure}
		}
		failure.write(w)
		return nil
	}
	r, tx := n.beginRequest(r)
	if tx == nil {
		return fail(serviceFailure)
	}
	defer tx.end(false)
	held := httptest.NewRecorder()
	held.Code = 0 // until the handler writes a response
	maps.Copy(held.Header(), w.Header())
	err := next(held, r)
	if hasEnded(r.Context()) {
		yieldToTimers()
	}
	if n.backend.latency.isQuiet && errors.Is(r.Context().Err(), context.Canceled) {
		return nil // roll back; no one is waiting for a response
	}
	if err == nil && (held.Code < 400 || n.backend.tx.usesErrors) {
		if failure := tx.commit(); failure.status != 0 {
			return fail(failure)
		}
	}
	tx.end(false)
	if maps.Copy(w.Header(), held.Header()); held.Code != 0 {
		w.WriteHeader(held.Code)
		w.Write(held.Body.Bytes())
	}
	return err
}

// withTransaction adds the middleware to a handler if the backend has it at this position.
func (n *node) withTransaction(at place, s side, next http.Handler) http.Handler {
	if !n.backend.tx.isAt(at, s) {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.runInTransaction(w, r, func(w http.ResponseWriter, r *http.Request) error { next.ServeHTTP(w, r); return nil })
	})
}

// transaction4 returns the middleware for Echo 4 if the backend has it at this position.
func (n *node) transaction4(at place, s side) []echo4.MiddlewareFunc {
	if !n.backend.tx.isAt(at, s) {
		return nil
	}
	return []echo4.MiddlewareFunc{func(next echo4.HandlerFunc) echo4.HandlerFunc {
		return func(c echo4.Context) error {
			return n.runInTransaction(c.Response(), c.Request(), func(w http.ResponseWriter, r *http.Request) error {
				defer c.SetResponse(c.Response())
				c.SetResponse(echo4.NewResponse(w, c.Echo()))
				c.SetRequest(r)
				return next(c)
			})
		}
	}}
}

// transaction5 returns the middleware for Echo 5 if the backend has it at this position.
func (n *node) transaction5(at place, s side) []echo5.MiddlewareFunc {
	if !n.backend.tx.isAt(at, s) {
		return nil
	}
	return []echo5.MiddlewareFunc{func(next echo5.HandlerFunc) echo5.HandlerFunc {
		return func(c *echo5.Context) error {
			return n.runInTransaction(c.Response(), c.Request(), func(w http.ResponseWriter, r *http.Request) error {
				defer c.SetResponse(c.Response())
				c.SetResponse(echo5.NewResponse(w, noLog))
				c.SetRequest(r)
				return next(c)
			})
		}
	}}
}

// handleReplyErrors4 installs an Echo 4 error handler that writes a replyError as its response.
func (n *node) handleReplyErrors4(e *echo4.Echo) {
	if usual := e.HTTPErrorHandler; n.backend.tx.usesErrors {
		e.HTTPErrorHandler = func(err error, c echo4.Context) {
			if rejection, ok := errors.AsType[replyError](err); ok && !c.Response().Committed {
				rejection.write(c.Response())
			} else {
				usual(err, c)
			}
		}
	}
}

// handleReplyErrors5 is handleReplyErrors4 for Echo 5.
func (n *node) handleReplyErrors5(e *echo5.Echo) {
	if usual := e.HTTPErrorHandler; n.backend.tx.usesErrors {
		e.HTTPErrorHandler = func(c *echo5.Context, err error) {
			response, _ := echo5.UnwrapResponse(c.Response())
			if rejection, ok := errors.AsType[replyError](err); ok && (response == nil || !response.Committed) {
				rejection.write(c.Response())
			} else {
				usual(c, err)
			}
		}
	}
}
