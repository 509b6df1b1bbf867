package runtime

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onceberg/onceberg/internal/wire/pathtemplate"
)

// CheckOperations returns an error if using these operations would cause the guard to ignore keys
// or settings. Middleware panics with the same error. The complete Operations of a generated
// package are valid even if none of them accepts a key.
func (g *Guard) CheckOperations(operations []*Operation) error {
	ids := map[string]bool{}
	routes := map[string]string{}
	for i, op := range operations {
		if op == nil {
			return fmt.Errorf("runtime: operations[%d] is nil", i)
		}
		if err := errors.Join(op.checkRoute(), op.checkKey()); err != nil {
			return err
		}
		if op.ID == "" || ids[op.ID] {
			return fmt.Errorf("runtime: operation %s: ID %q is empty or not unique", op.Endpoint(), op.ID)
		}
		if other, taken := routes[op.routeWithoutNames()]; taken {
			return fmt.Errorf("runtime: operations %q and %q have the same method and path", other, op.ID)
		}
		ids[op.ID] = true
		routes[op.routeWithoutNames()] = op.ID
	}
	if err := checkAnyKey(operations); err != nil {
		return err
	}
	if g == nil {
		return nil
	}
	for _, op := range slices.Concat(g.cfg.ReadOnly, g.cfg.RequireKey) {
		if ids[op.ID] && !containsOperation(operations, op) {
			return fmt.Errorf("runtime: Config has the operation %q of another generated package", op.ID)
		}
	}
	return nil
}

// checkAnyKey returns an error if no operation accepts a key, unless their spec has no keys.
func checkAnyKey(operations []*Operation) error {
	isVerbatim := len(operations) > 0 && !slices.ContainsFunc(operations, func(op *Operation) bool { return !op.Verbatim })
	if !isVerbatim && !acceptsKeys(operations) {
		return errors.New("runtime: no operation accepts an idempotency key")
	}
	return nil
}

func acceptsKeys(operations []*Operation) bool {
	return slices.ContainsFunc(operations, func(op *Operation) bool { return op.Idempotent })
}

// checkKey returns an error if the operation's key fields contradict each other.
func (op *Operation) checkKey() error {
	lacksHeaderName := op.KeyHeader == "" || strings.ContainsAny(op.KeyHeader, ": \t")
	describesKey := op.KeyHeader != "" || op.KeyRequired
	switch {
	case op.Idempotent && lacksHeaderName:
		return fmt.Errorf("runtime: operation %q: KeyHeader must be a header name such as Idempotency-Key, not %q", op.ID, op.KeyHeader)
	case !op.Idempotent && describesKey:
		return fmt.Errorf("runtime: operation %q has KeyHeader or KeyRequired, but Idempotent is false", op.ID)
	}
	return nil
}

// checkRoute returns an error if no request can match the method and path.
func (op *Operation) checkRoute() error {
	if op.Method == "" || op.Method != strings.ToUpper(strings.TrimSpace(op.Method)) {
		return fmt.Errorf("runtime: operation %q: Method must be an HTTP method in upper case, not %q", op.ID, op.Method)
	}
	if !op.Verbatim && pathtemplate.LooksMistaken(op.Path) {
		return fmt.Errorf("runtime: operation %q: Path must have the form /v1/namespaces/{namespace}, not %q", op.ID, op.Path)
	}
	return nil
}

// routeWithoutNames returns the method and path with the parameter names removed.
func (op *Operation) routeWithoutNames() string {
	return op.Method + " " + pathtemplate.WithoutNames(op.Path)
}
