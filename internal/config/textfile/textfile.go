// Package textfile reads size-limited text files in the encodings that editors and shells produce.
package textfile

import (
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

// Decode strips a byte order mark and normalizes line endings to "\n". It converts UTF-16 with a
// byte order mark, as written by PowerShell, to UTF-8. Other invalid UTF-8 is left alone, because
// it may be in a comment.
func Decode(content []byte) (string, error) {
	content, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return "", fmt.Errorf("decode text: %w", err)
	}
	return lineEnds.Replace(string(content)), nil
}
