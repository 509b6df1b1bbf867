package conformance_test

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/onceberg/onceberg/conformance"
)

const serverText = "a\n::notice::x\r::error::y ##[error]z \x1b[2J \u009b0m \u202e `` \\[link\\](#x) https://example.com @name <b>"

var activeText = regexp.MustCompile("(?m)^\\s*::(notice|error)::|##\\[|[\r\x1b\u009b\u202e]")

// No format turns the text of a server into a command of a terminal or a CI, or into Markdown.
func TestServerTextIsEscaped(t *testing.T) {
	t.Parallel()
	exchanges := []conformance.Exchange{{Path: serverText, RetryAfter: serverText, Body: serverText, RequestBody: serverText}}
	r := exampleReport()
	r.Lifetime, r.Unreachable, r.Leftovers, r.Operations[0].Problem = serverText, serverText, []string{serverText}, serverText
	r.Untested = []string{serverText}
	for i := range r.Results {
		r.Results[i].ErrorStatus, r.Results[i].ErrorType = 500, serverText
		r.Results[i].Commands = []string{serverText}
		r.Results[i].Finding, r.Results[i].Exchanges = serverText+strings.Repeat(" ::notice::x", 20), exchanges
	}
	engine := &conformance.EngineReport{Results: []conformance.EngineResult{{Finding: serverText, Output: serverText, Commits: exchanges}}}
	for i, write := range []func(io.Writer) error{
		r.WriteShortText, r.WriteText, r.WriteMarkdown, r.WriteAnnotations, r.WriteJUnit, r.WriteJSON, r.WriteHTML,
		engine.WriteText, engine.WriteJUnit, engine.WriteJSON, engine.WriteHTML,
	} {
		if text := written(t, write); activeText.Match(text) || !bytes.Contains(text, []byte("link")) {
			t.Errorf("format %d contains %q:\n%q", i, activeText.Find(text), text)
		}
	}
	if markup := regexp.MustCompile("\n\n {6}.*|`[^`\n]+`").ReplaceAll(written(t, r.WriteMarkdown), nil); bytes.ContainsAny(markup, "[@<`") {
		t.Errorf("text outside of code spans: %s", markup)
	}
	var decoded conformance.Report
	if err := json.Unmarshal(written(t, r.WriteJSON), &decoded); err != nil || decoded.Lifetime != serverText {
		t.Errorf("JSON has changed the text to %q, %v", decoded.Lifetime, err)
	}

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]string{"type": serverText}})
	}))
	defer server.Close()
	if _, err := conformance.RunCatalog(t.Context(), conformance.Target{URL: server.URL}, conformance.Options{}); err == nil || activeText.MatchString(err.Error()) {
		t.Errorf("the error is %q", err)
	}
}

func TestBaselineEncodings(t *testing.T) {
	t.Parallel()
	const text = "fail createTable/replay\ninconclusive createTable/exists # why\n"
	want := conformance.Baseline{"createTable/replay": conformance.Fail, "createTable/exists": conformance.Inconclusive}
	for name, content := range map[string]string{
		"BOM and CRLF": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		"CR":           strings.ReplaceAll(text, "\n", "\r"),
		"spaces":       strings.NewReplacer("\n", " \t\n\n ", " ", "\u00a0").Replace(text),
		"UTF-16":       "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00",
	} {
		if got, err := conformance.ReadBaseline(strings.NewReader(content)); err != nil || !maps.Equal(got, want) {
			t.Errorf("ReadBaseline(%s) = %v, %v; want the same entries as for plain UTF-8", name, got, err)
		}
	}
}

// An interactive zsh would evaluate a comment, so printed scripts quote theirs.
func TestPrintedScriptsHaveNoComments(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		`curl 'a # b' "$(x "y")" # 200`: `curl 'a # b' "$(x "y")"; : "200"`,
		`curl 'it'\''s # b' & # 200`:    `curl 'it'\''s # b' & : "200"`,
		`curl a # 200 <- '$(b)' # !c`:   `curl a; : '200 <- '\''$(b)'\'' # !c'`,
		`# If it's slow: conform 'a/*'`: `: "If it's slow: conform 'a/*'"`,
		`grep ' # ' file`:               `grep ' # ' file`,
	} {
		r := exampleReport()
		for i := range r.Results {
			r.Results[i].Commands = []string{command}
		}
		if text := string(written(t, r.WriteShortText)); !strings.Contains(text, "    "+want+"\n") {
			t.Errorf("the report lacks %s:\n%s", want, text)
		}
	}
}
