// Package textfile reads size-limited text files in the encodings that editors and shells produce.
package textfile

import (
	"bytes"
	"fmt"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Read returns a file's content as converted by [Decode]. It enforces [MaxSize].
func Read(path string) (string, error) {
	content, err := ReadBytes(path)
	if err != nil {
		return "", err
	}
	text, err := Decode(content)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Decode strips byte order marks and normalizes line endings to "\n". It converts UTF-16 with a
// byte order mark, as written by PowerShell, to UTF-8. Other invalid UTF-8 is left alone, because
// it may be in a comment.
func Decode(content []byte) (string, error) {
	content, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return "", fmt.Errorf("decode text: %w", err)
	}
	if before, _, found := bytes.Cut(content, []byte{0}); found {
		return "", fmt.Errorf("line %d contains a NUL byte; save the file as UTF-8", 1+bytes.Count(before, []byte("\n")))
	}
	// Concatenated files can have more byte order marks at the start of a line.
	return strings.ReplaceAll(lineEnds.Replace(string(content)), "\n\ufeff", "\n"), nil
}
