// Package audit writes one log line for each change, refusal and grant of credentials.
//
// The parts of the server add facts to the [Entry] in the context of a request. The line is written when the request has
// ended, so a transaction that runs twice has one line. Without an Entry in the context, the functions do nothing.
package audit

import (
	"context"
	"slices"
	"sync"
)

// Grant is the result of a request for credentials.
type Grant string

// The values of the field "credentials".
const (
	ReadCredentials    Grant = "read"
	WriteCredentials   Grant = "write"
	RefusedCredentials Grant = "refused"
	// Token is a bearer token of the token endpoint.
	Token Grant = "token"
)

// Entry collects the facts about one request. It is safe for concurrent use.
type Entry struct {
	mu        sync.Mutex
	principal string
	groups    []string
	objects   []string
	options   []string
	refusal   string
	grant     Grant
	locations []string
	// denialReason is the reason for RefusedCredentials.
	denialReason string
	directories  []string
}

type entryKey struct{}

// Start returns a context with a new entry.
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

// Principal records the authenticated sender of the request.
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

// Refusal records why the request is refused. The status does not always show a refusal: a refused retry of a commit gets
// "commit state unknown". The reason must contain no secret.
func Refusal(ctx context.Context, reason string) {
	update(ctx, func(e *Entry) { e.refusal = reason })
}

// Credentials records that the response has credentials for some locations. The last call counts.
func Credentials(ctx context.Context, grant Grant, locations ...string) {
	update(ctx, func(e *Entry) { e.grant, e.locations, e.denialReason = grant, locations, "" })
}

// NoCredentials records why the response lacks the credentials that the client has asked for. The reason must contain no secret.
func NoCredentials(ctx context.Context, reason string) {
	update(ctx, func(e *Entry) { e.grant, e.locations, e.denialReason = RefusedCredentials, nil, reason })
}

// Folders records the folders that the request gives to a table, view or namespace.
func Folders(ctx context.Context, dirs ...string) {
	update(ctx, func(e *Entry) {
		for _, dir := range dirs {
			if !slices.Contains(e.directories, dir) { // a transaction can run twice
				e.directories = append(e.directories, dir)
			}
		}
	})
}
