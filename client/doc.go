// Package client makes Go clients of an Iceberg REST catalog safe against lost
// responses. Transport is an http.RoundTripper for any HTTP client:
//
//	transport, err := client.NewTransport(client.Options{Operations: generated.Operations})
//	...
//	http.Client{Transport: transport}
//	rest.NewCatalog(ctx, name, url, rest.WithCustomTransport(transport)) // iceberg-go
//
// A client that loses the response to a commit cannot know whether the commit was
// applied. Transport adds an Idempotency-Key to the request and sends it again with
// the same key until it gets the response of the catalog. The server applies the
// request once.
//
// # Which requests get a key
//
// Transport adds keys to the mutations in Options.Operations that are declared as
// idempotent, if the server advertises idempotency-key-lifetime in GET /v1/config.
// For a spec without this operation, set Options.KeyLifetime.
// A key that the caller has set is kept. By default, all other requests are sent once, unchanged.
//
// Transport reads the configuration when the caller requests it. If the caller
// sends a mutation first, Transport requests the configuration itself, with the headers of the mutation.
// If that fails, the mutation is not sent and RoundTrip returns an *Error. The caller must therefore
// request the configuration first if the server redirects or needs parameters, such as a warehouse.
// All Iceberg clients do this when they start. With Options.ResolveCommits, a server that refuses the
// request counts as a server without keys.
//
// # Which responses are retried
//
//   - a missing or incomplete response, and a timeout, but not a TLS error;
//   - 408, 425, 429, 499, and 5xx except 501 and 505;
//   - 409 if the first attempt is still running;
//   - 2xx with a body that is not JSON, which a proxy has sent;
//   - after an attempt that may have been applied: 4xx without Iceberg's error format.
//     Ingresses send such responses while the server restarts.
//
// The pause between attempts doubles each time and is at least Retry-After. Transport
// stops after Options.MaxAttempts, at the end of the key's lifetime, and when the next
// attempt would start after the deadline of the request's context.
//
// # Servers without keys
//
// A mutation is sent once. If its response is missing, incomplete or from a gateway, RoundTrip
// returns an *Error. The catalog's own 5xx is returned as a response; its outcome is unknown too.
// A gateway may close an idle connection just as a request arrives. So such a mutation uses no
// HTTP/1 connection that has been idle for half a second. For that, Options.Base must be an
// *http.Transport, and the body must have a known length within Options.MaxBuffer.
//
// With Options.ResolveCommits, that 5xx also becomes an *Error. And if a commit adds a snapshot or
// creates a table, Transport loads the table after an unknown outcome or a refusal:
//
//   - If the whole commit is in effect, RoundTrip returns a success with the current metadata.
//   - If another snapshot has the commit's sequence number, it returns 409.
//   - A refusal is returned only if the table does not use the files of the commit.
//   - Otherwise the commit can still be applied. Transport sends it again if its requirements
//     prevent a second application, or after a 503 with Retry-After, and loads the table again.
//     The end is ErrUnresolved.
//
// On a server with keys, the retries come first. ResolveCommits also repeats the requests that
// change nothing: each GET and HEAD, scan planning, a staged creation, and a request for a token or
// a signature. A 429, or a Retry-After above Options.MaxBackoff, goes to the caller.
// A report of metrics and a request for an unknown operation are sent once, and avoid idle connections as a mutation does.
//
// # Silent connections
//
// If the response to a mutation takes more than three seconds, later requests use new connections,
// while the mutation continues. Transport closes the idle connections of Options.Base. With HTTP/2,
// it also sends an OPTIONS request, which takes the shared connection out of use.
//
// # Errors
//
// If no response is final, RoundTrip returns an *Error. Its field StateUnknown reports
// whether the mutation may have been applied. In that case 401, 403 and similar
// responses also end in an *Error: they refuse the retry, and do not say that the first
// attempt failed.
//
// Put authentication into Options.Base, so that each attempt gets a valid token.
// http.Client.Timeout and the deadline of the context apply to all attempts together.
package client
