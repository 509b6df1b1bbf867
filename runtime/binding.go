package runtime

import (
	"github.com/onceberg/onceberg/runtime/internal/binding"
	"github.com/onceberg/onceberg/runtime/internal/outcome"
	"github.com/onceberg/onceberg/store"
)

// newBinding reads the body and returns the hashes that identify the request, its principal and its
// tenant.
func (k *keyedRequest) newBinding() (store.Binding, error) {
	if _, err := k.state.readBody(k.r); err != nil {
		return store.Binding{}, err
	}
	for _, v := range k.state.pathValues {
		if _, _, err := k.state.pathValue(v.Name); err != nil {
			return store.Binding{}, err
		}
	}
	request := k.boundRequest()
	bound := request.Binding()
	bound.Operation += binding.Tenant(k.entryRequest(), k.g.cfg.TenantHeaders)
	return bound, nil
}

func (k *keyedRequest) boundRequest() binding.Request {
	return binding.Request{
		HTTP:        k.r,
		OperationID: k.state.op.ID,
		PathValues:  k.state.pathValues,
		Body:        k.state.body,
		Principal:   Principal(k.r.Context()),
		Selectors:   fieldsOf(k.state.op.Selectors),
		Credentials: fieldsOf(k.state.op.Credentials),
	}
}

// isSameRequest reports whether record is bound to this request. It returns an error if the record
// uses an unknown hash version.
func (k *keyedRequest) isSameRequest(record *store.Record) (bool, error) {
	own := k.binding
	stored := record.Binding
	if stored.Principal != own.Principal && !k.isPrincipalInNote(record) {
		return false, nil
	}

	request := k.boundRequest()
	return request.Matches(own, stored)
}

// isPrincipalInNote reports whether record was written for this principal by a guard that ran ahead
// of authentication. Such a guard stores the principal in the outcome's note rather than in the
// binding.
func (k *keyedRequest) isPrincipalInNote(record *store.Record) bool {
	name := Principal(k.r.Context())
	return name != "" && record.Final() && outcome.NoteOf(record.Outcome).Principal == k.digest(name)
}

func (k *keyedRequest) digest(values ...string) string {
	return binding.Digest(k.key.Claim.Key, values...)
}
