// Package rest is the conformance suites' HTTP client for Iceberg REST servers. It avoids the
// generated types, because the suites must send invalid requests and read invalid responses.
//
// Start with Connect and Client.Send. Commands turns recorded calls into a curl script.
package rest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

const (
	maxResponseSize = 16 << 20
	pings           = 5
	pingPause       = 500 * time.Millisecond
	invalidSecret   = "invalid"
)

// Target is the server to test. conformance.Target describes the fields.
type Target struct {
	URL, Warehouse, Prefix, ParentNamespace string
	Token, NewToken, SecondToken            string
	OAuth, SecondOAuth                      *OAuth
	Header                                  http.Header
	SigV4                                   *SigV4
	TLS                                     *tls.Config
	BaseLocation                            string
}

// Host returns the Host in t.Header, or "". net/http sends it only if it is in Request.Host.
func (t Target) Host() string {
	for name, values := range t.Header {
		if strings.EqualFold(name, "Host") && len(values) > 0 {
			return values[0]
		}
	}
	return ""
}

// Limits holds a Client's timeouts and its maximum number of idle connections.
type Limits struct {
	Timeout, WaitReady time.Duration
	Connections        int
}

// Client sends requests to the target.
type Client struct {
	Target Target
	URL    string // without /v1
	// CatalogURL is the base URL for operations that take a prefix. It equals URL unless the
	// server's configuration redirects them.
	CatalogURL string
	Transport  *http.Transport
	Config     Config

	timeout       time.Duration
	prefix        string
	first, second *principal
}

// Timeout returns the response timeout.
func (s *Client) Timeout() time.Duration { return s.timeout }

// WithOwnConnections returns a copy of s with its own connection pool, so that a load balancer may
// route its requests to another node. The caller must close its Transport's idle connections.
func (s *Client) WithOwnConnections() *Client {
	other := *s
	other.Transport = s.Transport.Clone()
	return &other
}

// Request is a request to the API.
type Request struct {
	Method, Path, Query string // the path without /v1 and the prefix
	Body                any
	NoPrefix            bool        // the operation has no prefix in its path
	IfNoneMatch         string      // an ETag; optional
	Header              http.Header // additional headers; optional
	// UnitSeparator keeps %1F between namespace levels, even if the server advertises a different
	// separator.
	UnitSeparator bool
}

// IsRead reports whether the method is GET or HEAD.
func (r Request) IsRead() bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// RawBody is a Request.Body that is sent verbatim.
type RawBody string

// EncodedBody returns the body as it is sent.
func (r Request) EncodedBody() []byte {
	switch body := r.Body.(type) {
	case nil:
		return nil
	case RawBody:
		return []byte(body)
	}
	return EncodeJSON(r.Body)
}

// Operation returns the spec operation that the request calls, or nil.
func (r Request) Operation() *runtime.Operation {
	path := "/v1/{prefix}" + r.Path
	if r.NoPrefix {
		path = "/v1" + r.Path
	}
	for _, op := range generated.Operations {
		if op.Method == r.Method && matchesPath(op.Path, path) {
			return op
		}
	}
	return nil
}

// matchesPath reports whether path matches template, whose parameters are whole segments in braces.
func matchesPath(template, path string) bool {
	if strings.Count(template, "/") != strings.Count(path, "/") {
		return false
	}
	for want := range strings.SplitSeq(template, "/") {
		var segment string
		if segment, path, _ = strings.Cut(path, "/"); segment != want && !strings.HasPrefix(want, "{") {
			return false
		}
	}
	return true
}

// LacksFeature reports whether got shows that the server doesn't support an optional feature used
// by the request. The spec defines no status for unsupported namespace properties, so for those a
// 400 or 422 counts too.
func (r Request) LacksFeature(got Response) bool {
	if got.Err != nil || r.Path != "/namespaces" || got.Status != http.StatusBadRequest && got.Status != http.StatusUnprocessableEntity {
		return got.IsUnsupported()
	}
	return r.HasMember("properties")
}

// HasMember reports whether the JSON body has a non-null field with the given name.
func (r Request) HasMember(name string) bool {
	return AsObject(DecodeJSON(r.EncodedBody()))[name] != nil
}

// SendOptions changes how a request is sent.
type SendOptions struct {
	Keys               []string // values of the Idempotency-Key header
	SecondPrincipal    bool     // send the second token
	InvalidCredentials bool     // send an invalid token or signature
	Via                *Client  // overrides the session's client; optional
	Disconnect         bool     // close the connection after sending the request
	SameConnection     bool     // send a retry on an idle connection instead of a new one
	Note               string   // for the report
	// ClockOffset is how far the timestamp in the key is from the real time, for curl scripts. Only
	// the first attempt needs it.
	ClockOffset time.Duration
}

// IsConcurrent reports whether the request is part of a race.
func (o SendOptions) IsConcurrent() bool { return strings.HasPrefix(o.Note, ConcurrentNote) }

// WithKey returns the options for a request with a key.
func WithKey(key string) SendOptions { return SendOptions{Keys: []string{key}} }

// Path returns the path and query of a request.
func (s *Client) Path(r Request) string {
	text := "/v1"
	if s.prefix != "" && !r.NoPrefix {
		text += "/" + s.prefix
	}
	text += r.Path
	if r.Query != "" {
		text += "?" + r.Query
	}
	if separator := s.Config.Property("namespace-separator"); separator != "" && !r.UnitSeparator {
		return strings.ReplaceAll(text, "%1F", separator)
	}
	return text
}

func (s *Client) requestURL(r Request) string {
	if r.NoPrefix {
		return s.URL + s.Path(r)
	}
	return s.CatalogURL + s.Path(r)
}

// Send sends a request. It retries only if the server rejects the token and a new one can be
// requested.
func (s *Client) Send(ctx context.Context, r Request, o SendOptions) (got Response) {
	if o.InvalidCredentials {
		return s.sendWithToken(ctx, r, o, invalidSecret)
	}
	p := s.first
	if o.SecondPrincipal {
		p = s.second
	}
	rejected := ""
	for range 2 {
		token, err := s.token(ctx, p, rejected)
		if err != nil {
			return Response{Err: err}
		}
		if got = s.sendWithToken(ctx, r, o, token); !got.LacksToken() || p.oauth == nil {
			break
		}
		rejected = token
	}
	return got
}

func (s *Client) sendWithToken(ctx context.Context, r Request, o SendOptions, token string) Response {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if o.Disconnect {
		// net/http returns a connection to the pool before delivering a bodiless response, so
		// closing a pooled connection could abort the previous or next request on it.
		s = s.WithNewConnections()
		s.Transport.ResponseHeaderTimeout = time.Nanosecond // starts once the whole request is sent
	}
	httpRequest, err := s.newHTTPRequest(ctx, r, o, token)
	if err != nil {
		return Response{Err: err}
	}
	got := s.roundTrip(httpRequest)
	got.serial = lastSerial.Add(1)
	network, _ := errors.AsType[net.Error](got.Err)
	switch {
	case got.Err == nil:
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		got.Err = networkError{fmt.Errorf("no response within %v", s.timeout)}
	case o.Disconnect && network != nil && network.Timeout():
		got.Err = errors.New("the client disconnected")
	}
	if got.Status >= http.StatusBadRequest { // an error may quote the request's headers
		got.Body = []byte(s.MaskCredentials(string(got.Body)))
	}
	return got
}

func (s *Client) roundTrip(r *http.Request) Response {
	got, err := s.Transport.RoundTrip(r)
	if record, _ := errors.AsType[tls.RecordHeaderError](err); record.Conn != nil { // set only if the first bytes weren't TLS
		err = fmt.Errorf("%w; if the server uses plain HTTP, change https:// to http://", err)
	}
	if err != nil {
		return Response{Err: networkError{err}}
	}
	defer got.Body.Close()
	body, err := io.ReadAll(io.LimitReader(got.Body, maxResponseSize))
	if err != nil {
		err = networkError{err}
	}
	return Response{Status: got.StatusCode, Header: got.Header, Body: bytes.TrimSpace(body), Err: err}
}

func (s *Client) newHTTPRequest(ctx context.Context, r Request, o SendOptions, token string) (*http.Request, error) {
	var body io.Reader
	text := r.EncodedBody()
	if r.Body != nil {
		body = bytes.NewReader(text)
	}
	httpRequest, err := http.NewRequestWithContext(ctx, r.Method, s.requestURL(r), body)
	if err != nil {
		return nil, err
	}
	if o.IsConcurrent() {
		// Mark the requests of a race in the server's log.
		httpRequest.Header.Set("User-Agent", "conform ("+o.Note+")")
	}
	for name, values := range s.Target.Header {
		httpRequest.Header[http.CanonicalHeaderKey(name)] = values
	}
	httpRequest.Host = cmp.Or(s.Target.Host(), httpRequest.Host)
	maps.Copy(httpRequest.Header, r.Header)
	httpRequest.Header.Set("Accept", "application/json")
	if r.Body != nil {
		httpRequest.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		httpRequest.Header.Set("Authorization", "Bearer "+token)
	}
	if r.IfNoneMatch != "" {
		httpRequest.Header.Set("If-None-Match", r.IfNoneMatch)
	}
	if o.Keys != nil {
		httpRequest.Header[generated.KeyHeader] = o.Keys
		httpRequest = limitResends(httpRequest)
	}
	if s.Target.SigV4 == nil {
		return httpRequest, nil
	}
	signer := *s.Target.SigV4
	if o.InvalidCredentials {
		signer.SecretAccessKey = invalidSecret
	}
	return httpRequest, signer.sign(httpRequest, text)
}
