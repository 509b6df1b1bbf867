package pattern

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"regexp/syntax"
	"time"
)

// Ordinary requests stay within freeSteps, even if every step that a pattern might take is counted,
// so they don't depend on the clock. Larger ones are timed, because most patterns take far fewer.
const (
	freeSteps   = 200_000_000
	timePerByte = 500 * time.Nanosecond
	maxOvertime = time.Second
)

// Linear is a pattern that package regexp supports. Matching takes time in proportion to the text's
// length, but at worst also to the pattern's size, in which {1,255} counts 255 times.
type Linear struct {
	// Source is the pattern as the spec spells it.
	Source string

	compiled *regexp.Regexp
	size     int // in instructions
}

// Compile compiles a spec's pattern.
func Compile(source string) (*Linear, error) {
	compiled, err := regexp.Compile(ForGo(source))
	if err != nil {
		return nil, fmt.Errorf("pattern %s: %w", source, err)
	}
	tree, _ := syntax.Parse(compiled.String(), syntax.Perl) // regexp.Compile just did the same
	program, _ := syntax.Compile(tree.Simplify())
	return &Linear{source, compiled, len(program.Inst)}, nil
}

// Spent is the work that a request's patterns have done.
type Spent struct {
	steps    int64
	overtime time.Duration // beyond timePerByte
}

// Match reports whether text matches, or describes the limit that stopped it.
func (l *Linear) Match(text []byte, spent *Spent) (matches bool, limit string) {
	if steps := spent.steps + int64(len(text))*int64(min(len(text), l.size)); steps <= freeSteps {
		spent.steps = steps
		return l.compiled.Match(text), ""
	}
	r := &timedReader{Reader: bytes.NewReader(text), start: time.Now(), before: spent.overtime}
	matches = l.compiled.MatchReader(r)
	spent.overtime = max(0, r.overtime())
	if r.stopped || spent.overtime > maxOvertime {
		return false, fmt.Sprintf("the limit for matching the pattern %s is %s, plus %s for each MB", l.Source, maxOvertime, timePerByte*1e6)
	}
	return matches, ""
}

// timedReader ends its text early once matching has exceeded maxOvertime.
type timedReader struct {
	*bytes.Reader
	start   time.Time
	before  time.Duration
	runes   int
	stopped bool
}

func (r *timedReader) overtime() time.Duration {
	return r.before + time.Since(r.start) - time.Duration(r.Size()-int64(r.Len()))*timePerByte
}

func (r *timedReader) ReadRune() (c rune, size int, err error) {
	r.runes++
	if r.runes%1024 == 0 && r.overtime() > maxOvertime { // reading the clock costs more than a rune
		r.stopped = true
	}
	if r.stopped {
		return 0, 0, io.EOF
	}
	return r.Reader.ReadRune() //nolint:wrapcheck // io.EOF
}
