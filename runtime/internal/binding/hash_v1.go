package binding

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/httpmsg"
	"github.com/onceberg/onceberg/store"
)

// hashV1 returns version 1 of the request hash, to match retries against records of that version.
// Its result must never change.
func (r *Request) hashV1() store.Hash {
	out := appendWithLengths(nil, r.OperationID)
	for _, v := range r.PathValues {
		raw := v.Raw
		for segment := range strings.SplitSeq(r.HTTP.URL.EscapedPath(), "/") {
			if strings.ReplaceAll(segment, "+", "%2B") == v.Raw {
				raw = segment // version 1 reads "+" as a space for all clients
			}
		}
		value, _ := url.QueryUnescape(raw) // already validated by the guard
		out = appendWithLengths(append(out, 'p'), v.Name, value)
	}
	if query, err := url.ParseQuery(r.HTTP.URL.RawQuery); err != nil {
		out = appendWithLengths(append(out, 'Q'), r.HTTP.URL.RawQuery)
	} else {
		for _, name := range slices.Sorted(maps.Keys(query)) {
			for _, value := range query[name] {
				out = appendWithLengths(append(out, 'q'), name, value)
			}
		}
	}
	if len(r.Body) == 0 {
		return sha256.Sum256(append(out, 'E'))
	}
	if httpmsg.IsJSON(r.HTTP.Header) && jsonread.Validate(r.Body) == nil {
		c := canonicalV1{tokens: json.NewDecoder(bytes.NewReader(r.Body))}
		c.tokens.UseNumber()
		if value := c.value(1); !c.tooDeep {
			return sha256.Sum256(append(append(out, 'J'), value...))
		}
	}
	digest := sha256.Sum256(r.Body)
	return sha256.Sum256(append(append(out, 'R'), digest[:]...))
}

func appendWithLengths(out []byte, texts ...string) []byte {
	for _, text := range texts {
		out = append(binary.AppendUvarint(out, uint64(len(text))), text...)
	}
	return out
}

// canonicalV1 converts valid JSON to the canonical form of hashV1.
type canonicalV1 struct {
	tokens  *json.Decoder
	tooDeep bool
}

// value reads the next value and returns its canonical form.
func (c *canonicalV1) value(depth int) []byte {
	token, _ := c.tokens.Token() // the text is valid
	switch token := token.(type) {
	case json.Delim:
		return c.container(token, depth)
	case json.Number:
		return canonicalNumberV1(string(token))
	case bool:
		return []byte(strconv.FormatBool(token)[:1])
	case string:
		if strings.Contains(token, `"`) {
			return appendWithLengths([]byte("L"), token)
		}
		return []byte(`"` + token + `"`)
	}
	return []byte("n")
}

// container reads the rest of an object or array and returns its canonical form.
func (c *canonicalV1) container(opening json.Delim, depth int) []byte {
	const maxDepth, maxLength = 512, 512
	c.tooDeep = c.tooDeep || depth > maxDepth
	type property struct{ name, value []byte }
	var properties []property
	out := []byte(opening.String())
	for c.tokens.More() {
		if opening == '{' {
			properties = append(properties, property{c.value(depth), c.value(depth + 1)})
		} else {
			out = append(out, c.value(depth+1)...)
		}
	}
	slices.SortStableFunc(properties, func(a, b property) int { return bytes.Compare(a.name, b.name) })
	for _, m := range properties {
		out = append(append(out, m.name...), m.value...)
	}
	closing, _ := c.tokens.Token()
	if out = append(out, closing.(json.Delim).String()...); len(out) <= maxLength {
		return out
	}
	digest := sha256.Sum256(out)
	return append([]byte("#"), digest[:]...)
}

// canonicalNumberV1 encodes a number as its sign, significant digits and power of ten.
func canonicalNumberV1(number string) []byte {
	const maxExponentDigits = 15
	mantissa, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	significant := strings.TrimRight(digits, "0")
	if significant == "" {
		return []byte("0")
	}
	if len(strings.TrimLeft(exponent, "+-0")) > maxExponentDigits {
		return appendWithLengths([]byte("N"), number)
	}
	sign := "+"
	if number[0] == '-' {
		sign = "-"
	}
	power, _ := strconv.ParseInt(exponent, 10, 64) // 0 without an exponent
	return binary.AppendVarint([]byte(sign+significant+"e"), power+int64(len(digits)-len(significant)-len(fraction)))
}
