// Package rest sends requests to an Iceberg REST server. It does not use the generated types, because the suites must
// send invalid requests and read invalid responses.
package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

const (
	maxResponseSize = 16 << 20
	pings           = 5
	pingPause       = 500 * time.Millisecond
)

// Target is the server to test. conformance.Target describes the fields.
type Target struct {
	URL, Warehouse, Prefix, ParentNamespace string
	Token, SecondToken                      string
	OAuth, SecondOAuth                      *OAuth
	Header                                  http.Header
}

// OAuth contains OAuth 2 client credentials.
type OAuth struct{ URL, ClientID, ClientSecret, Scope string }

// Limits contains the time limits of a Client, and the number of its idle connections.
type Limits struct {
	Timeout, WaitReady time.Duration
	Connections        int
}

// Client sends requests to the target.
type Client struct {
	Target Target
	URL    string // without /v1
	// CatalogURL is the URL for operations with a prefix. It is URL, unless the configuration has moved them.
	CatalogURL string
	Transport  *http.Transport
	Token      string
	Config     Config

	timeout time.Duration
	prefix  string
}

// Request is a request to the API.
type Request struct {
	Method, Path, Query string // the path without /v1 and the prefix
	Body                any
	NoPrefix            bool   // the operation has no prefix in its path
	IfNoneMatch         string // an ETag; optional
	UnitSeparator       bool   // keep %1F between the levels of a namespace, even if the server advertises another separator
}

// RawBody is a Request.Body that is sent without encoding.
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

var pathParameter = regexp.MustCompile(`\{[^/]+\}`)

// Operation returns the operation of the specification that the request calls, or nil.
func (r Request) Operation() *runtime.Operation {
	prefix := "/v1/{prefix}"
	if r.NoPrefix {
		prefix = "/v1"
	}
	for _, op := range generated.Operations {
		if op.Method != r.Method {
			continue
		}
		if matched, _ := path.Match(pathParameter.ReplaceAllString(op.Path, "*"), prefix+r.Path); matched {
			return op
		}
	}
	return nil
}

// SendOptions changes how a request is sent.
type SendOptions struct {
	Keys       []string // values of the Idempotency-Key header
	Token      string   // replaces the token of the target
	Disconnect bool     // close the connection after sending the request
	Note       string   // for the report
}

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

// Send sends a request once.
func (s *Client) Send(ctx context.Context, r Request, o SendOptions) Response {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	if o.Disconnect {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { cancel() }})
	}
	httpRequest, err := s.newHTTPRequest(ctx, r, o)
	if err != nil {
		return Response{Err: err}
	}
	explain := func(err error) error {
		switch {
		case o.Disconnect && errors.Is(ctx.Err(), context.Canceled):
			return errors.New("the client disconnected")
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("no response within %v", s.timeout)
		}
		return err
	}
	got, err := s.Transport.RoundTrip(httpRequest)
	if err != nil {
		return Response{Err: explain(err)}
	}
	defer got.Body.Close()
	body, err := io.ReadAll(io.LimitReader(got.Body, maxResponseSize))
	if err != nil {
		err = explain(err)
	}
	if got.StatusCode >= http.StatusBadRequest { // an error may quote the request's headers
		body = []byte(s.MaskCredentials(string(body)))
	}
	return Response{got.StatusCode, got.Header, bytes.TrimSpace(body), err}
}

func (s *Client) newHTTPRequest(ctx context.Context, r Request, o SendOptions) (*http.Request, error) {
	var body io.Reader
	text := r.EncodedBody()
	if r.Body != nil {
		// net/http repeats requests with a key, unless it cannot read the body again.
		body = io.MultiReader(bytes.NewReader(text))
	}
	httpRequest, err := http.NewRequestWithContext(ctx, r.Method, s.requestURL(r), body)
	if err != nil {
		return nil, err
	}
	httpRequest.ContentLength = int64(len(text))
	for name, values := range s.Target.Header {
		httpRequest.Header[http.CanonicalHeaderKey(name)] = values
	}
	httpRequest.Header.Set("Accept", "application/json")
	if r.Body != nil {
		httpRequest.Header.Set("Content-Type", "application/json")
	}
	if token := cmp.Or(o.Token, s.Token); token != "" {
		httpRequest.Header.Set("Authorization", "Bearer "+token)
	}
	if r.IfNoneMatch != "" {
		httpRequest.Header.Set("If-None-Match", r.IfNoneMatch)
	}
	if o.Keys != nil {
		httpRequest.Header[generated.KeyHeader] = o.Keys
	}
	return httpRequest, nil
}

// Sleep waits for d, or returns an error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
