package faultproxy

import (
	"bytes"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
)

// Upstream is the server behind a proxy. A Fault may modify its copy to send one request to a
// different server.
//
// The Host header is preserved, because it may be signed. If Request.Host is empty, URL's host is
// used.
type Upstream struct {
	// URL may have a base path.
	URL string
	// Transport is optional.
	Transport http.RoundTripper

	proxy *Proxy
}

// ServeHTTP is like Stream, but closes the client's connection if the server doesn't respond.
func (u Upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	disconnectOnError(u.Stream(w, r))
}

// Stream forwards a request and streams back the response, canceling the request if the client
// disconnects. If it returns an error, nothing has been written to w.
func (u Upstream) Stream(w http.ResponseWriter, r *http.Request) error {
	// Buffer the body: net/http closes it when the response starts, and the transport may still be
	// reading it.
	ReadBody(r)
	if u.Transport == nil {
		// net/http reuses a connection before delivering a bodiless response, so with pooling, one
		// client's disconnect could abort another's request.
		u.Transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	}
	return u.forward(w, r, nil)
}

// Fetch forwards a request and returns the complete response. The request continues even if the
// client disconnects.
func (u Upstream) Fetch(r *http.Request) (response Response, err error) {
	if u.Transport == nil {
		u.Transport = u.proxy.network
	}
	err = u.forward(httptest.NewRecorder(), u.Detach(r), func(got *http.Response) (err error) {
		response = Response{Status: got.StatusCode, Header: got.Header}
		response.Body, err = io.ReadAll(got.Body)
		return err
	})
	return response, err
}

// Detach returns a copy of r that remains valid until the proxy is closed.
func (u Upstream) Detach(r *http.Request) *http.Request {
	body, detached := ReadBody(r), r.Clone(u.proxy.ctx)
	detached.Body, detached.ContentLength, detached.TransferEncoding = newBody(body), int64(len(body)), nil
	// Let net/http resend the request if the server has closed a pooled connection.
	detached.GetBody = func() (io.ReadCloser, error) { return newBody(body), nil }
	return detached
}

func (u Upstream) forward(w http.ResponseWriter, r *http.Request, onResponse func(*http.Response) error) error {
	target, err := url.Parse(u.URL)
	if err != nil {
		return err
	}
	proxy := httputil.ReverseProxy{
		Transport:      u.Transport,
		ModifyResponse: onResponse,
		ErrorHandler:   func(_ http.ResponseWriter, _ *http.Request, failure error) { err = failure },
		ErrorLog:       slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn), // connections break on purpose
		Rewrite: func(p *httputil.ProxyRequest) {
			// Restore what ReverseProxy strips: these headers, and query parameters containing a
			// semicolon.
			for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto"} {
				if values, ok := r.Header[name]; ok {
					p.Out.Header[name] = values
				}
			}
			p.Out.URL.RawQuery = r.URL.RawQuery
			p.SetURL(target)
			p.Out.Host = r.Host
		},
	}
	proxy.ServeHTTP(w, r)
	return err
}

// ReadBody returns r's body and replaces it so that it can be read again. If the body is
// incomplete, ReadBody aborts the handler and closes the client's connection.
func ReadBody(r *http.Request) []byte {
	body, err := io.ReadAll(r.Body)
	disconnectOnError(err)
	r.Body = newBody(body)
	return body
}

func newBody(text []byte) io.ReadCloser { return io.NopCloser(bytes.NewReader(text)) }

func disconnectOnError(err error) {
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}

// Response is a fully buffered HTTP response.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Send writes the response. It adds no header except Content-Length.
func (r Response) Send(w http.ResponseWriter) {
	header := w.Header()
	header["Date"], header["Content-Type"] = nil, nil // net/http would add them
	maps.Copy(header, r.Header)
	// A response to HEAD has a Content-Length but no body.
	if len(r.Body) > 0 || header.Get("Content-Length") == "" {
		header.Set("Content-Length", strconv.Itoa(len(r.Body)))
	}
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // the client may have disconnected
}
