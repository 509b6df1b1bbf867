package sqlpool

import (
	"slices"
	"strings"
)

// Script lists the PostgreSQL statements that share a round trip with a call's own statement. If
// Extras.Scripts is set, a connection accepts it as the first argument of ExecContext, and prepares
// all the statements. The call returns the first error, or else the last statement's result.
type Script struct {
	// Before and After hold single statements without arguments. They require an open transaction.
	Before, After []string

	main Statement
	pool *Pool
}

// Inline returns all statements as one text, with literals in place of the arguments.
func (s *Script) Inline() string {
	return strings.Join(slices.Concat(s.Before, []string{s.pool.Format(s.main)}, s.After), ";")
}

// newScript returns the call that runs st between before and after, in one round trip.
func (p *Pool) newScript(before []string, st Statement, after []string) call {
	script := &Script{Before: before, After: after, main: st, pool: p}
	if !p.Scripts {
		return call{text: script.Inline()}
	}
	t, values := p.bind(st)
	return call{text: t.forDriver, args: append([]any{script}, values...)}
}
