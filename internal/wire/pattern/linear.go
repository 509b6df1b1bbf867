package pattern

import (
	"fmt"
	"io"
	"regexp"
	"regexp/syntax"
	"time"
	"unicode/utf8"
)

// A request's patterns may run for maxOvertime, plus timePerByte for the text that they read.
const (
	timePerByte = 500 * time.Nanosecond
	maxOvertime = time.Second
)

// A step tries one instruction on one rune, and takes about stepTime. Ordinary requests stay within
// freeTime even if every possible step is counted, so they never read the clock.
const stepTime, freeTime = 25 * time.Nanosecond, 100 * time.Millisecond

// A busy server pauses a match for far longer than it runs. The clock is therefore read after each lap
// of runes, and a lap counts for no more than its possible steps.
const lapRunes = 64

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

// IsCostly reports whether matching could take several times the allowance for each byte.
func (l *Linear) IsCostly() bool { return l.worstTime(1) > 3*timePerByte }

func (l *Linear) worstTime(runes int) time.Duration {
	return time.Duration(runes) * time.Duration(l.size) * stepTime
}

// Spent is the work that a request's patterns have done.
type Spent struct {
	untimed  time.Duration // see freeTime
	overtime time.Duration // beyond timePerByte
}

// Left returns how long the match of a text with the given length may run.
func (s *Spent) Left(length int) time.Duration {
	return maxOvertime - s.overtime + time.Duration(length)*timePerByte
}

// Add counts the time that matching took for a text with the given length.
func (s *Spent) Add(length int, ran time.Duration) {
	s.overtime = max(0, s.overtime+ran-time.Duration(length)*timePerByte)
}

// HasOvertime reports whether recent matches took longer than the allowance for their bytes.
func (s *Spent) HasOvertime() bool { return s.overtime > 0 }

// IsExceeded reports whether the request has used up its limit.
func (s *Spent) IsExceeded() bool { return s.overtime >= maxOvertime }

// Limit describes the limit that stopped a pattern.
func Limit(source string) string {
	return fmt.Sprintf("the limit for matching the pattern %s is %s, plus %s for each MB", source, maxOvertime, timePerByte*1e6)
}

// Match reports whether text matches, or describes the limit that stopped it.
func (l *Linear) Match(text []byte, spent *Spent) (matches bool, limit string) {
	positions := len(text) + 1
	switch untimed := spent.untimed + max(0, l.worstTime(positions)-time.Duration(positions)*timePerByte); {
	case untimed <= freeTime:
		spent.untimed = untimed
		return l.compiled.Match(text), ""
	case spent.IsExceeded():
	case len(text) <= lapRunes: // a reader would be slower
		start := time.Since(epoch)
		matches = l.compiled.Match(text)
		spent.Add(positions, min(time.Since(epoch)-start, l.worstTime(positions)))
	default:
		r := &timedReader{pattern: l, text: text, spent: *spent, lapStart: time.Since(epoch)}
		matches = l.compiled.MatchReader(r)
		r.endLap()
		*spent = r.spent
	}
	if spent.IsExceeded() {
		return false, Limit(l.Source)
	}
	return matches, ""
}

// epoch lets time.Since read only the monotonic clock, which is twice as fast as time.Now.
var epoch = time.Now()

// timedReader ends its text early once the limit is exceeded.
type timedReader struct {
	pattern  *Linear
	text     []byte // from the start of the lap
	spent    Spent
	lapStart time.Duration
	// The runes and bytes that this lap has read.
	runes, length int
}

func (r *timedReader) endLap() {
	now := time.Since(epoch)
	r.spent.Add(r.length, min(now-r.lapStart, r.pattern.worstTime(r.runes)))
	r.text, r.lapStart, r.runes, r.length = r.text[r.length:], now, 0, 0
}

func (r *timedReader) ReadRune() (c rune, size int, err error) {
	if r.runes == lapRunes {
		r.endLap()
	}
	if r.length == len(r.text) || r.spent.IsExceeded() {
		return 0, 0, io.EOF
	}
	c, size = utf8.DecodeRune(r.text[r.length:])
	r.runes++
	r.length += size
	return c, size, nil
}
