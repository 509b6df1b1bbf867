package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// maxUnionDepth stops the recursion for a union that is its own variant.
const maxUnionDepth = 30_000

// maxUnionResults caps the size of the union result cache.
const maxUnionResults = 10_000

// unionAt is a union at an offset in the text.
type unionAt struct {
	shape  *linkedShape
	offset int
}

// unionResult is a cached union check: its end position, score and error. err.problem is empty if a
// variant matched.
type unionResult struct {
	end   jsonread.Reader
	score score
	err   shapeError
}

// checkUnionOnce is like checkUnion, but caches expensive results. Every variant of an outer union
// may reach the same inner union, which would double the work at each level.
func (d *decoder) checkUnionOnce(s *linkedShape, found JSONType) *shapeError {
	const costly = 256 // bytes reread
	at := unionAt{s, d.Offset()}
	budget := d.rereadBudget + d.rankBudget
	if result, known := d.unionResults[at]; known {
		d.rereadBudget += max(0, result.end.Offset()-at.offset-costly) // returnTo charges for the whole distance
		d.Reader = result.end
		d.score = result.score
		if result.err.problem == "" {
			return nil
		}
		d.rereadBudget -= 16 * len(result.err.path) // the caller copies the path
		err := result.err
		err.path = slices.Clip(err.path)
		return &err
	}
	err := d.checkUnion(s, found)
	if s.anyOf != nil && d.unionDepth > 0 && budget-d.rereadBudget-d.rankBudget > costly {
		if d.unionResults == nil || len(d.unionResults) == maxUnionResults {
			d.unionResults = map[unionAt]unionResult{}
		}
		d.unionResults[at] = unionResult{d.Reader, d.score, *cmp.Or(err, &shapeError{})}
	}
	return err
}

// checkUnion reads a value that must match one of the variants, and sets d.score to its score.
func (d *decoder) checkUnion(s *linkedShape, found JSONType) *shapeError {
	if d.rereadBudget < 0 || d.unionDepth == maxUnionDepth {
		d.rereadBudget = -1
		return nestedTooDeeply()
	}
	var variants []*linkedShape
	var tagErr *shapeError
	if s.tag != "" && (found == JSONObject || s.anyOf == nil) {
		variants, tagErr = d.selectVariants(s)
	}
	if variants == nil {
		variants = s.anyOf
	}
	if variants == nil {
		return tagErr
	}
	d.unionDepth++
	err := d.matchVariants(s, variants, found)
	d.unionDepth--
	failsAtOwnProperty := err != nil && !err.isTooLarge && len(err.path) == 1
	if failsAtOwnProperty && tagErr != nil && s.variantsRequireTag() {
		return tagErr
	}
	return err
}

// matchVariants is like checkVariants, but also tries 2.0 as an integer, and applies s.eitherOr.
func (d *decoder) matchVariants(s *linkedShape, variants []*linkedShape, found JSONType) *shapeError {
	start := d.Reader
	err := d.checkVariants(variants, found)
	switch {
	case err != nil && JSONInteger.allowsAsInteger(found, start):
		d.returnTo(start)
		return d.checkVariants(variants, JSONInteger)
	case err == nil && len(s.eitherOr) > 0 && found == JSONObject:
		return d.checkEitherOr(s, start)
	}
	return err
}

// checkEitherOr returns an error if the object that the decoder has just read from start matches two
// of the variants in s.eitherOr.
func (d *decoder) checkEitherOr(s *linkedShape, start jsonread.Reader) *shapeError {
	end, before := d.Reader, d.score
	defer func() { d.Reader, d.score = end, before }()

	present := make([]string, 0, 4)
	d.returnTo(start)
	for more := d.Open('}'); more; more = d.More('}') {
		if name := d.Name(); s.eitherOr[string(name)] != nil && d.Peek() != 'n' && !slices.Contains(present, string(name)) {
			present = append(present, string(name))
		}
		d.skip()
	}
	if len(present) < 2 {
		return nil
	}
	var matched []string
	for _, name := range present {
		if d.returnTo(start); d.rereadBudget < 0 {
			return nestedTooDeeply()
		}
		if err := d.readValue(s.eitherOr[name], nil, reflect.Value{}, false); err == nil {
			matched = append(matched, strconv.Quote(name))
		} else if err.isTooLarge {
			return err
		}
		if len(matched) == 2 {
			return &shapeError{problem: "must have either " + matched[0] + " or " + matched[1] + ", not both"}
		}
	}
	return nil
}

// variantsRequireTag reports whether every object variant requires the tag.
func (s *linkedShape) variantsRequireTag() bool {
	for _, variant := range s.anyOf {
		if i := variant.propertyIndex([]byte(s.tag)); variant.types.allows(JSONObject) && (i < 0 || i >= variant.required) {
			return false
		}
	}
	return true
}

// checkVariants reads a value as the first matching variant. If none matches, it returns the error
// of the variant that the client probably meant.
func (d *decoder) checkVariants(variants []*linkedShape, found JSONType) *shapeError {
	failures := make([]failure, 0, 4)
	var types JSONType
	start := d.Reader
	for i, variant := range variants {
		types |= variant.types
		if !variant.types.allows(found) {
			continue
		}
		d.returnTo(start)
		d.score = score{}
		err := d.readValue(variant, nil, reflect.Value{}, false)
		if err == nil {
			return d.tryRemaining(variants[i+1:], start)
		}
		if d.Failed() || err.isTooLarge {
			return err
		}
		if d.rereadBudget < 0 { // a remaining variant might match
			return nestedTooDeeply()
		}
		failures = append(failures, failure{variant: variant, err: err, offset: d.Offset()})
	}
	if len(failures) == 0 {
		return wrongType(types, found)
	}
	if len(failures) > 1 && found == JSONObject {
		d.returnTo(start)
		d.countKnownNames(failures)
	}
	return slices.MaxFunc(failures, func(a, b failure) int {
		return cmp.Or(a.known-b.known, len(a.err.path)-len(b.err.path), a.offset-b.offset)
	}).err
}

// failure describes a variant that a value doesn't match.
type failure struct {
	variant *linkedShape
	err     *shapeError
	offset  int // where the variant stopped reading
	known   int // see countKnownNames
}

// countKnownNames reads an object, and counts the properties that each variant declares. Those that
// it requires count twice.
func (d *decoder) countKnownNames(failures []failure) {
	shapes := make([][]*linkedShape, len(failures))
	for i, f := range failures {
		shapes[i] = appendWithVariants(nil, f.variant)
	}
	for more := d.Open('}'); more; more = d.More('}') {
		name := d.Name()
		for i := range failures {
			weight := 0
			for _, s := range shapes[i] {
				if j := s.propertyIndex(name); j >= s.required {
					weight = max(weight, 1)
				} else if j >= 0 {
					weight = 2
				}
			}
			failures[i].known += weight
		}
		d.skip()
	}
}

// selectVariants returns the variants selected by the next object's tag, without advancing the
// decoder.
func (d *decoder) selectVariants(s *linkedShape) ([]*linkedShape, *shapeError) {
	defer d.returnTo(d.Reader)
	if !d.find(s.tag) {
		return nil, &shapeError{path: []string{s.tag}, problem: "is required"}
	}
	if found := nextType(&d.Reader); found != JSONString && !s.tagTypes.allows(found) {
		return nil, wrongType(s.tagTypes, found).within(s.tag)
	}
	value := readTag(&d.Reader)
	if variants := s.tagged[string(value)]; variants != nil {
		return variants, nil
	}
	return nil, &shapeError{path: []string{s.tag}, problem: "has the unknown value " + strconv.Quote(shorten(string(value)))}
}

// readTag reads a tag value as a discriminator mapping spells it: unquoted for a string, and
// otherwise as JSON.
func readTag(r *jsonread.Reader) []byte {
	if r.Peek() == '"' {
		return r.Text()
	}
	start := r.Offset()
	r.Skip()
	return r.Since(start)
}
