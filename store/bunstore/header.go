package bunstore

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"
)

// encodeHeader encodes header as a JSON object of string arrays. Header values are bytes (RFC 9110,
// section 5.5) whereas JSON is text, so each byte maps to the code point with the same value, as in
// ISO-8859-1.
func encodeHeader(header http.Header) (string, error) {
	encode := func(value string) string {
		var text strings.Builder
		for i := range len(value) {
			text.WriteRune(rune(value[i]))
		}
		return text.String()
	}
	text := make(map[string][]string, len(header))
	for name, values := range header {
		list := make([]string, len(values))
		for i, value := range values {
			list[i] = encode(value)
		}
		text[encode(name)] = list
	}
	b, err := json.Marshal(text)
	if err != nil {
		return "", fmt.Errorf("encode the response headers: %w", err)
	}
	// Escape everything but ASCII, so that the connection's character set doesn't matter.
	var ascii strings.Builder
	for _, r := range string(b) {
		if r < utf8.RuneSelf {
			ascii.WriteRune(r)
		} else {
			fmt.Fprintf(&ascii, `\u%04x`, r)
		}
	}
	return ascii.String(), nil
}

// decodeHeader is the inverse of encodeHeader.
func decodeHeader(text string) (http.Header, error) {
	var lists map[string][]string
	if err := json.Unmarshal([]byte(text), &lists); err != nil || lists == nil {
		return nil, errors.New("not a JSON object of string arrays")
	}
	header := make(http.Header, len(lists))
	valid := true
	decode := func(text string) string {
		b := make([]byte, 0, len(text))
		for _, r := range text {
			valid = valid && r <= 0xff
			b = append(b, byte(r))
		}
		return string(b)
	}
	for name, values := range lists {
		for i, value := range values {
			values[i] = decode(value)
		}
		header[decode(name)] = values
	}
	if !valid {
		return nil, errors.New("contains a character outside the byte range")
	}
	return header, nil
}
