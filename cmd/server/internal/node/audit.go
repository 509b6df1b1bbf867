package node

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/onceberg/onceberg/cmd/server/internal/audit"
	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/cmd/server/internal/logging"
	"github.com/onceberg/onceberg/runtime"
)

// Limits on reading a rejected request's body to find the object names in it. They are tight
// because the sender may have no permissions at all.
const (
	maxRejectedBody     = 64 << 10
	rejectedBodyTimeout = time.Second
)

// auditRequests returns middleware that writes a route's audit lines. It must wrap the middleware
// that writes error responses.
func (n *Node) auditRequests(op *runtime.Operation, path string) echo.MiddlewareFunc {
	changes := changesCatalog(op)
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			r, response := c.Request(), c.Response()
			ctx, entry := audit.Start(r.Context())
			c.SetRequest(r.WithContext(ctx))
			// Record this here, because rejected and replayed requests never reach the handler.
			if isPurge(op, r) {
				audit.Options(ctx, "purge")
			}
			recorder := &forbiddenRecorder{ResponseWriter: response.Writer, response: response}
			response.Writer = recorder
			// Deferred so that it also runs when the guard panics to close the connection.
			defer func() {
				unread := r.WithContext(r.Context())
				unread.Body = c.Request().Body // Guard.Refuse replaces the body after reading it
				ended := audit.Request{
					Operation: op.ID, Changes: changes, Key: logging.Key(r), Remote: r.RemoteAddr, Reason: recorder.message(),
					Replayed:    response.Header().Get("Idempotency-Replayed") == "true",
					FindObjects: func() []string { return n.findObjects(response, unread, op, path) },
				}
				if response.Committed {
					ended.Status = response.Status
				}
				entry.Write(ctx, n.log.Handler(), ended)
			}()
			return next(c)
		}
	}
}

// forbiddenRecorder captures the body of a 403 response. Handlers can return one after
// authorization has passed, for example for a file that belongs to another table.
type forbiddenRecorder struct {
	http.ResponseWriter
	response *echo.Response
	body     []byte
}

// Write implements io.Writer.
func (w *forbiddenRecorder) Write(p []byte) (int, error) {
	if w.response.Status == http.StatusForbidden {
		w.body = append(w.body, p...)
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap returns the underlying writer for http.ResponseController.
func (w *forbiddenRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// message returns the error message of the captured 403, or "".
func (w *forbiddenRecorder) message() string {
	if len(w.body) == 0 {
		return ""
	}
	var body struct{ Error struct{ Message string } }
	_ = json.Unmarshal(w.body, &body) // on error, the message stays empty
	return body.Error.Message
}

func changesCatalog(op *runtime.Operation) bool {
	return op.Method != http.MethodGet && op.Method != http.MethodHead && !slices.Contains(catalog.ReadOnlyOperations(), op) &&
		!slices.Contains([]string{tokenOperation, "reportMetrics", "signRequest"}, op.ID)
}

func isPurge(op *runtime.Operation, r *http.Request) bool {
	if op.ID != "dropTable" {
		return false
	}
	// The handler rejects invalid values.
	purge, _ := strconv.ParseBool(r.URL.Query().Get("purgeRequested"))
	return purge
}

// findObjects returns the object names in a request that may never have reached the catalog.
func (n *Node) findObjects(w http.ResponseWriter, r *http.Request, op *runtime.Operation, path string) (names []string) {
	// A nil guard only decodes the path, by the same rules as for the real handler.
	var pathDecoder *runtime.Guard
	pathDecoder.Handler(op, path, func(_ http.ResponseWriter, decoded *http.Request) error {
		names = n.backend.ObjectNames(decoded, op, func() []byte { return readRejectedBody(w, r) })
		return nil
	}).ServeHTTP(discardedResponse{}, r)
	return names
}

// readRejectedBody returns the request body if it is small and arrives promptly, or else nil.
func readRejectedBody(w http.ResponseWriter, r *http.Request) []byte {
	connection := http.NewResponseController(w)
	if r.ContentLength == 0 || r.ContentLength > maxRejectedBody || r.Header.Get("Expect") != "" ||
		connection.SetReadDeadline(time.Now().Add(rejectedBodyTimeout)) != nil {
		return nil
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, maxRejectedBody+1))
	if err != nil || len(body) > maxRejectedBody {
		return nil
	}
	// Once the body is consumed, net/http keeps reading to detect a disconnect. If that read times
	// out, it cancels all later requests on the connection, so clear the deadline.
	_ = connection.SetReadDeadline(time.Time{}) // fails only if the connection is closed
	return body
}

type discardedResponse struct{}

func (discardedResponse) Header() http.Header         { return http.Header{} }
func (discardedResponse) Write(p []byte) (int, error) { return len(p), nil }
func (discardedResponse) WriteHeader(int)             {}
