package routing

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/runtime"
)

var specCount = flag.Int("specs", 100, "number of random specs")

// Random paths consist of these segments. There are few, so that paths overlap.
var (
	commonSegments  = []string{"a", "a", "ab", "b", "{}", "{}", "{}"}
	unusualSegments = []string{
		"a b", "é", "a%20b", "a:b", ":x", "a+b", "a...", "a?b", "{prefix}", "{}:go", "{}:stop", "v{}", "{}.{}", "{}-é",
	}
	sampleValues = []string{"7", "a", "b", "x y", "ü", "x/y", "x@y", "x:go"}
)

func pick[T any](random *rand.Rand, list []T) T { return list[random.IntN(len(list))] }

func randomEndpoints(random *rand.Rand) (endpoints []string) {
	var segments []string
	seen := map[string]bool{}
	for range 2 + random.IntN(5) {
		// Most paths are neighbors of the previous one.
		segments = segments[:random.IntN(min(len(segments), 2)+1)]
		for range 1 + random.IntN(2) {
			segments = append(segments, pick(random, pick(random, [][]string{commonSegments, commonSegments, unusualSegments})))
		}
		if random.IntN(3) == 0 {
			segments[random.IntN(len(segments))] = "{}"
		}
		endpoint := pick(random, []string{"POST", "POST", "POST", "GET", "DELETE"}) + " /" + strings.Join(segments, "/")
		if random.IntN(6) == 0 {
			endpoint += "/"
		}
		if seen[endpoint] {
			continue
		}
		seen[endpoint] = true
		for i := 0; strings.Contains(endpoint, "{}"); i++ {
			name := fmt.Sprintf(pick(random, []string{"{id%d}", "{x-%d}"}), i)
			if random.IntN(40) == 0 {
				name = fmt.Sprintf("{x:%d}", i)
			}
			endpoint = strings.Replace(endpoint, "{}", name, 1)
		}
		endpoints = append(endpoints, endpoint)
	}
	return endpoints
}

// escapeLiterals escapes what a client's URL library would escape in the samples above.
var escapeLiterals = strings.NewReplacer(" ", "%20", "é", "%C3%A9")

// randomRequest returns a path for a template, as a client would build it.
func randomRequest(random *rand.Rand, template string) string {
	return parameter.ReplaceAllStringFunc(escapeLiterals.Replace(template), func(string) string {
		value := pick(random, sampleValues)
		if random.IntN(2) == 0 {
			return url.PathEscape(value)
		}
		return strings.ReplaceAll(url.QueryEscape(value), "+", "%20") // like encodeURIComponent
	})
}

// candidate is a template in the reference matcher.
type candidate struct {
	op       *runtime.Operation
	template string
	pattern  *regexp.Regexp
}

// reference is a simple matcher. It tries the templates in order: from left to right, a literal
// segment comes before one with a parameter, and after that the template with more text wins.
type reference []candidate

func newReference(operations []*runtime.Operation) (r reference) {
	add := func(op *runtime.Operation, template string) {
		texts := parameter.Split(escapeLiterals.Replace(template), -1)
		for i, text := range texts {
			texts[i] = regexp.QuoteMeta(text)
		}
		r = append(r, candidate{op, template, regexp.MustCompile("^" + strings.Join(texts, "([^/]+)") + "$")})
	}
	for _, op := range operations {
		if short := strings.Replace(op.Path, "/{prefix}/", "/", 1); short != op.Path { // the prefix is optional
			add(op, short)
		}
	}
	for _, op := range operations {
		add(op, op.Path)
	}
	slices.SortStableFunc(r, func(a, b candidate) int { return strings.Compare(a.rank(), b.rank()) })
	return r
}

func (c candidate) rank() (rank string) {
	for segment := range strings.SplitSeq(c.template, "/") {
		rank += fmt.Sprint(min(strings.Count(segment, "{"), 1))
	}
	return fmt.Sprint(rank, " ", 999-len(parameter.ReplaceAllString(c.template, "")))
}

// match returns the best operations for a request, and the call that each would get. There are
// several only if they rank equally.
func (r reference) match(method, path string) (operations []*runtime.Operation, calls []string) {
	best := ""
	for _, c := range r {
		match := c.pattern.FindStringSubmatch(path)
		if c.op.Method != method || match == nil || best != "" && c.rank() != best {
			continue
		}
		best = c.rank()
		values := match[1:]
		for i, value := range values {
			values[i], _ = url.PathUnescape(value)
		}
		operations = append(operations, c.op)
		calls = append(calls, describeCall(c.op, values))
	}
	return operations, calls
}

// Every request reaches the function that the reference matcher chooses, once per key, unless the
// generator has warned about that operation.
func TestRandomPaths(t *testing.T) {
	t.Parallel()
	served, excused := 0, 0
	specs := *specCount
	if testkit.Short() || testkit.HasRaceDetector() { // the core job also runs all of them
		specs /= 10
	}
	for seed := range uint64(specs) {
		random := rand.New(rand.NewPCG(seed, 0))
		endpoints := randomEndpoints(random)
		a, err := generate("echo", endpoints...)
		if err != nil {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			defer func() {
				if cause := recover(); cause != nil {
					t.Errorf("endpoints %q caused a panic: %v", endpoints, cause)
				}
			}()
			matcher := newReference(a.operations)
			for _, u := range allSetups() {
				s := u.start(t, a)
				for _, c := range slices.Repeat(matcher, 3) {
					path := randomRequest(random, c.template)
					operations, calls := matcher.match(c.op.Method, path)
					isExcused := func(op *runtime.Operation) bool { return a.warnsAbout(op) || u.mayMistake(a, op, path) }
					if strings.Contains(path, "?") && a.warnsAbout(c.op) || slices.ContainsFunc(operations, isExcused) {
						excused++
						if call := s.repeatedCall(c.op.Method, path); call != "" {
							t.Fatalf("%q\n%+v: a retry of %s called [%s] again", endpoints, u, path, call)
						}
						continue
					}
					served++
					if problem := s.check(c.op.Method, path, calls); problem != "" {
						t.Fatalf("endpoints %q\nsetup %+v: %s %s: %s", endpoints, u, c.op.Method, path, problem)
					}
				}
			}
		})
	}
	t.Logf("%d requests were served, and warnings excused %d", served, excused)
	if served < 5*excused || served < 50*specs {
		t.Error("too few requests were checked")
	}
}

// check returns a problem unless a request causes one of the calls, and its retry is replayed.
func (s *server) check(method, path string, calls []string) (problem string) {
	key := newKey()
	w, call := s.send(method, path, key)
	if w.Code != http.StatusNoContent || !slices.Contains(calls, call) {
		return fmt.Sprintf("got %d %s and the call [%s], want %s", w.Code, w.Body, call, calls)
	}
	authorized := slices.DeleteFunc(slices.Clone(s.authorized), func(endpoint string) bool { return !strings.HasPrefix(endpoint, method) })
	if len(authorized) > 1 && strings.Contains(path, "%2F") { // the first is what a decoding router would run
		authorized = authorized[1:]
	}
	for _, endpoint := range authorized {
		if !strings.HasPrefix(call, endpoint+" [") {
			return fmt.Sprintf("authorized %s for the call [%s]", endpoint, call)
		}
	}
	if method != http.MethodPost {
		return ""
	}
	w, call = s.send(method, path, key)
	if w.Header().Get("Idempotency-Replayed") != "true" || strings.Contains(call, "POST") {
		return fmt.Sprintf("the retry got %d %s and the call [%s]", w.Code, w.Body, call)
	}
	return ""
}

// repeatedCall returns the call that a retry causes, if that call is a keyed operation.
func (s *server) repeatedCall(method, path string) string {
	key := newKey()
	s.send(method, path, key)
	if _, call := s.send(method, path, key); strings.Contains(call, "POST") {
		return call
	}
	return ""
}
