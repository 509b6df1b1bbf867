package work_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/internal/metadata/work"
	"github.com/onceberg/onceberg/runtime"
)

// statusOf runs a request, and returns the status of the handler's error, or 200.
func statusOf(limit *work.Limit, body string, handle func(*http.Request) error) int {
	status := http.StatusOK
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	limit.DecodingHandler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if refusal, ok := errors.AsType[*runtime.Error](handle(r)); ok {
			status = refusal.Status
		}
	})).ServeHTTP(recorder{httptest.NewRecorder()}, r)
	return status
}

// A request gets 503 while others hold the memory, and succeeds after they have ended.
func TestFilesAndValuesReserveMemory(t *testing.T) {
	t.Parallel()
	reserve := func(sizes ...int64) func(*http.Request) error {
		return func(r *http.Request) (err error) {
			for _, size := range sizes {
				err = errors.Join(err, work.Reserve(r.Context(), size))
			}
			return err
		}
	}
	read := func(r *http.Request) error { _, err := io.Copy(io.Discard, r.Body); return err }
	values := "[" + strings.Repeat("["+strings.Repeat("1,", 90_000)+"1],", 7) + "1]"
	for name, c := range map[string]struct {
		others int
		body   string
		handle func(*http.Request) error
	}{
		"a reservation that grows": {2, "", reserve(100<<10, 30*megabyte)},
		"oversized metadata":       {1, "", reserve(100 * megabyte)},
		"decoded values":           {1, values, read},
	} {
		synctest.Test(t, func(t *testing.T) {
			limit := work.NewLimit(work.DefaultLimit)
			ctx, end := context.WithCancel(t.Context())
			for range c.others {
				go statusOf(limit, c.body, func(r *http.Request) error {
					if err := c.handle(r); err != nil {
						t.Errorf("%s within the limit: %v", name, err)
					}
					<-ctx.Done()
					return nil
				})
			}
			synctest.Wait()
			busy := statusOf(limit, c.body, c.handle)
			end()
			if later := statusOf(limit, c.body, c.handle); busy != 503 || later != 200 {
				t.Errorf("%s: got %d, and later %d", name, busy, later)
			}
		})
	}
}

func TestLargestCommit(t *testing.T) {
	t.Parallel()
	commit := func(r *http.Request) (err error) {
		for _, table := range []string{"a", "b", "c", "a", "b", "c"} { // a transaction that runs twice
			err = errors.Join(err, work.ReserveCommit(r.Context(), table, 100*megabyte))
		}
		return err
	}
	var err error
	got := statusOf(work.NewLimit(work.DefaultLimit), "", func(r *http.Request) error { err = commit(r); return err })
	refusal, ok := errors.AsType[*runtime.Error](err)
	if got != 500 || !ok || !refusal.NotApplied || !strings.Contains(refusal.Message, "limits.work") {
		t.Errorf("with the default limit: %d, %#v", got, refusal)
	}
	if got := statusOf(work.NewLimit(2*work.DefaultLimit), "", commit); got != 200 {
		t.Errorf("with a higher limit: %d", got)
	}
}

// The counter ignores the text in strings, wherever the parts of a body end.
func TestEntryCounter(t *testing.T) {
	t.Parallel()
	for text, isValid := range map[string]bool{
		`["a,b,\",c,d", {"[": "\\"}]`: true, `["\\", 2, 3]`: false, `{"a": [1, 2], "b": 2}`: false,
	} {
		counter := work.EntryCounter{MaxElements: 2, MaxMembers: 1}
		var err error
		for i := 0; i < len(text) && err == nil; i++ {
			err = counter.Add([]byte{text[i]})
		}
		if (err == nil) != isValid {
			t.Errorf("Add(%s) error = %v, want success: %t", text, err, isValid)
		}
	}
}
