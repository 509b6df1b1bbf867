package client_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/client"
	"github.com/onceberg/onceberg/runtime"
)

// expectation is the Transport's reaction to a response.
type expectation int

const (
	final      expectation = iota // return it
	retry                         // send the request again; the mutation may have been applied
	retryKnown                    // send the request again; the mutation was not applied
)

var replayedHeader = http.Header{"Idempotency-Replayed": {"true"}}

// The Transport returns a final response of the first attempt, and retries after any other.
func TestFirstResponse(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		reply reply
		want  expectation
	}{
		"200":                          {reply{status: 200, body: "{}"}, final},
		"200, empty":                   {reply{status: 200}, final},
		"200, compressed":              {reply{status: 200, body: "?", header: http.Header{"Content-Encoding": {"br"}}}, final},
		"200, HTML":                    {htmlPage(200), retry},
		"200, text":                    {reply{status: 200, body: "hello"}, retry},
		"204":                          {reply{status: 204}, final},
		"307":                          {reply{status: 307}, final},
		"400":                          {icebergError(400, "BadRequestException"), final},
		"401":                          {icebergError(401, "NotAuthorizedException"), final},
		"403":                          {icebergError(403, "ForbiddenException"), final},
		"404":                          {icebergError(404, "NoSuchNamespaceException"), final},
		"404, HTML":                    {htmlPage(404), final},
		"404, empty":                   {reply{status: 404}, final},
		"408":                          {icebergError(408, ""), retry},
		"409":                          {icebergError(409, "AlreadyExistsException"), final},
		"409, Retry-After":             {icebergError(409, "AlreadyExistsException", "Retry-After", "1"), final},
		"409, in progress":             {icebergError(409, runtime.TypeInProgress, "Retry-After", "1"), retry},
		"409, in progress, no header":  {icebergError(409, runtime.TypeInProgress), retry},
		"409, in progress, Lakekeeper": {icebergError(409, "RequestInProgress"), retry},
		"409, in progress, Gravitino":  {icebergError(409, "IdempotencyConflictException", "Retry-After", "1"), retry},
		"409, key reused, Gravitino":   {icebergError(409, "IdempotencyConflictException"), final},
		"409, commit failed":           {icebergError(409, "CommitFailedException", "Retry-After", "1"), final},
		"409, text":                    {reply{status: 409, body: runtime.TypeInProgress}, final},
		"419":                          {icebergError(419, ""), final},
		"422":                          {icebergError(422, ""), final},
		"422, key reused":              {icebergError(422, runtime.TypeKeyReused), final},
		"425":                          {icebergError(425, ""), retryKnown},
		"429":                          {icebergError(429, ""), retryKnown},
		"429, Retry-After":             {icebergError(429, "", "Retry-After", "3"), retryKnown},
		"499":                          {reply{status: 499}, retry},
		"500":                          {icebergError(500, ""), retry},
		"500, state unknown":           {icebergError(500, runtime.TypeStateUnknown), retry},
		"501":                          {icebergError(501, ""), final},
		"502":                          {reply{status: 502, body: "<html>"}, retry},
		"503":                          {icebergError(503, ""), retry},
		"503, Retry-After":             {icebergError(503, "", "Retry-After", "1"), retry},
		"504":                          {icebergError(504, ""), retry},
		"505":                          {icebergError(505, ""), final},
		"524":                          {reply{status: 524}, retry},
		"network error":                {reply{err: errors.New("connection reset")}, retry},
		"200, incomplete":              {reply{status: 200, body: "{", incomplete: true}, retry},
		"409, incomplete":              {reply{status: 409, body: "{", incomplete: true}, retry},
		"503, incomplete":              {reply{status: 503, body: "{", incomplete: true}, retry},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			transport := newTransport(t, test.reply, reply{status: 200, body: `"second"`})
			status, body, err := transport.createNamespace(t)
			if err != nil {
				t.Fatal(err)
			}
			if retried := body == `"second"`; retried != (test.want != final) || len(transport.network.mutations) != len(transport.attempts) {
				t.Errorf("%d %q; retried: %v", status, body, retried)
			}
			if test.want == final {
				if status != test.reply.status || body != test.reply.body {
					t.Errorf("%d %q; want the first response", status, body)
				}
				return
			}
			transport = newTransport(t, test.reply) // to all attempts
			_, _, err = transport.createNamespace(t)
			var e *client.Error
			if !errors.As(err, &e) || e.StateUnknown != (test.want == retry) || e.Attempts != 10 || !errors.Is(err, client.ErrAttempts) {
				t.Errorf("createNamespace() error = %v, want ErrAttempts after 10 attempts with StateUnknown = %t",
					err, test.want == retry)
			}
			if text := strings.Contains(err.Error(), "may have been applied"); text != e.StateUnknown {
				t.Errorf("error %q says that the request may have been applied: %t, want %t", err, text, e.StateUnknown)
			}
		})
	}
}

// StateUnknown stays true when a later attempt was certainly not applied.
func TestStateUnknownAfterEarlierAttempt(t *testing.T) {
	t.Parallel()
	transport := newTransport(t, icebergError(429, ""), icebergError(502, ""), icebergError(429, ""))
	_, _, err := transport.createNamespace(t)
	if e, ok := errors.AsType[*client.Error](err); !ok || !e.StateUnknown {
		t.Errorf("createNamespace() error = %v, want state unknown", err)
	}
}

// After an attempt that may have been applied, only a response of the operation itself is
// final. Clients delete the files of a commit that has failed.
func TestResponseAfterLostResponse(t *testing.T) {
	t.Parallel()
	const refused expectation = 9 // end with an error
	message := func(status int, body string) reply { return reply{status: status, body: body} }
	for name, test := range map[string]struct {
		reply reply
		want  expectation
	}{
		"200":                        {created, final},
		"204":                        {reply{status: 204}, final},
		"400":                        {icebergError(400, "BadRequestException"), final},
		"404":                        {icebergError(404, "NoSuchTableException"), final},
		"409":                        {icebergError(409, "CommitFailedException"), final},
		"422":                        {icebergError(422, "UnprocessableEntityException"), final},
		"400, additional members":    {message(400, `{"error":{"message":"m","type":"BadRequestException","code":400,"stack":["a"]},"x":1}`), final},
		"409, code is a string":      {message(409, `{"error":{"message":"m","type":"TableAlreadyExists","code":"409"}}`), final},
		"409, no message":            {message(409, ` {"error":{"type":"CommitFailedException","code":409}} `), final},
		"409, no code":               {message(409, `{"error":{"message":"m","type":"CommitFailedException"}}`), final},
		"409, null code":             {message(409, `{"error":{"message":"m","type":"CommitFailedException","code":null}}`), final},
		"404, replayed text":         {reply{status: 404, body: "gone", header: replayedHeader}, final},
		"307":                        {reply{status: 307}, refused},
		"401":                        {icebergError(401, "NotAuthorizedException"), refused},
		"403":                        {icebergError(403, "ForbiddenException"), refused},
		"419":                        {icebergError(419, ""), refused},
		"421":                        {icebergError(421, ""), refused},
		"422, key reused":            {icebergError(422, runtime.TypeKeyReused), refused},
		"409, key reused, Gravitino": {icebergError(409, "IdempotencyConflictException"), refused},
		"501":                        {icebergError(501, ""), refused},
		"505":                        {icebergError(505, ""), refused},
		"400, HTML":                  {htmlPage(400), retry},
		"404, HTML":                  {htmlPage(404), retry},
		"405, HTML":                  {htmlPage(405), retry},
		"409, HTML":                  {htmlPage(409), retry},
		"413, HTML":                  {htmlPage(413), retry},
		"404, text":                  {message(404, "default backend - 404"), retry},
		"404, empty":                 {reply{status: 404}, retry},
		"409, empty":                 {reply{status: 409}, retry},
		"404, JSON of a gateway":     {message(404, `{"message":"no Route matched with those values"}`), retry},
		"404, error is a string":     {message(404, `{"timestamp":"t","status":404,"error":"Not Found","path":"/"}`), retry},
		"400, OAuth":                 {message(400, `{"error":"invalid_request","error_description":"d"}`), retry},
		"404, no type":               {message(404, `{"error":{"code":404,"message":"m","status":"NOT_FOUND"}}`), retry},
		"404, code is a word":        {message(404, `{"error":{"code":"ResourceNotFound","message":"m","type":"x"}}`), retry},
		"400, no code, other type":   {message(400, `{"error":{"message":"m","type":"invalid_request_error"}}`), retry},
		"404, code 400":              {message(404, icebergError(400, "BadRequestException").body), retry},
		"404, no error object":       {message(404, `{"message":"m","type":"NoSuchTableException","code":404}`), retry},
		"404, list":                  {message(404, `[]`), retry},
		"404, compressed":            {reply{status: 404, body: "?", header: http.Header{"Content-Encoding": {"br"}}}, retry},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lost := reply{err: errors.New("connection reset")}
			transport := newTransport(t, lost, test.reply)
			status, body, err := transport.createNamespace(t)
			if test.want == final {
				if err != nil || status != test.reply.status || body != test.reply.body {
					t.Errorf("createNamespace() = %d, %q, %v; want %d, %q", status, body, err, test.reply.status, test.reply.body)
				}
				return
			}
			var e *client.Error
			var s *client.StatusError
			if !errors.As(err, &e) || !e.StateUnknown || !errors.As(err, &s) || s.Status != test.reply.status {
				t.Fatalf("createNamespace() = %d, %v; want state unknown caused by status %d", status, err, test.reply.status)
			}
			if test.want == refused {
				if e.Attempts != 2 || e.Reason != nil {
					t.Errorf("createNamespace() error = %v, want 2 attempts and no Reason", err)
				}
				return
			}
			if e.Attempts != 10 || !errors.Is(err, client.ErrAttempts) || !s.Unrecognized || !strings.HasSuffix(err.Error(), " (not from an Iceberg catalog)") {
				t.Errorf("createNamespace() error = %v, want ErrAttempts after 10 attempts with unrecognized responses", err)
			}
			transport = newTransport(t, lost, test.reply, test.reply, created)
			if status, _, err := transport.createNamespace(t); err != nil || status != 200 {
				t.Errorf("followed by a success: %d %v", status, err)
			}
		})
	}
}

// A response larger than MaxBuffer is streamed. It is not retried if it is incomplete: the
// mutation was applied.
func TestLargeResponse(t *testing.T) {
	t.Parallel()
	for size, attempts := range map[int]int{99: 2, 100: 1, 101: 1} {
		transport := newTransportWith(t, func(o *client.Options) { o.MaxBuffer = 100 },
			reply{status: 200, body: strings.Repeat("x", size), incomplete: true}, reply{status: 200, body: `"complete"`})
		_, body, err := transport.createNamespace(t)
		if len(transport.network.mutations) != attempts {
			t.Errorf("%d bytes: %d attempts; want %d", size, len(transport.network.mutations), attempts)
		}
		if attempts == 1 && (len(body) != size || !errors.Is(err, io.ErrUnexpectedEOF)) || attempts == 2 && body != `"complete"` {
			t.Errorf("%d bytes: got %d, %v", size, len(body), err)
		}
	}
	// Errors are always read completely.
	transport := newTransportWith(t, func(o *client.Options) { o.MaxBuffer = 30 }, reply{status: 502}, icebergError(409, "AlreadyExistsException"))
	if status, _, err := transport.createNamespace(t); err != nil || status != 409 {
		t.Errorf("createNamespace() = %d, %v; want 409", status, err)
	}
}

// Our servers send code 500 in a 503 to older Java clients, whose requests the proxy forwards.
func TestUnavailableWithCode500IsRecognized(t *testing.T) {
	t.Parallel()
	unavailable := icebergError(500, "ServiceUnavailableException")
	unavailable.status = 503
	_, _, err := newTransport(t, unavailable).createNamespace(t)
	if s, ok := errors.AsType[*client.StatusError](err); !ok || s.Status != 503 || s.Unrecognized {
		t.Errorf("createNamespace() error = %v, want a recognized 503", err)
	}
}
