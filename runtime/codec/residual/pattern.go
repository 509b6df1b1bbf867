package residual

import (
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/onceberg/onceberg/internal/wire/pattern"
)

// The limits for matching one string by backtracking.
const (
	maxMatchTime  = 2 * time.Second
	maxMatchStack = 32 << 20 // bytes
)

// stepTime is roughly how long a step takes.
const stepTime = 250 * time.Nanosecond

// shortText is the longest string whose linear patterns aren't timed, so that a pause can't fail an
// ordinary request.
const shortText = 64

// foreign matches the syntax of Java and Python that regexp2 would read as plain characters.
var foreign = regexp.MustCompile(`\\[hHRV]|&&\[|\{,\d`)

// matcher is a compiled pattern.
type matcher struct {
	source string
	match  func(string) bool
}

func (m *matcher) String() string               { return m.source }
func (m *matcher) MatchString(text string) bool { return m.match(text) }

// compilePattern uses package regexp if possible, because it takes linear time.
func (v *validator) compilePattern(source string) (jsonschema.Regexp, error) {
	if linear, err := pattern.Compile(source); err == nil {
		return &matcher{source, func(text string) bool {
			start := time.Now()
			matches, limit := linear.Match([]byte(text), new(pattern.Spent))
			if limit != "" {
				panic(exceeded(limit))
			}
			if len(text) > shortText {
				v.spendBudget(int(time.Since(start) / stepTime))
			}
			return matches
		}}, nil
	}
	stack := regexp2.OptionMaxBacktrackingStackSize(maxMatchStack / 8)
	compiled, err := regexp2.Compile(pattern.WithoutSlashes(source), regexp2.ECMAScript|regexp2.Unicode, stack)
	// Specs also use Java's and Python's syntax, and needless escapes such as \_.
	if err != nil && !foreign.MatchString(source) {
		compiled, err = regexp2.Compile(pattern.ForGo(source), regexp2.RE2, stack)
	}
	if err != nil {
		return nil, err //nolint:wrapcheck // the library names the pattern
	}
	compiled.MatchTimeout = maxMatchTime
	return &matcher{source, func(text string) bool {
		start := time.Now()
		matches, err := compiled.MatchString(text)
		if errors.Is(err, regexp2.ErrBacktrackingStackLimit) {
			panic(exceeded(fmt.Sprintf("the limit for matching the pattern %s is %d MiB of memory", source, maxMatchStack>>20)))
		} else if err != nil {
			panic(exceeded(fmt.Sprintf("the limit for matching the pattern %s is %s", source, maxMatchTime)))
		}
		v.spendBudget(int(time.Since(start) / stepTime))
		return matches
	}}, nil
}
