package keys

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
)

// form is a variant of an operation's request. Servers often handle variants in separate code
// paths, which may overlook the key.
type form struct {
	id      string // a symptom in baselines, so it must not change
	title   string // for findings
	prepare func(*caseRun) *preparedRequest
}

// largeForm has a body of more than 64 KiB, which a gateway may forward without its key.
const (
	largeForm           = "large-body"
	largeFormProperties = 256
)

// textForm sets a property to nonASCIIText. No other request contains such text, so a server that
// rejects it can still run every other check.
const (
	textForm     = "non-ascii"
	textTitle    = "a non-ASCII property value"
	nonASCIIText = "Grüße, 世界 🧊" // characters of two, three and four bytes
)

// isRedundant reports whether the form can be omitted, given the forms that already failed. Once an
// ordinary request fails, a failure with unusual content says nothing about that content. Such
// forms are listed last.
func (f form) isRedundant(failed []string) bool {
	return (f.id == largeForm || f.id == textForm) && len(failed) > 0
}

// forms lists the variants of each operationId, in addition to the request in preparations.
var forms = map[string][]form{
	"createNamespace": {
		{"no-properties", "a namespace without properties", without(prepareCreateNamespace, "properties")},
		{"nested", "a nested namespace", prepareNestedCreation},
		{textForm, textTitle, prepareTextNamespace},
	},
	"dropNamespace": {{"nested", "a nested namespace", prepareNestedDrop}},
	"updateProperties": {
		{"only-updates", "a request with only updates", without(prepareUpdateProperties, "removals")},
		{"only-removals", "a request with only removals", without(prepareUpdateProperties, "updates")},
	},
	"createTable": {
		{"staged", "a staged creation", prepareStaging},
		{largeForm, "a body over 64 KiB", prepareCreationWith(largeProperties())},
		{textForm, textTitle, prepareCreationWith(textProperties)},
	},
	"registerTable": {{"overwrite", "an overwrite", prepareOverwrite}},
	"updateTable": {
		{"append", "an append", prepareAppend},
		{"staged", "a staged creation", prepareStagedCommit},
		{"schema", "a schema change", prepareSchemaChange},
		{"tag", "a new tag", prepareTag},
		{"no-requirements", "a commit without requirements", prepareBlindCommit(rest.Tables)},
		{largeForm, "a body over 64 KiB", prepareCommitOf(rest.Tables, largeProperties())},
		{textForm, textTitle, prepareCommitOf(rest.Tables, textProperties)},
	},
	"commitTransaction": {
		{"append", "an append", inTransaction(prepareAppend)},
		{"staged", "a staged creation", inTransaction(prepareStagedCommit)},
		{"no-requirements", "a commit without requirements", inTransaction(prepareBlindCommit(rest.Tables))},
	},
	"dropTable": {
		{"purge", "a purge", prepareDropWith(rest.Purge)},
		{"no-query", "a drop without purgeRequested", prepareDropWith("")},
	},
	"renameTable": {{"move", "a move to another namespace", prepareMove(rest.Tables)}},
	"renameView":  {{"move", "a move to another namespace", prepareMove(rest.Views)}},
	"replaceView": {
		{"no-requirements", "a commit without requirements", prepareBlindCommit(rest.Views)},
		{textForm, textTitle, prepareCommitOf(rest.Views, textProperties)},
	},
}

// testForms tests retries and concurrent duplicates for each form that works without a key.
func testForms(r *caseRun) error {
	all := forms[r.operation.ID]
	var unsupported, failed []string
	var untested, failedTitles []string
	failures := map[string]runner.Result{} // by FORM/CHECK
	var worst error
	var worstForm string
	for i, f := range all {
		if f.isRedundant(failed) {
			break
		}
		r.WithChild(strconv.Itoa(i), func(child *runner.Session) {
			run := r.suite.newRun(child, "replay", r.operation)
			run.form = f.prepare
			check, err := run.testForm(f)
			switch result := runner.NewResult(runner.Must, err); result.Status {
			case runner.Skipped:
				unsupported = append(unsupported, f.id)
			case runner.Fail:
				failures[f.id+"/"+check] = result
				failedTitles = append(failedTitles, f.title)
				if failed = append(failed, f.id); len(failed) == 1 || runner.IsWorse(runner.Must, err, worst) {
					worstForm = f.title
					worst, r.Calls = err, child.Calls
				}
			case runner.Inconclusive:
				if !isTransient(err) && !slices.Contains(result.Symptoms, runner.UnknownOutcome) {
					untested = append(untested, f.id)
				}
				if worst == nil {
					worst, r.Calls = fmt.Errorf("for %s, %w", f.title, err), child.Calls
				}
			}
		})
	}
	if len(failed) > 0 {
		result := runner.NewResult("", worst)
		outcome := result.Harm.Failf("for %s, %v%s", worstForm, worst, alsoFails(failedTitles, worstForm)).
			At(result.Level).Because(result.Cause).With(failed...)
		for part, failure := range failures {
			outcome = outcome.WithFailure(failure, part)
		}
		return outcome.Except(slices.Concat(unsupported, untested)...)
	}
	if worst != nil {
		return worst
	}
	return describeUnsupported(unsupported, all)
}

// describeUnsupported returns the outcome of the "forms" case when no form has a problem.
func describeUnsupported(unsupported []string, all []form) error {
	switch {
	case len(unsupported) == len(all):
		return runner.Skipf("the operation has no other variant that the server supports")
	case len(unsupported) > 0:
		omitted := slices.DeleteFunc(slices.Clone(all), func(f form) bool { return !slices.Contains(unsupported, f.id) })
		titles := rest.Map(omitted, func(f form) string { return f.title })
		return runner.Passf("not tested with %s, which the server rejects even without a key", strings.Join(titles, " or "))
	}
	return nil
}

// raceCheck is the only timing-dependent check of a form.
const raceCheck = "concurrent"

// SteadyForms returns the forms that failed deterministically, given the symptoms of the "forms"
// case.
func SteadyForms(symptoms []string) (names []string) {
	for _, symptom := range symptoms {
		failure, isFailure := strings.CutPrefix(symptom, runner.Failure)
		part, _, _ := strings.Cut(failure, ",")
		name, check, isForm := strings.Cut(part, "/")
		if isFailure && isForm && check != raceCheck {
			names = append(names, name)
		}
	}
	return names
}

// FailedForms describes the forms that failed, given the symptoms of a result. It returns nil for
// cases other than "forms".
func FailedForms(operationID, caseID string, symptoms []string) (titles []string) {
	for _, f := range forms[operationID] {
		if caseID == "forms" && slices.Contains(symptoms, f.id) {
			titles = append(titles, f.title)
		}
	}
	return titles
}

// testForm returns the name of the first check that finds a problem with a form, and that problem.
// The race runs last, so that it can't mask a deterministic bug.
func (r *caseRun) testForm(f form) (string, error) {
	var p probe
	if p.sendWithoutKey(r); p.err != nil {
		r.Err = nil
		return "", r.Conclude(runner.Skipf("%v", p.err))
	}
	for _, check := range []struct {
		id    string // part of a symptom in baselines
		run   func(*caseRun) error
		cause runner.Cause // unless the failure has its own
	}{
		{"replay", after((*caseRun).prepareAndSend, testReplay), runner.RetryRejected},
		{"undone", after((*caseRun).prepareAndSend, testRetryAfterUndo), runner.StateDependent},
		{raceCheck, after((*caseRun).prepare, testConcurrent), runner.UnguardedAttempt},
	} {
		r.Calls = nil
		err := r.Conclude(r.assignCause(r.explainStall(check.run(r)), check.cause))
		result := runner.NewResult("", err)
		if result.Cause == runner.RetryRejected && r.runControl(r.repeatAfterUndo).Cause == runner.SecondEffect {
			return check.id, because(err, runner.SecondEffect) // the retry conflicted with its first attempt
		}
		if err != nil && result.Status != runner.Skipped {
			return check.id, err
		}
		if f.id == textForm {
			break // garbled text shows in a plain replay
		}
	}
	return "", nil
}

// repeatAfterUndo checks, in a control, whether a retry of r's form is executed once nothing stands
// in its way.
func (r *caseRun) repeatAfterUndo(control *caseRun) error {
	control.form = r.form
	return after((*caseRun).prepareAndSend, undone.test)(control)
}

// without returns a variant of a request that omits an optional field.
func without(prepare func(*caseRun) *preparedRequest, field string) func(*caseRun) *preparedRequest {
	return func(r *caseRun) *preparedRequest {
		p := prepare(r)
		delete(rest.AsObject(p.request.Body), field)
		return p
	}
}

// inTransaction returns a variant of a commit that is sent as a transaction.
func inTransaction(prepare func(*caseRun) *preparedRequest) func(*caseRun) *preparedRequest {
	return func(r *caseRun) *preparedRequest {
		p := prepare(r)
		p.request.Path, p.request.Body = "/transactions/commit", map[string]any{"table-changes": []any{p.request.Body}}
		return p
	}
}

func prepareNestedCreation(r *caseRun) *preparedRequest {
	name := r.TrackNamespace(r.CreateNamespace(nil) + ".child")
	return &preparedRequest{
		mutation: r.onNamespace(rest.CreateNamespaceRequest(name, nil), name),
		undo:     r.newSender(rest.DeleteRequest(rest.NamespacePath(name))),
	}
}

func prepareNestedDrop(r *caseRun) *preparedRequest {
	name := r.TrackNamespace(r.CreateNamespace(nil) + ".child")
	create := r.newSender(rest.CreateNamespaceRequest(name, nil))
	create()
	return &preparedRequest{mutation: r.onNamespace(rest.DeleteRequest(rest.NamespacePath(name)), name), undo: create}
}

func stageRequest(namespace string) rest.Request {
	q := rest.Tables.CreateRequest(namespace, "staged")
	rest.AsObject(q.Body)["stage-create"] = true
	return q
}

// prepareStaging prepares a staged create, which has no visible effect. A second execution returns
// a different UUID.
func prepareStaging(r *caseRun) *preparedRequest {
	return &preparedRequest{request: stageRequest(r.CreateNamespace(nil))}
}

func prepareStagedCommit(r *caseRun) *preparedRequest {
	table := object{kind: rest.Tables, namespace: r.CreateNamespace(nil), name: "staged"}
	metadata := rest.AsObject(r.SendOrSetError(stageRequest(table.namespace)).Value("metadata"))
	body := table.commitBody(rest.CreationUpdates(metadata))
	body["requirements"] = []any{map[string]any{"type": "assert-create"}}
	return &preparedRequest{mutation: r.newCommit(table, body), undo: r.newSender(rest.Tables.DropRequest(table.namespace, table.name))}
}

func prepareOverwrite(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "overwritten")
	change := r.newSender(r.newCommit(table, table.commitBody(setPropertySteps("1"))).request)
	change()
	q := rest.RegisterRequest(rest.Tables, table.namespace, table.name, table.location)
	rest.AsObject(q.Body)["overwrite"] = true
	return &preparedRequest{mutation: r.onObject(q, table), undo: change}
}

func prepareAppend(r *caseRun) *preparedRequest {
	return &preparedRequest{mutation: r.newAppend(r.createObject(rest.Tables, r.CreateNamespace(nil), "appended"), 1)}
}

func prepareSchemaChange(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "evolved")
	updates := append(slices.Clone(addSecondColumn), map[string]any{"action": "set-current-schema", "schema-id": -1})
	return &preparedRequest{mutation: r.newCommit(table, table.commitBody(updates, map[string]any{"type": "assert-current-schema-id", "current-schema-id": 0}))}
}

func prepareTag(r *caseRun) *preparedRequest {
	table := r.createObject(rest.Tables, r.CreateNamespace(nil), "tagged")
	r.SendOrSetError(r.newAppend(table, 1).request)
	commit := func(update map[string]any) mutation { return r.newCommit(table, table.commitBody([]any{update})) }
	return &preparedRequest{
		mutation: commit(map[string]any{"action": "set-snapshot-ref", "ref-name": "v1", "type": "tag", "snapshot-id": snapshotID(1)}),
		undo:     r.newSender(commit(map[string]any{"action": "remove-snapshot-ref", "ref-name": "v1"}).request),
	}
}

func prepareBlindCommit(k rest.Kind) func(*caseRun) *preparedRequest {
	return func(r *caseRun) *preparedRequest {
		o := r.createObject(k, r.CreateNamespace(nil), "blind")
		body := o.commitBody(setPropertySteps("4", "5"))
		body["requirements"] = []any{}
		return &preparedRequest{mutation: r.newCommit(o, body), undo: r.newSender(r.newCommit(o, o.commitBody(setPropertySteps("0"))).request)}
	}
}

func prepareDropWith(query string) func(*caseRun) *preparedRequest {
	return func(r *caseRun) *preparedRequest {
		p := r.prepareDrop(rest.Tables)
		p.request.Query = query
		return p
	}
}

func prepareMove(k rest.Kind) func(*caseRun) *preparedRequest {
	return func(r *caseRun) *preparedRequest {
		from := r.createObject(k, r.CreateNamespace(nil), "moved")
		to := object{kind: k, namespace: r.CreateNamespace(nil), name: from.name}
		return &preparedRequest{mutation: r.newRename(from, to), undo: r.newSender(r.newRename(to, from).request)}
	}
}

// largeProperties returns the properties of largeForm.
func largeProperties() map[string]string {
	properties := rest.Padding(0, largeFormProperties)
	properties["conform.step"] = "large"
	return properties
}

var textProperties = map[string]string{"conform.step": nonASCIIText}

func prepareTextNamespace(r *caseRun) *preparedRequest {
	name := namespaceName(r.NewNamespaceName())
	return &preparedRequest{mutation: r.onNamespace(name.createRequest(textProperties), string(name)), undo: r.newSender(name.dropRequest())}
}

func prepareCreationWith(properties map[string]string) preparation {
	return func(r *caseRun) *preparedRequest {
		table := object{kind: rest.Tables, namespace: r.CreateNamespace(nil), name: "unusual"}
		return &preparedRequest{mutation: r.onObject(table.createRequest(properties), table), undo: r.newSender(table.dropRequest())}
	}
}

func prepareCommitOf(k rest.Kind, properties map[string]string) preparation {
	return func(r *caseRun) *preparedRequest {
		o := r.createObject(k, r.CreateNamespace(nil), "unusual")
		return &preparedRequest{mutation: r.onObject(o.setRequest(properties), o), undo: r.newSender(o.setRequest(initialProperties))}
	}
}
