// Package residual validates the keywords that package codec doesn't support: whether a value matches
// the schema of a keyword such as not or if, or a pattern that package regexp can't express. Generated
// code imports it only if its spec has such a constraint.
//
// A value gets 413 if it exceeds one of these limits, where a step applies one schema to one value:
//
//   - One condition may read 500,000 values and take 2,000,000 steps. The properties and elements that
//     it doesn't constrain count as one value each.
//   - A request may take 8,000,000 steps, plus 4 for each byte of its body.
//   - A number may have 1,000 digits.
//   - Patterns share the request's time limit, which docs/generator/specs.md describes. One that needs
//     backtracking may use 32 MiB to match a string, and starts over if a busy server delays it.
//
// After such a pattern is matched, package regexp2 keeps a goroutine for a few seconds. A test that
// uses testing/synctest or looks for leaked goroutines must end with regexp2.StopTimeoutClock.
package residual

import (
	"errors"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
	"github.com/onceberg/onceberg/internal/wire/pattern"
)

// maxSteps bounds the memory of one check, because the library may keep an error for each step.
const maxSteps = 2_000_000

// A request's checks may take about two seconds, plus one for each megabyte.
const requestSteps, stepsPerByte = 8_000_000, 4

// maxIdle is the number of validators that a condition keeps for concurrent requests.
const maxIdle = 128

// exceeded describes a limit that a value exceeds. Checks panic with it, because the library has no
// other way to stop.
type exceeded string

// Compile returns a validator for schema; codec.Constraints.Compile describes its parameters and
// result. The validator panics if Verify rejects the schema.
func Compile(
	schema string, formats map[string]func(string) bool, isAbsent func(path []string) (possibly, certainly bool),
) func(text []byte, requestSize, before int, patterns *pattern.Spent) (matches bool, limit string, after int) {
	// A validator's hooks hold the state of one check. A sync.Pool would drop it, and compiling takes
	// far longer than checking.
	idle := make(chan *validator, maxIdle)
	return func(text []byte, requestSize, before int, patterns *pattern.Spent) (matches bool, limit string, after int) {
		var v *validator
		select {
		case v = <-idle:
		default:
			v = &validator{formats: formats, isAbsent: isAbsent}
			if err := v.compile(schema); err != nil {
				panic(err)
			}
		}
		allowed := requestSteps + stepsPerByte*requestSize
		v.budget, v.patterns = allowed-before, patterns
		matches, reached := v.check(text)
		after = allowed - v.budget
		select {
		case idle <- v:
		default:
		}
		return matches, string(reached), after
	}
}

// Verify returns an error if Compile can't use a schema.
func Verify(schema string) error { return new(validator).compile(schema) }

// validator checks one value at a time.
type validator struct {
	formats  map[string]func(string) bool
	isAbsent func(path []string) (possibly, certainly bool)

	root *node
	// negation is valid if the schema isn't. Inside a not, the library spends no time on messages.
	negation *jsonschema.Schema

	steps  int // left for this check
	budget int // the steps left for this request

	patterns *pattern.Spent // by this request
}

func (v *validator) compile(text string) error {
	const url = "urn:onceberg:residual"
	source, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return fmt.Errorf("residual: %w", err)
	}
	c := jsonschema.NewCompiler()
	c.UseLoader(nil) // the default reads files
	c.UseRegexpEngine(v.compilePattern)
	c.AssertFormat()
	for name := range v.formats {
		c.RegisterFormat(&jsonschema.Format{Name: name, Validate: func(any) error { return nil }}) // see instrument
	}
	added := c.AddResource(url, source)
	schema, err := c.Compile(url)
	if err := errors.Join(added, err); err != nil {
		return fmt.Errorf("residual: %w", err)
	}
	v.root = v.instrument(schema, map[*jsonschema.Schema]*node{})
	v.negation = &jsonschema.Schema{DraftVersion: schema.DraftVersion, Not: schema}
	return nil
}

// spend counts steps against the check and the request.
func (v *validator) spend(steps int) {
	v.steps -= steps
	if v.steps < 0 {
		panic(exceeded(fmt.Sprintf("the limit is %d steps for one condition", maxSteps)))
	}
	v.spendBudget(steps)
}

// spendBudget counts work that takes time but keeps no memory.
func (v *validator) spendBudget(steps int) {
	v.budget -= steps
	if v.budget < 0 {
		panic(exceeded(fmt.Sprintf("the limit for a request is %d steps, plus %d for each byte", requestSteps, stepsPerByte)))
	}
}

// check reports whether a value matches the schema, or returns the limit that stopped it.
func (v *validator) check(text []byte) (matches bool, limit exceeded) {
	defer func() {
		cause := recover()
		limit, _ = cause.(exceeded)
		if cause != nil && limit == "" {
			panic(cause)
		}
	}()
	v.steps = maxSteps
	d := decoder{Reader: jsonread.New(text), v: v}
	matches = v.negation.Validate(d.decode(v.root.appendTo(nil))) != nil
	if !matches && d.keptOptionalNull { // SDKs send null for a property that they mean to omit
		d = decoder{Reader: jsonread.New(text), v: v, dropsOptionalNulls: true}
		matches = v.negation.Validate(d.decode(v.root.appendTo(nil))) != nil
	}
	return matches, ""
}
