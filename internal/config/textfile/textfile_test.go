package textfile_test

import (
	"testing"

	"github.com/onceberg/onceberg/internal/config/textfile"
)

func TestDecode(t *testing.T) {
	t.Parallel()
	for name, content := range map[string]string{
		"UTF-8":            "a\né\n",
		"Notepad":          "\ufeffa\r\né\r\n",
		"carriage returns": "a\ré\r",
		"UTF-16 LE":        "\xff\xfea\x00\r\x00\n\x00\xe9\x00\n\x00",
		"UTF-16 BE":        "\xfe\xff\x00a\x00\n\x00\xe9\x00\n",
	} {
		if got, err := textfile.Decode([]byte(content)); got != "a\né\n" || err != nil {
			t.Errorf("%s: Decode() = %q, %v; want %q", name, got, err, "a\né\n")
		}
	}
}
