package matrix

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	goruntime "runtime"
	"strconv"
	"time"
)

// exchange is a request at the gateway, which sits in front of the server and injects network
// faults.
type exchange struct {
	*world
	server  *server
	writer  http.ResponseWriter
	request *http.Request
	body    []byte
}

// ServeHTTP implements the gateway.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	x := exchange{s.world.Load(), s, w, r, body}
	if err != nil {
		x.disconnect()
	}
	if r.Method != "GET" {
		defer x.locked(func() { x.retryAfter = w.Header().Get("Retry-After") })
	}
	var isFirst, isSilent bool
	x.locked(func() {
		if isSilent = r.Method == "GET" && x.silentReads > 0; isSilent {
			x.silentReads--
		}
		if isFirst = r.Method == x.op.route.method && x.firstRequest == nil; isFirst {
			x.firstRequest = x.detached().copyRequest()
		}
	})
	switch {
	case isSilent:
		x.goSilent()
	case isFirst && x.fault.inGateway != nil:
		x.fault.inGateway(x)
	case isFirst && x.fault.gatewayTimesOut:
		go x.detached().forward()
		sleep(time.Second)
		http.Error(w, "gateway", http.StatusGatewayTimeout)
	default:
		x.respond(x.forward())
	}
}

// detached returns an exchange that isn't canceled when the client disconnects.
func (x exchange) detached() exchange {
	x.request = x.request.WithContext(context.Background())
	return x
}

func (x exchange) copyRequest() *http.Request {
	r := must(http.NewRequestWithContext(x.request.Context(), x.request.Method, x.request.URL.RequestURI(), bytes.NewReader(x.body)))
	r.Header, r.Host, r.RequestURI = x.request.Header.Clone(), catalogHost, x.request.URL.RequestURI()
	return r
}

// forward sends the request to a node and returns its response, or nil if the node closed the
// connection.
func (x exchange) forward() *httptest.ResponseRecorder {
	r := x.copyRequest()
	token, key := r.Header.Get("Authorization"), r.Header.Get("Idempotency-Key")
	permitted := x.checkToken(token).status == 0 && x.canAccessObject()
	x.logf("  server gets %s %s, %q, key %q", r.Method, r.URL, token, key)
	n, response, isComplete := x.pickNode(), httptest.NewRecorder(), make(chan bool, 1)
	r = r.WithContext(context.WithValue(r.Context(), http.ServerContextKey, &http.Server{Handler: n.handler}))
	number := x.traceRequest(r)
	if x.server.backend.hasTransactions() {
		r.Header.Set(requestIDHeader, strconv.Itoa(number))
	}
	go func() { isComplete <- x.serveAndRecover(n.handler, response, r) }()
	select {
	case <-n.crashed:
		return nil
	case ok := <-isComplete:
		if !ok || n.hasCrashed.Load() {
			return nil
		}
	}
	x.traceResponse(number, response)
	if !permitted || *showSteps {
		text, _ := readBody(response.Header(), bytes.NewReader(response.Body.Bytes()))
		x.logf("  server sends %d, Retry-After %q: %.200s", response.Code, response.Header().Get("Retry-After"), bytes.TrimSpace(text))
		if !permitted && (bytes.Contains(text, []byte(warehouse)) || bytes.Contains(text, []byte(storageSecret))) {
			x.locked(func() { x.hasLeaked = true })
		}
	}
	return response
}

// serveAndRecover serves a request and returns false if h panics, in which case net/http would
// close the connection.
func (w *world) serveAndRecover(h http.Handler, writer http.ResponseWriter, r *http.Request) (isComplete bool) {
	defer func() {
		if value := recover(); value != nil && value != faultPanic && value != any(http.ErrAbortHandler) {
			w.addDefect(fmt.Sprint("panic: ", value))
		}
	}()
	growStack()
	h.ServeHTTP(writer, r)
	return true
}

// growStack grows a new goroutine's stack while it is still cheap to copy. Otherwise the runtime
// copies it several times mid-request, which accounts for a tenth of the matrix's run time.
//
//go:noinline
func growStack() {
	var frame [20 << 10]byte
	goruntime.KeepAlive(&frame)
}

func readBody(header http.Header, body io.Reader) (_ []byte, err error) {
	if header.Get("Content-Encoding") == "gzip" {
		if body, err = gzip.NewReader(body); err != nil {
			return nil, err
		}
	}
	return io.ReadAll(body)
}

func (x exchange) respond(response *httptest.ResponseRecorder) {
	if response == nil {
		x.disconnect()
		return
	}
	maps.Copy(x.writer.Header(), response.Header())
	x.writer.WriteHeader(response.Code)
	x.writer.Write(response.Body.Bytes())
}

// respondHalf truncates a response halfway through its body, or sends nothing if it has no body.
func (x exchange) respondHalf(response *httptest.ResponseRecorder) {
	if size := response.Body.Len(); size > 0 {
		response.Header().Set("Content-Length", strconv.Itoa(size))
		response.Body.Truncate(size / 2)
		x.respond(response)
		http.NewResponseController(x.writer).Flush()
	}
	x.disconnect()
}

func (x exchange) disconnect() {
	if c, ok := x.request.Context().Value(wireKey{}).(*wire); ok {
		c.Close()
	}
	panic(http.ErrAbortHandler)
}

// goSilent discards everything that the server sends on this connection. New connections still
// work.
func (x exchange) goSilent() {
	if c, ok := x.request.Context().Value(wireKey{}).(*wire); ok {
		c.isSilent.Store(true)
	}
	<-x.request.Context().Done()
	panic(http.ErrAbortHandler)
}

// retryAsStranger resends the first request with the same key, first without a token and then with
// an unauthorized one.
func (s *server) retryAsStranger(w *world) {
	x := exchange{world: w, server: s}
	w.locked(func() { x.request = w.firstRequest })
	x.body = must(io.ReadAll(x.request.Body))
	x.request.Header.Del("Authorization")
	x.forward()
	x.request.Header.Set("Authorization", strangerToken)
	x.forward()
}
