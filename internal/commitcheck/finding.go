package commitcheck

// Finding is a [Resolution] together with the tables it was derived from. It is not safe for
// concurrent use.
type Finding struct {
	Resolution
	request *Request
	tables  map[*Commit]*table
	invalid map[*Commit]error // errors from decoding the metadata
}

// Find is like [Request.Resolve], for callers that may also need to confirm a rejection. Each table
// is loaded and decoded only once across both steps. The metadata must not be modified while the
// result is in use.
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

// ConfirmsRefusal reports whether a client may delete the files of a commit that the catalog
// rejected. Even a rejected first attempt needs this check, because gateways retry requests.
//
// It uses the tables that [Request.Find] loaded. A table that failed to load counts as missing, so
// check Find's error first. A table may also be stale, as on a replica: if an earlier attempt may
// have been applied, only a version newer than the writer's confirms the rejection.
func (f Finding) ConfirmsRefusal(attempts Attempts) bool {
	if f.request == nil {
		return false
	}
	isConfirmed, _ := f.request.confirmsRejection(attempts, f.tableOf) // already returned by Find
	return isConfirmed
}

// ReachedMain reports whether the request was applied and added a snapshot to every table's main
// branch. Unlike [Resolution.InEffect], it ignores other updates and later rollbacks.
func (f Finding) ReachedMain() bool {
	if f.State != Applied {
		return false
	}
	for _, change := range f.request.Changes {
		added := change.Commit.snapshots
		if len(added) == 0 || !f.tables[change.Commit].wasOnMain(added[len(added)-1]) {
			return false
		}
	}
	return true
}

func (f Finding) tableOf(change Change) (*table, error) {
	return f.tables[change.Commit], f.invalid[change.Commit]
}

// tableLoader returns the table that a change applies to, or nil if it does not exist.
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
