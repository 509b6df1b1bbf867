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

// Upstream is the server behind a proxy. A Fault may change its copy to choose another server for one request.
//
// Requests keep their Host header, because it may be signed. If Request.Host is empty, they get the host of URL.
type Upstream struct {
	// URL may have a base path.
	URL string
	// Transport is optional.
	Transport http.RoundTripper

	proxy *Proxy
}

// ServeHTTP is like Stream. If the server does not respond, it closes the client's connection.
func (u Upstream) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	disconnectOnError(u.Stream(w, r))
}

// Stream forwards a request and its response. The request ends if the client disconnects.
// If Stream returns an error, it has written no response.
func (u Upstream) Stream(w http.ResponseWriter, r *http.Request) error {
	ReadBody(r) // net/http closes the body when the response begins, and the transport may still read it then
	if u.Transport == nil {
		// net/http reuses a connection before it has delivered a response without a body. In a pool,
		// the disconnect of one client could end the request of another.
		u.Transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	}
	return u.forward(w, r, nil)
}

// Fetch forwards a request and returns the complete response. The request continues if the client disconnects.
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

// Detach returns a copy of a request that stays valid until the proxy is closed.
func (u Upstream) Detach(r *http.Request) *http.Request {
	body, detached := ReadBody(r), r.Clone(u.proxy.ctx)
	detached.Body, detached.ContentLength, detached.TransferEncoding = newBody(body), int64(len(body)), nil
	detached.GetBody = func() (io.ReadCloser, error) { return newBody(body), nil } // for a connection that the server has closed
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
			// ReverseProxy has removed these headers, and parameters with a semicolon.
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

// ReadBody returns the body of a request, which can then be read again. If the body is incomplete,
// ReadBody ends the handler and closes the client's connection.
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

// Response is a complete response.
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
	// The response to a HEAD request has a length, but no body.
	if len(r.Body) > 0 || header.Get("Content-Length") == "" {
		header.Set("Content-Length", strconv.Itoa(len(r.Body)))
	}
	w.WriteHeader(r.Status)
	_, _ = w.Write(r.Body) // the client may have disconnected
}
