package readahead_test

import (
	"strings"
	"testing"

	iceio "github.com/apache/iceberg-go/io"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog/manifests/readahead"
)

type panicking struct{ iceio.IO }

func (panicking) Open(string) (iceio.File, error) { panic("broken authorizer") }

func TestDownloadPanicBecomesError(t *testing.T) {
	files := readahead.New(panicking{}, []string{"a", "b"})
	defer files.Close()
	_, err := files.Open("a")
	if err == nil || !strings.Contains(err.Error(), "broken authorizer") {
		t.Errorf("got error %v, want one containing the panic value", err)
	}
}
