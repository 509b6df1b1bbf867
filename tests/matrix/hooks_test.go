package matrix

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/commitcheck"
	"github.com/onceberg/onceberg/runtime"
)

// The principals that the tokens authenticate.
const (
	clientPrincipal   = "client"
	strangerPrincipal = "stranger"
)

func principalOf(token string) string {
	if token == strangerToken {
		return strangerPrincipal
	}
	return clientPrincipal
}

// hooks implements the runtime.Config hooks, modeled on those in cmd/server.
type hooks struct{ *server }

func (h hooks) authorize(_ context.Context, req *runtime.Request) error {
	w := h.world.Load()
	w.count(authorizations)
	if req.Principal == "" {
		panic("Authorize runs before the authentication")
	}
	if !w.isAuthorized(req.Principal) {
		w.count(forbidden)
		return runtime.Errorf(403, "ForbiddenException", catalogErrorMessage)
	}
	return nil
}

var errDatabaseDown = errors.New("the catalog's database does not respond")

// reconcile checks whether a commit is present in its tables. cmd/server also reads earlier table
// versions, which the model catalog doesn't keep.
func (h hooks) reconcile(ctx context.Context, req *runtime.Request) (runtime.ReconcileResult, any, error) {
	w := h.world.Load()
	w.count(reconciliations)
	parse := commitcheck.ParseUpdateTable
	id := strings.TrimSuffix(req.Operation.ID, renamedSuffix)
	switch id {
	case "updateTable":
	case "commitTransaction":
		parse = commitcheck.ParseTransaction
	default:
		return runtime.ReconcileUnknown, nil, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	visible := w.visibleTo(ctx)
	if visible == nil || w.takeReadFailure() {
		return runtime.ReconcileUnknown, nil, errDatabaseDown
	}
	found := must(must(parse(must(req.Body()))).Resolve(func(c commitcheck.Change) ([]byte, error) {
		if table := visible.objects[cmp.Or(c.Name, subject)]; table != nil {
			return []byte(table.metadata()), nil
		}
		return nil, nil
	}))
	switch {
	case found.State == commitcheck.NotApplied:
		return runtime.ReconcileNotApplied, nil, nil
	case !found.InEffect:
		return runtime.ReconcileUnknown, nil, nil
	case id == "commitTransaction":
		return runtime.ReconcileApplied, nil, nil
	}
	result := success(visible.objects[subject].fields())
	summarize(ctx, result)
	return runtime.ReconcileApplied, json.RawMessage(result.body), nil
}

// credentialsMark is the placeholder for credentials in a summary.
const credentialsMark = "<credentials>"

// summarize stores a summary in place of a table or view response. cmd/server stores the metadata
// file's location, but the model catalog has no files, so it stores the response minus credentials.
func summarize(ctx context.Context, r reply) {
	if r.status == 200 && strings.Contains(r.body, `"metadata":`) {
		runtime.Summarize(ctx, []byte(strings.Replace(r.body, credentials, credentialsMark, 1)))
	}
}

func (h hooks) replay(_ context.Context, _ *runtime.Request, summary []byte) (any, error) {
	h.world.Load().count(replays)
	return json.RawMessage(strings.Replace(string(summary), credentialsMark, credentials, 1)), nil
}

func (h hooks) maxRequestBody(*runtime.Operation) int64 { return 1 << 20 }

func (h hooks) AwaitDurable(context.Context) error {
	h.world.Load().count(durabilityWaits)
	return nil
}

func (h hooks) Observe(_ context.Context, _ *runtime.Operation, event runtime.Event, _ time.Duration) {
	h.world.Load().traceGuard("event", string(event))
	if event == runtime.EventReplayed {
		h.world.Load().count(observedReplays)
	}
}

func (h hooks) ObserveStore(_ context.Context, call runtime.StoreCall, _ time.Duration, _ error) {
	h.world.Load().traceGuard("store", string(call))
}
