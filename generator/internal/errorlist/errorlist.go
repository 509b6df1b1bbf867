// Package errorlist joins errors into a message that fits on a screen.
package errorlist

import (
	"errors"
	"fmt"
)

const maxShown = 20

// Join is like [errors.Join], but the message shows only the first 20 errors and counts the rest.
// Unwrap still returns all of them. Results of Join are flattened, so the limit applies only once.
func Join(errs ...error) error {
	var all []error
	for _, err := range errs {
		if nested, ok := err.(*list); ok { //nolint:errorlint // a wrapped list keeps its wrapper
			all = append(all, nested.errs...)
		} else if err != nil {
			all = append(all, err)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return &list{all}
}

type list struct{ errs []error }

func (l *list) Unwrap() []error { return l.errs }

func (l *list) Error() string {
	total := len(l.errs)
	if total <= maxShown {
		return errors.Join(l.errs...).Error()
	}
	shown := errors.Join(l.errs[:maxShown]...)
	return fmt.Sprintf("%v\nand %d more (%d errors in total)", shown, total-maxShown, total)
}
