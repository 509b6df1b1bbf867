package faulty

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

var markedCommand = regexp.MustCompile(`.* (?:# |: ["'])\d+ <- WRONG, expected: .+`)

// expectMark returns the command whose response is marked as wrong. A failure must have exactly
// one.
func expectMark(t *testing.T, r conformance.Result) string {
	t.Helper()
	marked := markedCommand.FindAllString(strings.Join(r.Commands, "\n"), -1)
	if r.Status == conformance.Fail && len(marked) != 1 {
		t.Errorf("%s/%s has %d marked commands: %s", r.Operation, r.Case, len(marked), r.Finding)
	}
	return strings.Join(marked, "\n")
}

// The mark is on the wrong response, also if correct ones follow it.
func TestWrongResponseIsMarked(t *testing.T) {
	t.Parallel()
	catalog := newFullCatalog(t)
	for name, test := range map[string]struct {
		fault behaviour
		want  string
	}{
		"createTable/exists":           {insteadOf(409, respond(400)), `POST .* # 400 .*expected: 409$`},
		"createView/exists":            {rewriteResponse("AlreadyExists", "Other"), `POST .* # 409 .*expected: AlreadyExistsException$`},
		"updateProperties/remove":      {on("updateProperties", rewriteResponse("conform.old", "x")), `POST .* # 200 .*expected: \["conform.old"\]$`},
		"updateTable/set-properties":   {on("updateTable", rewriteResponse("conform.new", "x")), `POST .* # 200 .* at /properties/conform.new$`},
		"commitTransaction/two-tables": {on("loadTable", rewriteResponse("conform.new", "x")), `GET .* # 200 .* at /properties/conform.new$`},
	} {
		r := runCatalog(t, startCatalog(t, catalog, test.fault), conformance.Options{Only: []string{name}, Keep: true}).Results[0]
		if got := expectMark(t, r); !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("%s marks %q; want %s", name, got, test.want)
		}
	}
}

// The mark does not ask for the status that the response has.
func TestWrongBodyIsMarked(t *testing.T) {
	t.Parallel()
	for length, want := range map[string]string{"0": "the content of the first response", "9": "a complete response"} {
		emptiesReplays := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
			if g.hasRecord(r) {
				w.Header().Set("Content-Length", length)
				return
			}
			g.ServeHTTP(w, r)
		})
		r := runSuite(t, &Fault{install: emptiesReplays}, "createTable/replay").Results[0]
		if got := expectMark(t, r); !strings.HasSuffix(got, "# 200 <- WRONG, expected: "+want) {
			t.Errorf("the mark is %q; want %s", got, want)
		}
	}
}

// Each format groups the findings with one status and one error type, before it shows any of them.
func TestSameErrorsAreGrouped(t *testing.T) {
	t.Parallel()
	failsRetries := addMiddleware(func(g *guard, w http.ResponseWriter, r *http.Request) {
		if !g.hasRecord(r) {
			g.ServeHTTP(w, r)
			return
		}
		errorType := "Broken"
		if r.Method == http.MethodDelete {
			errorType = "Other"
		}
		w.WriteHeader(http.StatusInternalServerError)
		io.WriteString(w, `{"error":{"code":500,"type":"`+errorType+`","message":"`+r.URL.Path+`"}}`)
	})
	report := runSuite(t, &Fault{install: failsRetries}, "createTable/replay", "updateTable/replay", "updateTable/renamed", "updateTable/undone", "dropTable/replay")
	report.Only = nil // the report of a selection shows all requests
	const group = `500 Broken in 3 cases: updateTable/replay, createTable/replay, updateTable/undone`
	const mark = `(# |; : \S+)500 \S+ WRONG, expected: 200, like the first response`
	for name, format := range map[string]struct {
		write func(io.Writer) error
		want  string
	}{
		"text":        {report.WriteText, group + ".*" + mark},
		"Markdown":    {report.WriteMarkdown, group + ".*" + mark},
		"HTML":        {report.WriteHTML, group + ".*" + mark},
		"JUnit":       {report.WriteJUnit, group + ".*" + mark},
		"annotations": {report.WriteAnnotations, "^::error title=conform::" + group},
		"JSON":        {report.WriteJSON, `"same_errors": \[\s*{\s*"status": 500,\s*"type": "Broken".*` + mark},
	} {
		var out strings.Builder
		err := format.write(&out)
		text := out.String()
		if err != nil || !regexp.MustCompile("(?s)"+format.want).MatchString(text) || strings.Contains(text, "Other in ") {
			t.Errorf("%s: %v\n%.1500s", name, err, text)
		}
		if name == "text" && len(regexp.MustCompile(mark).FindAllString(text, -1)) != 1 {
			t.Errorf("want one example of the error:\n%s", text)
		}
	}
}
