package admission_test

import (
	"bytes"
	"fmt"
	"io"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/onceberg/onceberg/runtime/internal/admission"
)

func TestIsLargeLeavesTheBodyIntact(t *testing.T) {
	const limit = admission.MaxSmallRequest - len("/")
	for _, size := range []int{0, limit, limit + 1, 2 * limit} {
		for _, declared := range []int{size, -1} {
			c := newCaller(admission.NewCallers(), "")
			c.Request = httptest.NewRequest("POST", "/", bytes.NewReader(make([]byte, size)))
			c.Request.ContentLength = int64(declared)
			equal(t, fmt.Sprintf("IsLarge for %d bytes, declared as %d", size, declared), c.IsLarge(), size > limit)
			body, _ := io.ReadAll(c.Request.Body)
			equal(t, "size afterwards", len(body), size)
		}
	}
}

func TestCompressedBodyCountsAsLarge(t *testing.T) {
	c := newCaller(admission.NewCallers(), "")
	c.Request.ContentLength = 1
	c.Request.Header.Set("Content-Encoding", "gzip")
	equal(t, "IsLarge", c.IsLarge(), true)
}

func TestWithheldBodyFailsAndRecordsRead(t *testing.T) {
	body := admission.WithheldBody()
	equal(t, "WasRead at first", body.WasRead(), false)
	_, err := io.ReadAll(body)
	equal(t, "has failed", err != nil, true)
	equal(t, "WasRead", body.WasRead(), true)
}

// A probe would consume the token of every retry, so the request could never succeed.
func TestLargerBodyNeedsNoProbeWithSingleUseTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(admission.NewCallers(), "alice")
		c.Request.ContentLength = admission.MaxAnonymousBody
		c.NoteUsedToken()
		equal(t, "IsLarge", c.IsLarge(), false)
	})
}
