package textfile

import (
	"fmt"
	"io"
	"math"
	"os"
	"strings"
)

// MaxSize is the size limit for one input, in bytes.
const MaxSize = 64 << 20

// ErrTooLarge is the error for an input of more than MaxSize bytes.
var ErrTooLarge = fmt.Errorf("the input exceeds the limit of %d MiB", MaxSize>>20)

// ReadBytes is like [os.ReadFile], but rejects a file of more than MaxSize bytes.
func ReadBytes(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadAll(path, file)
}

// ReadAll is like [io.ReadAll], but rejects an input of more than MaxSize bytes under the given
// name. It stops reading at the limit, because a pipe may never end.
func ReadAll(name string, r io.Reader) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(content) > MaxSize {
		return nil, fmt.Errorf("%s: %w", name, ErrTooLarge)
	}
	return content, nil
}

// CheckEntries rejects YAML or JSON with more than limit entries. A parser needs hundreds of bytes
// per entry, so dense data can exhaust memory well below MaxSize. The count is an estimate that
// needs no parser: lines and commas separate entries, except in comments, quoted strings and block
// scalars.
func CheckEntries(text string, limit int) error {
	if strings.Count(text, "\n")+strings.Count(text, ",") < limit {
		return nil
	}
	entries := 0
	scalarIndent := math.MaxInt // lines indented further belong to a block scalar
	for line := range strings.Lines(text) {
		content := strings.TrimSpace(line)
		indent := len(line) - len(strings.TrimLeft(line, " "))
		if content == "" || strings.HasPrefix(content, "#") || indent > scalarIndent {
			continue
		}
		scalarIndent = math.MaxInt
		if startsBlockScalar(content) {
			scalarIndent = len(line) - len(strings.TrimLeft(line, " -"))
		}
		entries += 1 + countUnquotedCommas(strings.TrimSuffix(content, ","))
		if entries > limit {
			return fmt.Errorf("the input exceeds the limit of %d lines and comma-separated values; is it a data file?", limit)
		}
	}
	return nil
}

func startsBlockScalar(line string) bool {
	line = strings.TrimRight(line, "+-123456789")
	return strings.HasSuffix(line, ": |") || strings.HasSuffix(line, ": >")
}

func countUnquotedCommas(line string) (commas int) {
	var quote byte
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == '"' && c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == ',':
			commas++
		case c == '"' || c == '\'':
			// Inside a word, such as "it's", a quote is an ordinary character.
			if i == 0 || strings.IndexByte(" \t:,[{'", line[i-1]) >= 0 {
				quote = c
			}
		}
	}
	return commas
}
