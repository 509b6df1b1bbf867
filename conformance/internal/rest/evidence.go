package rest

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// A finding is usually about one of the last long responses, so these get more bytes than earlier ones.
	recentResponses = 8
	maxRecentBody   = 4000
	maxEarlierBody  = 600
)

var findingWord = regexp.MustCompile(`[\w-]+(\.[\w-]+)*`)

// Exchanges returns calls in the form for reports, with the parts of their responses that a finding is about.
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

// pruneToNamed returns a JSON value with only the members and elements that the words name, or nil if they name none.
// A named member is complete if it has at most size bytes. An ellipsis marks each omission.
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
