package commitcheck

// Finding is a [Resolution] with the tables from which it was made. It is not safe for concurrent use.
type Finding struct {
	Resolution
	request *Request
	tables  map[*Commit]*table
	invalid map[*Commit]error // of metadata that could not be decoded
}

// Find is [Request.Resolve] for a caller that may also have to confirm a refusal. Both steps together load and decode
// each table once. The metadata must not change while the result is in use.
func (r *Request) Find(load func(Change) (metadata []byte, err error)) (Finding, error) {
	found := Finding{request: r, tables: map[*Commit]*table{}, invalid: map[*Commit]error{}}
	resolution, err := r.resolve(func(change Change) (*table, error) {
		metadata, err := load(change)
		if err != nil || metadata == nil {
			return nil, err
		}
		found.tables[change.Commit], found.invalid[change.Commit] = parseTable(metadata)
		return found.tableOf(change)
	})
	found.Resolution = resolution
	return found, err
}

// ConfirmsRefusal is [Request.ConfirmsRefusal] for the tables that [Request.Find] has loaded. A table that could not
// be loaded counts as missing, so check the error of Find first.
func (f Finding) ConfirmsRefusal(attempts Attempts) bool {
	if f.request == nil {
		return false
	}
	isConfirmed, _ := f.request.confirmsRejection(attempts, f.tableOf) // Find has returned the error
	return isConfirmed
}

func (f Finding) tableOf(change Change) (*table, error) {
	return f.tables[change.Commit], f.invalid[change.Commit]
}

// tableLoader returns the table of a change, or nil if it does not exist.
type tableLoader func(Change) (*table, error)

// newTableLoader returns a tableLoader that decodes the results of load.
func newTableLoader(load func(Change) (metadata []byte, err error)) tableLoader {
	return func(change Change) (*table, error) {
		metadata, err := load(change)
		if err != nil || metadata == nil {
			return nil, err
		}
		return parseTable(metadata)
	}
}
