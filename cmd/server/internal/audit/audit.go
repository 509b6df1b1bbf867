// Package audit writes one log line for each request that changes the catalog, is denied, or is
// granted credentials.
//
// While a request runs, the server's components record details in the [Entry] in its context. The
// line is written only when the request ends, so a transaction that runs twice is logged once. The
// recording functions do nothing if the context has no Entry.
package audit

import (
	"context"
	"slices"
	"sync"
)

// Grant is the result of a request for credentials.
type Grant string

// Values of the "credentials" log field.
const (
	ReadCredentials    Grant = "read"
	WriteCredentials   Grant = "write"
	RefusedCredentials Grant = "refused"
	// Token means that the token endpoint issued a bearer token.
	Token Grant = "token"
)

// Entry collects the audit details of one request. It is safe for concurrent use.
type Entry struct {
	mu        sync.Mutex
	principal string
	groups    []string
	objects   []string
	options   []string
	refusal   string
	grant     Grant
	locations []string
	// denialReason explains a grant of RefusedCredentials.
	denialReason string
	directories  []string
}

type entryKey struct{}

// Start returns a new entry and a context that carries it.
func Start(ctx context.Context) (context.Context, *Entry) {
	e := new(Entry)
	return context.WithValue(ctx, entryKey{}, e), e
}

func update(ctx context.Context, change func(*Entry)) {
	if e, ok := ctx.Value(entryKey{}).(*Entry); ok {
		e.mu.Lock()
		defer e.mu.Unlock()
		change(e)
	}
}

// Principal records the authenticated caller.
func Principal(ctx context.Context, name string, groups []string) {
	update(ctx, func(e *Entry) { e.principal, e.groups = name, groups })
}

// Objects records the names that the request refers to.
func Objects(ctx context.Context, names ...string) {
	update(ctx, func(e *Entry) { e.objects = names })
}

// Options records the options that change the meaning of the operation, such as "purge".
func Options(ctx context.Context, names ...string) {
	update(ctx, func(e *Entry) { e.options = names })
}

// Refusal records why the request was denied. The status alone doesn't always reveal a denial: a
// denied retry of a commit gets "commit state unknown". The reason must not contain secrets.
func Refusal(ctx context.Context, reason string) {
	update(ctx, func(e *Entry) { e.refusal = reason })
}

// Credentials records that the response includes credentials for locations. The last call wins.
func Credentials(ctx context.Context, grant Grant, locations ...string) {
	update(ctx, func(e *Entry) { e.grant, e.locations, e.denialReason = grant, locations, "" })
}

// NoCredentials records why the response omits the credentials that the client requested. The
// reason must not contain secrets.
func NoCredentials(ctx context.Context, reason string) {
	update(ctx, func(e *Entry) { e.grant, e.locations, e.denialReason = RefusedCredentials, nil, reason })
}

// Folders records the directories that the request assigns to a table, view or namespace.
func Folders(ctx context.Context, dirs ...string) {
	update(ctx, func(e *Entry) {
		for _, dir := range dirs {
			if !slices.Contains(e.directories, dir) { // a transaction can run twice
				e.directories = append(e.directories, dir)
			}
		}
	})
}
