package residual

import (
	"encoding/json"
	"fmt"

	"github.com/onceberg/onceberg/internal/wire/jsonread"
)

// maxValues bounds the memory of a decoded value.
const maxValues = 500_000

// decoder decodes valid JSON for the library. It leaves out the parts that no schema reads, so that
// a constraint about two properties costs little however large the others are.
type decoder struct {
	jsonread.Reader
	v *validator

	path   []string // an element has the empty name
	values int

	dropsOptionalNulls, keptOptionalNull bool
}

// decode reads the next value, to which the schemas of nodes apply.
func (d *decoder) decode(nodes []*node) any {
	const bytesPerStep = 256
	d.values++
	if d.values > maxValues {
		panic(exceeded(fmt.Sprintf("the limit is %d values for one condition", maxValues)))
	}
	d.v.spendBudget(len(nodes))

	switch next := d.Peek(); {
	case nodes == nil:
		d.v.spendBudget(1 + len(d.Value())/bytesPerStep)
		return nil
	case next == '{':
		return d.decodeObject(nodes)
	case next == '[':
		array := []any{}
		inner := childNodes(nodes, "")
		d.path = append(d.path, "")
		for more := d.Open(']'); more; more = d.More(']') {
			array = append(array, d.decode(inner))
		}
		d.path = d.path[:len(d.path)-1]
		return array
	case next == '"':
		return string(d.Text())
	case next == 't' || next == 'f':
		return d.Bool()
	case next == 'n':
		d.Skip()
		return nil
	}
	number := d.Value()
	if !jsonread.IsShortNumber(number) {
		panic(exceeded(fmt.Sprintf("the limit for a number is %d digits", jsonread.MaxDigits)))
	}
	return json.Number(number)
}

func (d *decoder) decodeObject(nodes []*node) map[string]any {
	object := map[string]any{}
	for more := d.Open('}'); more; more = d.More('}') {
		name := string(d.Name())
		d.path = append(d.path, name)
		isAbsent := d.Peek() == 'n' && d.isAbsent()
		object[name] = d.decode(childNodes(nodes, name))
		if isAbsent {
			delete(object, name)
		}
		d.path = d.path[:len(d.path)-1]
	}
	return object
}

// isAbsent reports whether the current property, which is null, counts as absent.
func (d *decoder) isAbsent() bool {
	d.v.spendBudget(len(d.path))
	possibly, certainly := d.v.isAbsent(d.path)
	d.keptOptionalNull = d.keptOptionalNull || possibly && !certainly
	return certainly || possibly && d.dropsOptionalNulls
}

// childNodes returns the nodes that may apply to a property or an element.
func childNodes(parents []*node, name string) (children []*node) {
	for _, parent := range parents {
		children = parent.named[name].appendTo(children)
		for _, other := range parent.others {
			children = other.appendTo(children)
		}
	}
	return children
}
