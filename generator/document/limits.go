package document

import "github.com/onceberg/onceberg/internal/config/textfile"

// maxEntries limits the entries of one file. A spec averages more than 25 bytes per entry, so it
// reaches the size limit first.
const maxEntries = 3_000_000

// decodeText returns the text of a file, unless parsing it would need too much memory.
func decodeText(file string, data []byte) (string, *Error) {
	if len(data) > textfile.MaxSize {
		return "", &Error{File: file, Problem: textfile.ErrTooLarge.Error()}
	}
	text, err := textfile.Decode(data)
	if err == nil {
		err = textfile.CheckEntries(text, maxEntries)
	}
	if err != nil {
		return "", &Error{File: file, Problem: err.Error()}
	}
	return text, nil
}
