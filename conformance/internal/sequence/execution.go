package sequence

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// conflictShare is the inverse of the share of conflicting steps that are sent. They leave the state as it is.
const conflictShare = 3

// execution is one run of a sequence, in its own namespaces.
type execution struct {
	*search
	model
	session    *runner.Session
	root       string // the first namespace
	hasDropped bool
	watched    []resource               // the tables and views that a step has named
	cached     map[string]rest.Response // by path, for conditional reads
	sent       []step

	// problem is the first violation of the spec, or else the first problem of the level Quality.
	problem *problem
	// err is set if the execution is inconclusive, and calls then has its requests.
	err   error
	calls []rest.Call
	ended bool
}

// problem is a difference between the server and the model, with the steps and requests that lead to it.
type problem struct {
	level         runner.Level
	harm          runner.Harm
	symptom, text string
	steps         []step
	calls         []rest.Call
}

// execute sends the steps that fit the model, at most stepsPerSequence.
func (s *search) execute(steps []step) *execution {
	e := &execution{
		search: s, cached: map[string]rest.Response{},
		model: model{properties: map[int]facts{0: {}}, entries: map[name]*entry{}, staged: map[name]rest.Response{}},
	}
	s.runs++
	s.parent.WithChild(fmt.Sprintf("%d_%d", s.number, s.runs), func(session *runner.Session) {
		e.session, e.root = session, session.CreateNamespace(nil)
		for n := 1; n < s.namespaces; n++ {
			session.TrackNamespace(e.namespace(n))
		}
		for _, step := range steps {
			if e.hasEnded() || len(e.sent) == stepsPerSequence {
				break
			}
			e.runStep(step)
		}
		e.err, e.calls = session.Conclude(nil), session.Calls
		if e.problem != nil {
			e.err = cmp.Or(e.err, session.Doubt())
		}
	})
	return e
}

func (e *execution) hasEnded() bool { return e.ended || e.session.Conclude(nil) != nil }

// reportf records a problem. A violation of the spec ends the execution.
func (e *execution) reportf(level runner.Level, harm runner.Harm, symptom, format string, args ...any) {
	if e.hasEnded() || e.problem != nil && level == runner.Quality {
		return
	}
	e.problem = &problem{level, harm, symptom, fmt.Sprintf(format, args...), slices.Clone(e.sent), slices.Clone(e.session.Calls)}
	e.ended = level != runner.Quality
}

func (e *execution) send(via *rest.Client, q rest.Request) rest.Response {
	if e.hasEnded() {
		return rest.Response{}
	}
	got := e.session.Send(q, rest.SendOptions{Via: via})
	e.session.Err = cmp.Or(e.session.Err, got.Err)
	return got
}

func (e *execution) supports(q rest.Request) bool {
	return e.session.RequireAdvertised(q.Operation().ID) == nil
}

func (e *execution) runStep(s step) {
	feature := s.action
	c := actions[s.action](e, s)
	if c == nil || !e.supports(c.request) || c.conflict != "" && s.choice>>16%conflictShare != 0 {
		return
	}
	if strings.HasSuffix(c.request.Operation().ID, "View") && feature != "create-view" {
		feature += " of a view"
	}
	if s.object.namespace == childNamespace {
		feature += " in a nested namespace"
	}
	got := e.send(e.writer, c.request)
	if c.conflict == "" && got.Field("error", "type") == "CommitFailedException" {
		got = e.send(e.writer, c.request) // the spec lets a server demand a retry
	}
	s.text = fmt.Sprintf("%s %s (%d)", s.action, cmp.Or(c.subject, s.object.String()), got.Status)
	e.sent = append(e.sent, s)
	switch {
	case got.OK() && c.conflict != "":
		e.checkEntries() // an overwritten object is the worse problem
		e.reportf(runner.Should, runner.WrongData, s.action, "the last step succeeds, although %s", c.conflict)
	case got.OK():
		e.works[feature] = true
		c.apply(got)
	case c.conflict == "":
		e.judgeRefusal(s, feature, c, got)
	}
	e.checkCatalog(s)
	if t := e.entries[s.object]; t != nil && got.OK() && s.action != "stage" && got.Field("metadata-location") != "" {
		e.compare(t, parseLoaded(got), "the response for "+s.object.String(), runner.WrongData)
	}
}

// judgeRefusal judges the refusal of a valid request. Other cases test whether the server has a feature at all, so a refusal
// counts here only if the feature has worked before.
func (e *execution) judgeRefusal(s step, feature string, c *change, got rest.Response) {
	e.refusals[feature] = got
	isLawful := got.MissesManifest() || slices.Contains([]int{http.StatusForbidden, http.StatusNotAcceptable, http.StatusNotImplemented}, got.Status)
	switch isDue := e.works[feature] && !c.optional; {
	case isLawful, got.Refused() && !isDue:
	case isDue && (got.Status == http.StatusNotFound || got.Status == http.StatusConflict):
		e.reportf(runner.Should, runner.RefusedRequest, s.action, "the last step is valid and has no conflict, but gets %v", got)
	default:
		e.reportf(runner.Quality, runner.RefusedRequest, s.action, "the last step is valid, but gets %v", got)
		e.ended = e.ended || !got.Refused() // after a 5xx, the state is unknown
	}
}

func (e *execution) namespace(n int) string { return e.root + namespaceSuffixes[n] }

func (e *execution) path(n name, k rest.Kind) string {
	return k.Path(e.namespace(n.namespace)) + "/" + n.name
}

func (e *execution) identifier(n name) members {
	return members{"namespace": rest.SplitNamespace(e.namespace(n.namespace)), "name": n.name}
}

// table returns the table with a name, or nil.
func (m *model) table(n name) *entry {
	if t := m.entries[n]; t != nil && t.kind == rest.Tables {
		return t
	}
	return nil
}
