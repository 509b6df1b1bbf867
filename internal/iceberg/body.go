package iceberg

// IsStaged reports whether a request only prepares a table, which a later commit creates. body returns
// the body of the request, and is called only if the operation creates tables.
func (r Rule) IsStaged(body func() []byte) bool {
	return r.Effect == Create && r.Kind == Table && decode[struct {
		IsStaged bool `json:"stage-create"`
	}](body()).IsStaged
}

// IsHarmless reports whether a request leaves the catalog's objects unchanged, so that it may run any
// number of times. body is as for [Rule.IsStaged].
func (r Rule) IsHarmless(body func() []byte) bool { return r.Effect == Plan || r.IsStaged(body) }

// PropertyChanges is the body of a request with the effect SetProperties.
type PropertyChanges struct {
	Updates  map[string]string
	Removals []string
}

// ParsePropertyChanges returns the valid parts of a body. The catalog refuses an invalid body.
func ParsePropertyChanges(body []byte) PropertyChanges { return decode[PropertyChanges](body) }
