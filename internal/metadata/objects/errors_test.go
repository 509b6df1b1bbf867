package objects_test

import (
	"fmt"
	"io"
	"net/url"
	"testing"

	"github.com/onceberg/onceberg/internal/metadata/objects"
)

func TestUnknownRedactsURLSignature(t *testing.T) {
	t.Parallel()
	cause := fmt.Errorf("upload: %w", &url.Error{Op: "Put", URL: "https://lake.test/t/a.json?sv=2024&sig=s3cret", Err: io.EOF})
	if got, want := objects.Unknown(cause).Error(), `upload: Put "https://lake.test/t/a.json": EOF`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
