package iceberg

// IsStaged reports whether a request only stages a table for a later commit to create. body returns
// the request body, and is called only if the operation creates tables.
func (r Rule) IsStaged(body func() []byte) bool {
	return r.Effect == Create && r.Kind == Table && decode[struct {
		IsStaged bool `json:"stage-create"`
	}](body()).IsStaged
}

// IsHarmless reports whether a request leaves the catalog's objects unchanged, so that it may run
// any number of times. body is as for [Rule.IsStaged].
func (r Rule) IsHarmless(body func() []byte) bool { return r.Effect == Plan || r.IsStaged(body) }

// PropertyChanges is the request body of a SetProperties operation.
type PropertyChanges struct {
	Updates  map[string]string
	Removals []string
}

// ParsePropertyChanges decodes as much of body as is valid, leaving it to the catalog to reject an
// invalid one.
func ParsePropertyChanges(body []byte) PropertyChanges { return decode[PropertyChanges](body) }
