package speccheck

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// Violation is a difference between a request or response and the spec.
type Violation struct {
	// Place is a JSON pointer, "body", "status", "Content-Type", or a parameter such as "query
	// pageSize".
	Place string
	// Reason may quote a value from the request or response, which could be secret.
	Reason   string
	Severity Severity
	// Constraint is the reason without such values.
	Constraint string
}

// Severity ranks violations by their impact on clients.
type Severity int

const (
	// Tolerated is for errors that any gateway may cause: an undeclared status or a non-JSON error
	// page.
	Tolerated Severity = iota
	// Minor is for violations that clients usually accept, such as null in an optional field.
	Minor
	// Serious is for all other violations.
	Serious
)

const (
	missing = "required but missing"
	notJSON = "not valid JSON"
)

// violation returns a list with one serious violation. The reason must not contain a secret.
func violation(place, reason string) []Violation {
	return []Violation{{place, reason, Serious, reason}}
}

// decode parses JSON without losing numeric precision. It returns nil if text is invalid.
func decode(text []byte) any {
	value, _ := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	return value
}

func mediaType(header http.Header) string {
	text := header.Get("Content-Type")
	if name, _, err := mime.ParseMediaType(text); err == nil {
		return name
	}
	return text
}

func checkMediaType(header http.Header, want string) []Violation {
	if got := mediaType(header); got != want {
		return violation("Content-Type", fmt.Sprintf("got %q, want %s", got, want))
	}
	return nil
}

func (s *Spec) validate(ref string, body any) (violations []Violation) {
	err, invalid := errors.AsType[*jsonschema.ValidationError](s.schemas[ref].Validate(body))
	if !invalid {
		return nil
	}
	for _, cause := range rootCauses(err) {
		var pointer strings.Builder
		for _, name := range cause.InstanceLocation {
			pointer.WriteString("/" + jsonread.EscapePointerToken(name))
		}
		if additional, ok := cause.ErrorKind.(*kind.AdditionalProperties); ok {
			slices.Sort(additional.Properties) // keep the message deterministic
		}
		if required, ok := cause.ErrorKind.(*kind.Required); ok {
			for _, name := range required.Missing {
				violations = append(violations, violation(pointer.String()+"/"+name, missing)...)
			}
			continue
		}
		reason := cause.BasicOutput().Error.String()
		constraint := "violates schema keyword " + strings.Join(cause.ErrorKind.KeywordPath(), "/")
		if _, ok := cause.ErrorKind.(*kind.Type); ok {
			constraint = reason // names only types
		}
		violations = append(violations, Violation{cmp.Or(pointer.String(), "body"), reason, Serious, constraint})
	}
	return violations
}

// rootCauses returns the innermost errors. For an anyOf, it follows only the best-matching
// alternative.
func rootCauses(err *jsonschema.ValidationError) []*jsonschema.ValidationError {
	if len(err.Causes) == 0 {
		return []*jsonschema.ValidationError{err}
	}
	var groups [][]*jsonschema.ValidationError
	for _, cause := range err.Causes {
		groups = append(groups, rootCauses(cause))
	}
	if _, ok := err.ErrorKind.(*kind.AnyOf); !ok {
		return slices.Concat(groups...)
	}
	// An alternative with a different JSON type or constant is not the one that the sender meant.
	countMismatches := func(causes []*jsonschema.ValidationError) (n int) {
		for _, cause := range causes {
			depth := len(cause.InstanceLocation) - len(err.InstanceLocation)
			keywords := cause.ErrorKind.KeywordPath()
			isConstant := slices.Contains(keywords, "const") || slices.Contains(keywords, "enum")
			if depth == 0 && slices.Contains(keywords, "type") || depth <= 1 && isConstant {
				n++
			}
		}
		return n
	}
	return slices.MinFunc(groups, func(a, b []*jsonschema.ValidationError) int {
		return cmp.Or(countMismatches(a)-countMismatches(b), len(a)-len(b))
	})
}
