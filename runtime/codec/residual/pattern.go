package residual

import (
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"time"

	"github.com/dlclark/regexp2/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/onceberg/onceberg/internal/wire/pattern"
)

// maxMatchStack limits the bytes for matching one string by backtracking.
const maxMatchStack = 32 << 20

// A match of at most shortText bytes that ends within shortTime needs no thread of its own.
const shortText, shortTime = 1000, time.Millisecond

// threads limits the matches that hold a thread, because a process crashes at 10,000 threads.
var threads = make(chan struct{}, 1000)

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
			matches, limit := linear.Match([]byte(text), v.patterns)
			if limit != "" {
				panic(exceeded(limit))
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
	return &matcher{source, func(text string) bool {
		matches, err := backtrack(compiled, text, v.patterns, threadTime)
		if errors.Is(err, regexp2.ErrBacktrackingStackLimit) {
			panic(exceeded(fmt.Sprintf("the limit for matching the pattern %s is %d MiB of memory", source, maxMatchStack>>20)))
		} else if err != nil {
			panic(exceeded(pattern.Limit(source)))
		}
		return matches
	}}, nil
}

// backtrack matches text within the request's limit. Package regexp2 can stop only at a deadline, so a
// match that spent that time waiting for a core starts over with a later one.
func backtrack(compiled *regexp2.Regexp, text string, spent *pattern.Spent, clock func() time.Duration) (bool, error) {
	if spent.IsExceeded() {
		return false, regexp2.ErrMatchTimeout
	}
	// Most matches take less time than reading the thread's clock. After a slow one, this attempt
	// would only double the work.
	if len(text) <= shortText && !spent.HasOvertime() {
		compiled.MatchTimeout = shortTime
		start := time.Now()
		matches, err := compiled.MatchString(text)
		if ran := time.Since(start); err == nil && ran < shortTime {
			spent.Add(len(text), ran)
			return matches, nil
		}
	}
	threads <- struct{}{}
	runtime.LockOSThread()
	defer func() { runtime.UnlockOSThread(); <-threads }()

	left := spent.Left(len(text))
	aim := left + left/4 // a run that falls just short would have to start over
	for compiled.MatchTimeout = aim; ; {
		start := clock()
		matches, err := compiled.MatchString(text)
		ran := clock() - start
		if ran >= left || !errors.Is(err, regexp2.ErrMatchTimeout) {
			spent.Add(len(text), ran)
			return matches, err //nolint:wrapcheck // the caller describes the limit
		}
		// The timeout at most doubles, because the server may be idle by now.
		compiled.MatchTimeout = time.Duration(float64(compiled.MatchTimeout) * min(2, float64(aim)/float64(ran)))
	}
}
