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

func nestedTooDeeply() *shapeError { return &shapeError{problem: "is nested too deeply"} }

// returnTo moves the decoder back to an earlier position.
func (d *decoder) returnTo(start jsonread.Reader) {
	d.rereadBudget -= d.Offset() - start.Offset() + 1
	d.Reader = start
}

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
	budget := d.rereadBudget
	if result, known := d.unionResults[at]; known {
		d.Reader = result.end
		d.score = result.score
		if result.err.problem == "" {
			return nil
		}
		d.rereadBudget -= 16 * len(result.err.path) // the caller copies the path
		return &shapeError{slices.Clip(result.err.path), result.err.problem}
	}
	err := d.checkUnion(s, found)
	if s.anyOf != nil && d.unionDepth > 0 && budget-d.rereadBudget > costly {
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
	err := d.checkVariants(variants, found)
	d.unionDepth--
	failsAtOwnProperty := err != nil && len(err.path) == 1
	if failsAtOwnProperty && tagErr != nil && s.variantsRequireTag() {
		return tagErr
	}
	return err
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
// with the longest path, because that is probably the variant that the client meant.
func (d *decoder) checkVariants(variants []*linkedShape, found JSONType) *shapeError {
	var best *shapeError
	var types JSONType
	start := d.Reader
	bestOffset := 0
	for i, variant := range variants {
		types |= variant.types
		if !variant.types.allows(found) {
			continue
		}
		d.returnTo(start)
		d.score = score{}
		err := d.readValue(variant, nil, reflect.Value{}, false)
		if err == nil {
			d.improveScore(variants[i+1:], start)
			return nil
		}
		if d.Failed() || d.rereadBudget < 0 {
			return err
		}
		isDeeper := best == nil || len(err.path) > len(best.path)
		isLaterAtSameDepth := !isDeeper && len(err.path) == len(best.path) && d.Offset() > bestOffset
		if isDeeper || isLaterAtSameDepth {
			best = err
			bestOffset = d.Offset()
		}
	}
	if best == nil {
		return wrongType(types, found)
	}
	return best
}

// selectVariants returns the variants selected by the next object's tag, without advancing the
// decoder.
func (d *decoder) selectVariants(s *linkedShape) ([]*linkedShape, *shapeError) {
	defer d.returnTo(d.Reader)
	if !d.Find(s.tag) {
		return nil, &shapeError{[]string{s.tag}, "is required"}
	}
	if found := nextType(&d.Reader); found != JSONString && !s.tagTypes.allows(found) {
		return nil, wrongType(s.tagTypes, found).within(s.tag)
	}
	value := readTag(&d.Reader)
	if variants := s.tagged[string(value)]; variants != nil {
		return variants, nil
	}
	return nil, &shapeError{[]string{s.tag}, "has the unknown value " + strconv.Quote(shorten(string(value)))}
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
