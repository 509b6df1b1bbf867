package textfile_test

import (
	"strings"
	"testing"

	"github.com/onceberg/onceberg/internal/textfile"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{
		"UTF-8":              "a\né\n",
		"Notepad":            "\ufeffa\r\né\r\n",
		"concatenated files": "\ufeffa\r\n\ufeffé\r\n",
		"carriage returns":   "a\ré\r",
		"UTF-16 LE":          "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16 BE":          "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
	} {
		if got, err := textfile.Decode([]byte(content)); got != "a\né\n" || err != nil {
			t.Errorf("%s: Decode() = %q, %v; want %q", name, got, err, "a\né\n")
		}
	}
	if _, err := textfile.Decode([]byte("a\nb\x00\n\x00")); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("UTF-16 appended to UTF-8: %v", err)
	}
}
