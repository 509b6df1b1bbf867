package rest

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// A finding usually concerns one of the last few long responses, so those get a larger size
	// limit than earlier ones.
	recentResponses = 8
	maxRecentBody   = 4000
	maxEarlierBody  = 600
)

var findingWord = regexp.MustCompile(`[\w-]+(\.[\w-]+)*`)

// Exchanges converts calls to their report form, trimming long responses to the parts that the
// finding mentions.
func Exchanges(calls []Call, finding string) []Exchange {
	exchanges := make([]Exchange, len(calls))
	words, long := findingWord.FindAllString(finding, -1), 0
	for i, c := range slices.Backward(calls) {
		if exchanges[i] = c.Exchange(); !strings.HasSuffix(exchanges[i].Body, "…") {
			continue
		}
		size := maxRecentBody
		if long++; long > recentResponses {
			size = maxEarlierBody
		}
		body := c.Response.Body
		if value := deleteSecrets(DecodeJSON(body)); value != nil {
			if body = EncodeJSON(value); len(body) > size {
				if named := pruneToNamed(value, words, size/2); named != nil {
					body = EncodeJSON(named)
				}
			}
		}
		exchanges[i].Body = oneLine(c.Options.Via.MaskCredentials(string(body)), size)
	}
	return exchanges
}

// pruneToNamed reduces a JSON value to the fields and elements named in words, or returns nil if
// there are none. A named field is kept whole if it fits in size bytes. An ellipsis marks
// omissions.
func pruneToNamed(value any, words []string, size int) any {
	part := func(name string, child any) any {
		isNamed := slices.Contains(words, name)
		if isNamed && len(EncodeJSON(child)) <= size {
			return json.RawMessage(EncodeJSON(child))
		}
		if named := pruneToNamed(child, words, size); named != nil || !isNamed {
			return named
		}
		return child
	}
	kept := map[string]any{}
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			if named := part(name, child); named != nil {
				kept[name] = named
			}
		}
	case []any: // becomes an object, so that the elements keep their indexes
		for i, child := range value {
			if index := strconv.Itoa(i); slices.Contains(words, index) {
				kept["["+index+"]"] = part(index, child)
			}
		}
	}
	if len(kept) == 0 {
		return nil
	}
	kept["…"] = "…"
	return kept
}
