package codec

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/runtime"
	"github.com/onceberg/onceberg/runtime/jsoncodec"
)

// WriteOnlyFilter returns a function for runtime.Operation.FilterResponse. shapes maps each status
// in the spec, such as 200, 2XX or DEFAULT, to a shape name. The filter works on encoded JSON, so
// it also covers properties inside unions and raw JSON.
func (c *Checker) WriteOnlyFilter(shapes map[string]string) func(status int, body []byte) []byte {
	return func(status int, body []byte) []byte {
		names := slices.Collect(maps.Values(shapes)) // for a status that the spec lacks
		for _, key := range []string{"DEFAULT", strconv.Itoa(status/100) + "XX", strconv.Itoa(status)} {
			if name, ok := shapes[key]; ok && (key != "DEFAULT" || status >= 400) {
				names = []string{name}
			}
		}
		var linked []*linkedShape
		for _, name := range names {
			linked = append(linked, c.shape(name))
		}
		d := newDecoder(body)
		d.isResponse = true
		d.strictness = onlyEnums
		out := d.appendReadable(make([]byte, 0, len(body)), linked)
		return append(out, body[d.Offset():]...)
	}
}

// filtered returns an encoder that applies op.FilterResponse.
func filtered(toJSON jsonEncoder, op *runtime.Operation, status int) jsonEncoder {
	return func(buffer *jsoncodec.Buffer, result any) ([][]byte, error) {
		parts, err := toJSON(buffer, result)
		if err != nil {
			return nil, err
		}
		return [][]byte{op.FilterResponse(status, bytes.Join(parts, nil))}, nil
	}
}

// appendReadable copies the next value, omitting properties that are writeOnly in any of the
// shapes.
func (d *decoder) appendReadable(out []byte, shapes []*linkedShape) []byte {
	var all []*linkedShape
	if c := d.Peek(); c == '{' || c == '[' {
		for _, s := range shapes {
			all = d.appendWithVariants(all, s)
		}
	}
	switch start := d.Offset(); {
	case all == nil:
		d.Skip()
		return append(out, d.Since(start)...)
	case d.Peek() == '{':
		return d.appendReadableProperties(out, all)
	}
	for i, s := range all {
		all[i] = s.items
	}
	out = append(out, '[')
	for more := d.Open(']'); more; more = d.More(']') {
		out = append(d.appendReadable(out, all), ',')
	}
	return append(bytes.TrimSuffix(out, []byte(",")), ']')
}

func (d *decoder) appendReadableProperties(out []byte, shapes []*linkedShape) []byte {
	out = append(out, '{')
	inner := make([]*linkedShape, len(shapes))
	for more := d.Open('}'); more; more = d.More('}') {
		start := d.Offset()
		name := d.Name()
		writeOnly := false
		for i, s := range shapes {
			inner[i] = s.values
			if j := s.propertyIndex(name); j >= 0 {
				inner[i] = s.properties[j].shape
				writeOnly = writeOnly || s.properties[j].writeOnly
			}
		}
		if writeOnly {
			d.Skip()
		} else {
			out = append(d.appendReadable(append(out, d.Since(start)...), inner), ',')
		}
	}
	return append(bytes.TrimSuffix(out, []byte(",")), '}')
}

// appendWithVariants appends a shape and those of its variants that match the next value. If none
// matches, it appends them all, because any could be intended. It doesn't advance the decoder.
func (d *decoder) appendWithVariants(shapes []*linkedShape, s *linkedShape) []*linkedShape {
	s = s.notNull()
	if s == anyShape || slices.Contains(shapes, s) {
		return shapes
	}
	shapes = append(shapes, s)
	var variants []*linkedShape
	if s.tag != "" && d.rereadBudget > 0 {
		variants, _ = d.selectVariants(s)
	}
	if variants == nil {
		variants = slices.Concat(append(slices.Collect(maps.Values(s.tagged)), s.anyOf)...)
	}
	if len(variants) > 1 && d.rereadBudget > 0 {
		fitting := slices.DeleteFunc(slices.Clone(variants), func(variant *linkedShape) bool {
			defer d.returnTo(d.Reader)
			return d.readValue(variant, nil, reflect.Value{}, false) != nil
		})
		if len(fitting) > 0 && d.rereadBudget > 0 {
			variants = fitting
		}
	}
	for _, variant := range variants {
		shapes = d.appendWithVariants(shapes, variant)
	}
	return shapes
}
