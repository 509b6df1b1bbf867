package sequence

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/invariant"
	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wait"
)

// execution is one run of a sequence, in its own namespaces.
type execution struct {
	*search
	variant
	model
	session    *runner.Session
	root       string                    // prefix of its namespace names
	ignored    map[int]bool              // namespaces that checks skip
	hasDropped map[int]bool              // namespaces that an object was dropped from
	watched    []resource                // tables and views that steps have named
	cached     map[string]rest.Response  // by path, for conditional reads
	prefetched map[readKey]rest.Response // set by prefetch during a check
	inspected  rest.Response             // the response being checked
	sent       []step
	suspects   [][]step // for confirmStaleTime

	// problem is the first spec violation or, failing that, the first Quality problem.
	problem *problem
	// violations holds the first problem for each broken invariant. These leave the model valid, so
	// the execution continues.
	violations []*problem
	// err is set if the execution is inconclusive, in which case calls holds its requests.
	err   error
	calls []rest.Call
	ended bool
}

// problem is a difference between the server and the model, with the steps and requests that led to
// it.
type problem struct {
	level         runner.Level
	harm          runner.Harm
	symptom, text string
	steps         []step
	calls         []rest.Call
	wrong         rest.Response
	variant       variant
	violation     invariant.Violation // only for a broken invariant
	isStaleTime   bool
	facts         runner.Facts
	wanted        string // the expected value, or ""
}

func (p *problem) resembles(other *problem) bool {
	return other != nil && p.symptom == other.symptom && p.harm == other.harm && p.level == other.level
}

// describe returns the text of the problem with its steps.
func (p *problem) describe(seed uint64) string {
	steps := rest.Map(p.steps, func(s step) string { return s.text })
	return fmt.Sprintf("%s. Steps (seed %d): %s", p.text, seed, strings.Join(steps, "; "))
}

// replay runs the steps in a new execution, skipping those that no longer apply.
func (s *search) replay(steps []step) *execution {
	return s.execute(func(e *execution) {
		for _, step := range steps {
			e.runStep(step)
		}
	})
}

// execute calls play with a new execution, and removes its namespaces afterwards.
func (s *search) execute(play func(*execution)) *execution {
	e := &execution{
		search: s, variant: s.variant, cached: map[string]rest.Response{}, ignored: map[int]bool{}, hasDropped: map[int]bool{},
		properties: map[int]facts{0: {}}, entries: map[name]*entry{}, staged: map[name]rest.Response{},
	}
	s.runs++
	s.parent.WithChild(fmt.Sprintf("%d_%d", s.number, s.runs), func(session *runner.Session) {
		e.session, e.root = session, session.NewNamespaceName()
		for n := range namespaceSuffixes {
			if e.ignored[n] = n >= s.namespaces; n > 0 && !e.ignored[n] || e.similar != nil && n != siblingNamespace {
				session.TrackNamespace(e.namespace(n))
			}
		}
		if q := rest.CreateNamespaceRequest(e.namespace(0), nil); e.similar == nil {
			session.SendOrSetError(q)
		} else if got := e.send(e.reader, rest.Get(rest.NamespacePath(e.namespace(0)))); got.Status == http.StatusBadRequest {
			// Such a namespace could never be dropped.
			e.rejections["names with "+e.similar.own], e.ended = got, true
		} else if got := e.send(e.writer, q); !got.OK() || !e.send(e.reader, rest.Get(rest.NamespacePath(e.namespace(0)))).OK() {
			// Other cases test unusual names.
			e.rejections["names with "+e.similar.own], e.ended = got, true
		}
		play(e)
		e.err, e.calls = session.Conclude(nil), session.Calls
		if e.problem != nil || e.violations != nil {
			e.err = cmp.Or(e.err, session.Doubt())
		}
	})
	return e
}

func (e *execution) hasEnded() bool { return e.ended || e.session.Conclude(nil) != nil }

// reportf records a problem. A spec violation ends the execution.
func (e *execution) reportf(level runner.Level, harm runner.Harm, symptom, format string, args ...any) {
	e.report(e.newProblem(level, harm, symptom, fmt.Sprintf(format, args...)))
}

// report is like reportf, for an existing problem.
func (e *execution) report(p *problem) {
	if e.hasEnded() || e.problem != nil && p.level == runner.Quality {
		return
	}
	e.problem, e.ended = p, p.level != runner.Quality
}

func (e *execution) newProblem(level runner.Level, harm runner.Harm, symptom, text string) *problem {
	return &problem{
		level: level, harm: harm, symptom: symptom, text: text, variant: e.variant,
		steps: slices.Clone(e.sent), calls: slices.Clone(e.session.Calls), wrong: e.inspected, facts: runner.Facts{Headline: text},
	}
}

func (e *execution) send(via *rest.Client, q rest.Request) rest.Response {
	if e.hasEnded() {
		return rest.Response{}
	}
	got, isRead := e.prefetched[keyOf(q)]
	if !isRead {
		got = e.session.Send(q, rest.SendOptions{Via: via})
	}
	e.session.Err = cmp.Or(e.session.Err, got.Err)
	e.inspected = got
	return got
}

func (e *execution) supports(q rest.Request) bool {
	return e.session.RequireAdvertised(q.Operation().ID) == nil && !slices.Contains(e.missing, q.Operation().ID)
}

// prepare returns the change for a step, or nil if the step doesn't apply or the server doesn't
// support its operation.
func (e *execution) prepare(s step) *change {
	if e.hasEnded() {
		return nil
	}
	if c := actions[s.action](e, s); c != nil && e.supports(c.request) {
		return c
	}
	return nil
}

// feature returns the name of the feature that a step needs, and whether every server that
// advertises the operation must support it.
func (e *execution) feature(s step, c *change) (feature string, isRequired bool) {
	op := c.request.Operation()
	feature, isRequired = s.action, !slices.Contains(optionalActions, s.action) && e.writer.Advertises(op)
	if strings.HasSuffix(op.ID, "View") && feature != "create-view" {
		feature += " of a view"
	}
	if s.object.namespace == childNamespace || s.object.namespace == decoyChild {
		feature, isRequired = feature+" in a nested namespace", false
	}
	return feature, isRequired
}

// sendChange sends a change's request, retrying after rejections that aren't caused by the step
// itself.
func (e *execution) sendChange(s step, c *change) rest.Response {
	if s.isPaused && !e.skipsPauses {
		e.session.Err = cmp.Or(e.session.Err, wait.For(e.session.Ctx, clockPause))
	}
	got := e.send(e.writer, c.request)
	if c.conflict == "" && got.Field("error", "type") == "CommitFailedException" {
		got = e.send(e.writer, c.request) // the spec lets a server ask for a retry
	}
	if c.conflict == "" && got.Refused() && e.format != 0 && c.request.Operation().ID == "createTable" && !e.works[e.formatName()] {
		return e.createWithoutFormat(s, got)
	}
	if got.OK() && c.request.Operation().ID == "createTable" {
		e.works[e.formatName()] = true
	}
	return got
}

// createWithoutFormat retries a rejected create with the server's default format version. If that
// succeeds, the rest of the sequence uses the default too.
func (e *execution) createWithoutFormat(s step, rejection rest.Response) rest.Response {
	feature, format := e.formatName(), e.format
	e.format = 0
	got := e.send(e.writer, e.createRequest(rest.Tables, s))
	if got.OK() {
		e.rejections[feature] = rejection
	} else {
		e.format = format
	}
	return got
}

func (e *execution) formatName() string { return fmt.Sprint("tables in format ", e.format) }

func (e *execution) runStep(s step) {
	c := e.prepare(s)
	if c == nil {
		return
	}
	for _, r := range c.names {
		e.watch(r)
	}
	got := e.sendChange(s, c)
	subject := cmp.Or(c.subject, e.label(s.object))
	if c.request.Operation().ID == "createTable" && e.format != 0 && e.format != formats[0] {
		subject += fmt.Sprintf(" (v%d)", e.format)
	}
	s.text = fmt.Sprintf("%s: %s (%d)", subject, actionLabels[s.action], got.Status)
	e.sent, e.hasSent[s.action] = append(e.sent, s), true
	feature, isRequired := e.feature(s, c)
	switch {
	case got.OK() && c.conflict != "":
		e.checkEntries(true) // an overwritten object is the worse problem
		e.inspected = got
		e.reportf(runner.Should, runner.WrongData, s.action, "the last step succeeded, although %s", c.conflict)
	case got.OK():
		e.works[feature] = true
		c.apply(got)
	case c.conflict == "":
		e.rejections[feature] = got
		e.checkRejection(s, c, got, isRequired || e.works[feature])
	}
	e.checkCatalog(s, c)
	if got.OK() && bytes.Contains(got.Body, []byte(`"metadata"`)) {
		e.checkResponse(s, got)
	}
}

// checkResponse checks the metadata in a step's response, unless the subsequent load returned the
// same body.
func (e *execution) checkResponse(s step, got rest.Response) {
	e.inspected = got
	label, t := "the response for "+e.label(s.object), e.entries[s.object]
	if t != nil && bytes.Equal(t.history.body, got.Body) {
		return
	}
	if t != nil && s.action != "stage" && got.Field("metadata-location") != "" {
		e.compare(t, parseLoaded(got), label, runner.WrongData)
	}
	e.noteViolations(label, invariant.Check(invariant.Parse(got.Body)), false)
}

// checkRejection decides whether the rejection of a valid request is a problem. mustSucceed is true
// if the spec requires the step's feature or the server has accepted it before.
func (e *execution) checkRejection(s step, c *change, got rest.Response, mustSucceed bool) {
	if e.isDecoy(s.object) || e.similar != nil && c.request.Method == http.MethodPost && len(c.names) > 0 {
		// A server may reject an unusual name. If it treats two names as one, the rejected name
		// will still load, so stop watching it.
		mustSucceed = false
		e.watched = slices.DeleteFunc(e.watched, func(r resource) bool { return slices.Contains(c.names, r) && !e.exists(r) })
	}
	isAllowed := got.MissesManifest() || slices.Contains([]int{http.StatusForbidden, http.StatusNotAcceptable, http.StatusNotImplemented}, got.Status)
	switch {
	case isAllowed:
	case mustSucceed && !c.optional, got.Status == http.StatusInternalServerError:
		e.reportf(runner.Should, runner.RefusedRequest, s.action, "the last step was valid and had no conflict, but returned %v", got)
	case !got.Refused():
		e.reportf(runner.Quality, runner.RefusedRequest, s.action, "the last step was valid, but returned %v", got)
		e.ended = true // after a 5xx, the state is unknown
	}
}

// suffix returns the part of a namespace's name that follows e.root.
func (e *execution) suffix(n int) string {
	switch {
	case e.similar == nil:
		return namespaceSuffixes[n]
	case n >= decoyNamespace:
		return e.similar.other + namespaceSuffixes[n]
	}
	return e.similar.own + namespaceSuffixes[n]
}

func (e *execution) namespace(n int) string { return e.root + e.suffix(n) }

func (e *execution) namespaceLabel(n int) string { return "ns" + e.suffix(n) }

func (e *execution) label(n name) string { return e.namespaceLabel(n.namespace) + "." + n.name }

func (e *execution) path(n name, k rest.Kind) string {
	return k.Path(e.namespace(n.namespace)) + "/" + rest.EscapeName(n.name)
}

func (e *execution) identifier(n name) jsonObject {
	return jsonObject{"namespace": rest.SplitNamespace(e.namespace(n.namespace)), "name": n.name}
}

// table returns the named table, or nil.
func (m *model) table(n name) *entry {
	if t := m.entries[n]; t != nil && t.kind == rest.Tables {
		return t
	}
	return nil
}
