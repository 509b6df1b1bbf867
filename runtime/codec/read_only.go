package codec

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"github.com/onceberg/onceberg/internal/jsonread"
	"github.com/onceberg/onceberg/runtime/internal/gotype"
)

// MarshalResponse returns a union's JSON for a response. At any depth of the named shape, it adds
// the empty value of each missing required readOnly property, and fails if one has no such value.
func (c *Checker) MarshalResponse(union json.Marshaler, shape string) ([]byte, error) {
	text, err := union.MarshalJSON()
	if err != nil {
		return nil, err
	}
	completed, missing := c.shape(shape).withReadOnly(text)
	if missing != nil {
		return nil, fmt.Errorf("the required read-only field %s of %T is %w", missing.pointer(), union, gotype.ErrUnset)
	}
	return completed, nil
}

// withReadOnly implements MarshalResponse. It returns text itself if nothing is missing.
func (s *linkedShape) withReadOnly(text []byte) ([]byte, *shapeError) {
	s = s.notNull()
	r := jsonread.New(text)
	switch first := r.Peek(); {
	case s == anyShape || first != '{' && first != '[':
		return text, nil
	case s.anyOf != nil || s.tag != "":
		return s.variantOfResponse(text).withReadOnly(text)
	case first == '{':
		return s.withReadOnlyProperties(text)
	}
	elements := splitArray(text)
	isChanged := false
	for i, element := range elements {
		var missing *shapeError
		if elements[i], missing = s.items.withReadOnly(element); missing != nil {
			return nil, missing.within(strconv.Itoa(i))
		}
		isChanged = isChanged || !bytes.Equal(elements[i], element)
	}
	if !isChanged {
		return text, nil
	}
	return joinJSON('[', elements, ']'), nil
}

func (s *linkedShape) withReadOnlyProperties(object []byte) ([]byte, *shapeError) {
	properties := jsonread.SplitObject[[]byte](jsonread.New(object))
	changes := propertyChanges{}
	for _, name := range s.missingReadOnly(properties) {
		if s.readOnly[name] == "" {
			return nil, new(shapeError).within(name)
		}
		changes[name] = []byte(s.readOnly[name])
	}
	for name, text := range properties {
		shape := s.values
		if i := s.propertyIndex([]byte(name)); i >= 0 {
			shape = s.properties[i].shape
		}
		completed, missing := shape.withReadOnly(text)
		if missing != nil {
			return nil, missing.within(name)
		}
		if !bytes.Equal(completed, text) {
			changes[name] = completed
		}
	}
	if len(changes) == 0 {
		return object, nil
	}
	return changes.apply(object), nil
}

// missingReadOnly returns the required readOnly properties that an object lacks, in order.
func (s *linkedShape) missingReadOnly(properties map[string][]byte) (names []string) {
	for name, empty := range s.readOnly {
		if text := properties[name]; text == nil || string(text) == "null" && empty != "null" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// variantOfResponse returns the variant that Visit would choose, or nil if none fits. Of equally
// good variants, it prefers one that needs no additions.
func (s *linkedShape) variantOfResponse(text []byte) *linkedShape {
	variants := s.anyOf
	if r := jsonread.New(text); s.tag != "" && r.Peek() == '{' && r.Find(s.tag) {
		if tagged := s.tagged[string(readTag(&r))]; tagged != nil {
			variants = tagged
		}
	}
	if len(variants) == 1 {
		return variants[0]
	}
	ranked := rank(variants, text)
	if len(ranked) == 0 || ranked[0].level == invalid {
		return nil
	}
	if len(ranked) > 1 && ranked[1].compare(ranked[0]) == 0 {
		properties := jsonread.SplitObject[[]byte](jsonread.New(text))
		for _, r := range ranked {
			if r.compare(ranked[0]) == 0 && variants[r.index].notNull().missingReadOnly(properties) == nil {
				return variants[r.index]
			}
		}
	}
	return variants[ranked[0].index]
}
