package keys

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/conformance/internal/rest"
	"github.com/onceberg/onceberg/conformance/internal/runner"
	"github.com/onceberg/onceberg/internal/wire/secretname"
)

// This file checks the parts of a replay that a client needs in order to keep working with the
// table, even if the rest may differ from the first response.

func testReplayedETag(r *caseRun, f *firstAttempt) error {
	want := f.response.Header.Get("ETag")
	if want == "" {
		return runner.Skipf("the response has no ETag")
	}
	replay := r.Send(f.request, rest.WithKey(f.key))
	if got := replay.Header.Get("ETag"); got != want {
		return runner.Failf("the first response had the ETag %s, but the replay had %s", want, cmp.Or(got, "none")).
			About(replay).Wantf("the ETag of the first response")
	}
	return nil
}

// testETagAfterCommit checks that a replay's ETag describes its body. The body may show either the
// original or the newer state.
func testETagAfterCommit(r *caseRun) error {
	f, err := r.prepareAndSend()
	if err != nil {
		return runner.Repeatsf("the first attempt failed; see the replay case")
	}
	load := rest.Get(f.subject.path())
	original := r.SendOrSetError(load)
	commit := r.SendOrSetError(f.subject.setRequest(otherClientProperties("later")))
	current := r.SendOrSetError(load)
	newTags := slices.DeleteFunc([]string{etagOf(commit), etagOf(current)}, func(tag string) bool {
		return tag == "" || tag == etagOf(original) || tag == etagOf(f.response)
	})
	if len(newTags) == 0 {
		return runner.Skipf("the table has no ETag that changes with a commit")
	}
	replay, err := r.sendReplay(f, "later-commit")
	if err != nil {
		return err
	}
	file := replay.Field("metadata-location")
	isOldBody := file == f.response.Field("metadata-location") && file != current.Field("metadata-location")
	if isOldBody && slices.Contains(newTags, etagOf(replay)) {
		return runner.WrongData.Failf("after a later commit, the replay had the original metadata but the new ETag %s", replay.Header.Get("ETag")).
			Because(runner.MismatchedETag).About(replay).Wantf("the ETag of the metadata in the body")
	}
	return nil
}

// etagOf returns a response's ETag in the form that If-None-Match compares.
func etagOf(got rest.Response) string { return strings.TrimPrefix(got.Header.Get("ETag"), "W/") }

// testReplayedCredentials checks that a client can still write to the table that it created, if the
// server vends credentials. They may differ from the original ones.
func testReplayedCredentials(r *caseRun) error {
	p, err := r.prepare()
	if err != nil {
		return err
	}
	p.request.Header = http.Header{"X-Iceberg-Access-Delegation": {"vended-credentials"}}
	f := r.sendWithNewKey(p)
	if !hasStorageCredentials(f.response) {
		return runner.Skipf("the server does not vend storage credentials (%d)", f.response.Status)
	}
	replay, err := r.sendReplay(f, "replay")
	if err != nil || hasStorageCredentials(replay) {
		return err
	}
	if rest.Difference(f.response, replay) != "" && !r.isReload(f.mutation, f.response, replay) {
		return runner.Repeatsf("the rest of the replay differs too; see the replay case")
	}
	return runner.WrongDetail.Failf("the first response had storage credentials, but the replay had none").
		Because(runner.MissingCredentials).About(replay).Wantf("storage credentials in config or storage-credentials")
}

// hasStorageCredentials reports whether a response has a secret for an object store. The table's
// config can also hold a token for the catalog itself, which has no prefix such as "s3.".
func hasStorageCredentials(got rest.Response) bool {
	configs := []any{got.Value("config")}
	for _, credential := range rest.AsList(got.Value("storage-credentials")) {
		configs = append(configs, rest.AsObject(credential)["config"])
	}
	for _, config := range configs {
		for name, value := range rest.AsObject(config) {
			isSecret := secretname.Matches(name) && !strings.Contains(name, "expires") && !strings.HasSuffix(name, "key-id")
			if isSecret && strings.Contains(name, ".") && value != "" {
				return true
			}
		}
	}
	return false
}

// losesRestrictions reports whether a replay lacks a row filter or a column mask that the first
// response had, and that a load doesn't show to have been lifted.
func (r *caseRun) losesRestrictions(f *firstAttempt, replay rest.Response) bool {
	const field = "read-restrictions"
	for name, first := range rest.AsObject(f.response.Value(field)) {
		kept := countRestrictions(replay.Value(field, name))
		if kept >= countRestrictions(first) {
			continue
		}
		if f.subject == nil { // a staged table can't be loaded
			return true
		}
		loaded := r.Get(f.subject.path())
		if loaded == nil || kept < countRestrictions(rest.AsObject(loaded[field])[name]) {
			return true
		}
	}
	return false
}

// countRestrictions returns the length of a list of column masks, or 1 for a filter that hides rows.
func countRestrictions(value any) int {
	if masks, isList := value.([]any); isList {
		return len(masks)
	}
	if value == nil || value == true || rest.AsObject(value)["type"] == "true" {
		return 0
	}
	return 1
}

// sendReplay retries an attempt. Unless the server replays it, the error skips the case in favor of
// the one that tests such retries.
func (r *caseRun) sendReplay(f *firstAttempt, caseID string) (rest.Response, error) {
	before := f.readState()
	got := r.Send(f.request, rest.WithKey(f.key))
	if !got.OK() || !f.readState().equal(before) {
		return got, runner.Repeatsf("the retry was not replayed; see the %s case", caseID)
	}
	return got, nil
}
