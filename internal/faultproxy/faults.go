package faultproxy

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"time"
)

// Fault handles a proxied request, and may forward it to next.
type Fault func(w http.ResponseWriter, r *http.Request, next Upstream)

// Forward streams the request and response without injecting a fault.
func Forward(w http.ResponseWriter, r *http.Request, next Upstream) { next.ServeHTTP(w, r) }

// Buffer forwards the request and sends the response once it is complete. The server doesn't notice
// if the client disconnects.
func Buffer(w http.ResponseWriter, r *http.Request, next Upstream) { mustFetch(r, next).Send(w) }

// DropRequest closes the connection without forwarding the request.
func DropRequest(http.ResponseWriter, *http.Request, Upstream) { panic(http.ErrAbortHandler) }

// DropResponse forwards the request, and closes the connection instead of responding.
func DropResponse(w http.ResponseWriter, r *http.Request, next Upstream) {
	ReplaceResponse(DropRequest)(w, r, next)
}

// StaySilent waits for the client to disconnect, without forwarding the request.
func StaySilent(w http.ResponseWriter, r *http.Request, next Upstream) {
	ReadBody(r) // net/http detects a disconnect only once the body is read
	<-r.Context().Done()
	DropRequest(w, r, next)
}

// Respond returns a fault that sends response without forwarding the request.
func Respond(response Response) Fault {
	return func(w http.ResponseWriter, _ *http.Request, _ Upstream) { response.Send(w) }
}

// ReplaceResponse returns a fault that forwards the request, discards the response, and runs then.
func ReplaceResponse(then Fault) Fault {
	return func(w http.ResponseWriter, r *http.Request, next Upstream) {
		mustFetch(r, next)
		then(w, r, next)
	}
}

// SendCopy returns a fault that forwards a copy of the request in the background while it runs
// then.
func SendCopy(then Fault) Fault {
	return func(w http.ResponseWriter, r *http.Request, next Upstream) {
		detached := next.Detach(r)
		// Nobody waits for the response.
		next.proxy.running.Go(func() { _, _ = next.Fetch(detached) })
		then(w, r, next)
	}
}

// DelayResponse returns a fault that sends the response after delay, unless the client disconnects
// first.
func DelayResponse(delay time.Duration) Fault {
	return func(w http.ResponseWriter, r *http.Request, next Upstream) {
		response := mustFetch(r, next)
		select {
		case <-time.After(delay):
			response.Send(w)
		case <-r.Context().Done():
			DropRequest(w, r, next)
		}
	}
}

// TruncateResponse sends half of the response and closes the connection.
func TruncateResponse(w http.ResponseWriter, r *http.Request, next Upstream) {
	sendHalf(w, r, next).Close()
}

// ResetConnection sends half of the response and resets the connection.
func ResetConnection(w http.ResponseWriter, r *http.Request, next Upstream) {
	conn := sendHalf(w, r, next)
	defer conn.Close()
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only on a closed connection
	}
}

// sendHalf sends half of the body, or half of the header if there is no body. The caller must close
// the returned connection.
func sendHalf(w http.ResponseWriter, r *http.Request, next Upstream) net.Conn {
	got := mustFetch(r, next)
	response := http.Response{
		ProtoMajor: 1, ProtoMinor: 1, StatusCode: got.Status, Header: got.Header,
		Body: newBody(got.Body), ContentLength: int64(len(got.Body)),
	}
	var text bytes.Buffer
	disconnectOnError(response.Write(&text))
	half := text.Len() - (len(got.Body)+1)/2
	if len(got.Body) == 0 {
		half = text.Len() / 2
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	disconnectOnError(err)
	defer context.AfterFunc(next.proxy.ctx, func() { conn.Close() })()
	_, _ = conn.Write(text.Bytes()[:half]) // the client may have disconnected
	return conn
}

// mustFetch is like Upstream.Fetch, but aborts the client's connection on error.
func mustFetch(r *http.Request, next Upstream) Response {
	response, err := next.Fetch(r)
	disconnectOnError(err)
	return response
}
