package pattern

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
)

// MaxCost is the most that the patterns of one request may cost. It takes a few seconds at worst,
// and admits 50 MB of base64 under a simple pattern.
const MaxCost = 500_000_000

// Linear is a pattern that package regexp supports. Matching takes time in proportion to the text's
// length, but also to the pattern's size, and {1,255} repeats a part 255 times.
type Linear struct {
	*regexp.Regexp
	// Source is the pattern as the spec spells it.
	Source string

	size int64 // in instructions; zero if the pattern reads a bounded prefix of any text
}

// Compile compiles a spec's pattern.
func Compile(source string) (*Linear, error) {
	compiled, err := regexp.Compile(ForGo(source))
	if err != nil {
		return nil, fmt.Errorf("pattern %s: %w", source, err)
	}
	tree, _ := syntax.Parse(compiled.String(), syntax.Perl) // regexp.Compile just did the same
	program, _ := syntax.Compile(tree.Simplify())
	if program.StartCond()&syntax.EmptyBeginText != 0 && !isUnbounded(tree) {
		return &Linear{compiled, source, 0}, nil
	}
	return &Linear{compiled, source, int64(len(program.Inst))}, nil
}

func isUnbounded(tree *syntax.Regexp) bool {
	return tree.Op == syntax.OpStar || tree.Op == syntax.OpPlus || tree.Max < 0 || slices.ContainsFunc(tree.Sub, isUnbounded)
}

// Cost estimates the work of matching a text of this length. A short text can't reach all of a large
// pattern. Unlike a timeout, the result is the same on a busy node.
func (l *Linear) Cost(length int) int64 { return int64(length) * min(int64(length), l.size) }

// Limit describes MaxCost for a client that exceeded it.
func (l *Linear) Limit() string {
	return fmt.Sprintf("the limit for the pattern %s is %d bytes in a request, which its other patterns share", l.Source, MaxCost/max(l.size, 1))
}
