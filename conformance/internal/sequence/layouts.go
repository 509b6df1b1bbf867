package sequence

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// layout is a partition spec or a sort order.
type layout struct {
	SpecID  int           `json:"spec-id"`
	OrderID int           `json:"order-id"`
	Fields  []layoutField `json:"fields"`
}

type layoutField struct {
	Source    int    `json:"source-id"`
	Transform string `json:"transform"`
	ID        int    `json:"field-id,omitempty"`
	Name      string `json:"name,omitempty"`
	Direction string `json:"direction,omitempty"`
	NullOrder string `json:"null-order,omitempty"`
}

func (l layout) id() int { return cmp.Or(l.SpecID, l.OrderID) }

func (l layout) fact() (text string) {
	for _, f := range l.Fields {
		text += fmt.Sprintf("%s of column %d as %s%s %d; ", f.Transform, f.Source, f.Name, f.Direction, f.ID)
	}
	return text
}

// newLayoutField returns a field that no earlier step has used.
func newLayoutField(t *entry, s step) layoutField {
	source, _ := strconv.Atoi(t.facts["column-ids/"+pick(s, "id", "s.a")])
	return layoutField{Source: source, Transform: fmt.Sprintf("bucket[%d]", s.id)}
}

func addSpec(t *entry, fields []layoutField) jsonObject {
	return jsonObject{"action": "add-spec", "spec": jsonObject{"spec-id": nextID(t.Metadata.Specs), "fields": append([]layoutField{}, fields...)}}
}

// partition replaces the default spec's fields. In v1, which can't drop partition fields, it adds
// one instead.
func partition(t *entry, s step) *commit {
	var spec layout
	field := newLayoutField(t, s)
	field.Name, field.ID = fmt.Sprint("p", s.id), max(1000, t.Metadata.LastPartition+1)
	for _, old := range t.Metadata.Specs {
		if t.Metadata.Format == 1 && len(old.Fields) > len(spec.Fields) {
			spec = old
		}
	}
	spec.Fields = append(slices.Clone(spec.Fields), field)
	return &commit{
		updates: []jsonObject{addSpec(t, spec.Fields), {"action": "set-default-spec", "spec-id": lastAdded}},
		// Field IDs must be consecutive in v1, but a removed spec leaves a gap. A server may also
		// reject two bucket fields on one column.
		optional: t.Metadata.Format == 1 && field.ID != 1000,
		apply:    func(f facts) { f["default-spec"] = spec.fact() },
	}
}

func useEarlierSpec(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Specs, t.Metadata.SpecID, func(spec layout) *commit {
		return &commit{
			updates: []jsonObject{{"action": "set-default-spec", "spec-id": spec.SpecID}}, optional: t.Metadata.Format == 1,
			apply: func(f facts) { f["default-spec"] = spec.fact() },
		}
	})
}

// repeatSpec adds a spec that the table already has. The server must reject it or reuse its ID.
func repeatSpec(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Specs, t.Metadata.SpecID, func(spec layout) *commit {
		return &commit{updates: []jsonObject{addSpec(t, spec.Fields)}, optional: true, apply: func(facts) {}}
	})
}

// removeSpec may be rejected if the table has snapshots, since their manifests could use the spec.
func removeSpec(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Specs, t.Metadata.SpecID, func(spec layout) *commit {
		return &commit{
			updates:  []jsonObject{{"action": "remove-partition-specs", "spec-ids": []int{spec.SpecID}}},
			optional: len(t.Metadata.Snapshots) > 0, apply: func(facts) {},
		}
	})
}

func sortRows(t *entry, s step) *commit {
	field := newLayoutField(t, s)
	field.Direction, field.NullOrder = []string{"asc", "desc"}[s.id%2], "nulls-first"
	order := layout{OrderID: nextID(t.Metadata.Orders), Fields: []layoutField{field}}
	return &commit{
		updates: []jsonObject{
			{"action": "add-sort-order", "sort-order": jsonObject{"order-id": order.OrderID, "fields": order.Fields}},
			{"action": "set-default-sort-order", "sort-order-id": lastAdded},
		},
		apply: func(f facts) { f["default-sort-order"] = order.fact() },
	}
}

func useEarlierOrder(t *entry, s step) *commit {
	return withOther(s, t.Metadata.Orders, t.Metadata.OrderID, func(order layout) *commit {
		return &commit{
			updates: []jsonObject{{"action": "set-default-sort-order", "sort-order-id": order.OrderID}},
			apply:   func(f facts) { f["default-sort-order"] = order.fact() },
		}
	})
}
