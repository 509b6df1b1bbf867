package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/internal/jsonread"
)

// maxUnionDepth stops a union that is its own variant.
const maxUnionDepth = 30_000

func nestedTooDeeply() *shapeError { return &shapeError{problem: "is nested too deeply"} }

// returnTo moves the decoder back to an earlier position.
func (d *decoder) returnTo(start jsonread.Reader) {
	d.rereadBudget -= d.Offset() - start.Offset() + 1
	d.Reader = start
}

// maxUnionResults limits the memory for the results of unions.
const maxUnionResults = 10_000

// unionAt is a union at an offset in the text.
type unionAt struct {
	shape  *linkedShape
	offset int
}

// unionResult is the position after the check of a union, its score, and its error. The problem is empty if a
// variant fits.
type unionResult struct {
	end   jsonread.Reader
	score score
	err   shapeError
}

// checkUnionOnce is checkUnion, but remembers costly results. Each variant of an outer union may reach
// the same inner union, so the work would double with each level.
func (d *decoder) checkUnionOnce(s *linkedShape, found JSONType) *shapeError {
	const costly = 256 // bytes that were read again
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

// checkUnion reads a value that must have the shape of a variant. It replaces d.score by the score of that value.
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
	known := len(d.caseMismatches)
	d.unionDepth++
	err := d.checkVariants(variants, found)
	d.unionDepth--
	if s.anyOf != nil { // another variant that fits may declare these members
		d.caseMismatches = d.caseMismatches[:known]
	}
	failsAtOwnProperty := err != nil && len(err.path) == 1
	if failsAtOwnProperty && tagErr != nil && s.variantsRequireTag() {
		return tagErr
	}
	return err
}

// variantsRequireTag reports whether each variant that is an object requires the tag.
func (s *linkedShape) variantsRequireTag() bool {
	for _, variant := range s.anyOf {
		if i := variant.propertyIndex([]byte(s.tag)); variant.types.allows(JSONObject) && (i < 0 || i >= variant.required) {
			return false
		}
	}
	return true
}

// checkVariants reads a value as the first variant that fits. If no variant fits, it returns the error
// with the longest path, because the client has probably meant that variant.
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

// selectVariants returns the variants that the tag of the next object selects. It does not move the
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

// readTag reads the value of a tag as the mapping of a discriminator spells it: a string without its quotes, or else the JSON.
func readTag(r *jsonread.Reader) []byte {
	if r.Peek() == '"' {
		return r.Text()
	}
	start := r.Offset()
	r.Skip()
	return r.Since(start)
}
