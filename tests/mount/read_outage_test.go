package mount

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/onceberg/onceberg/runtime"
)

func TestDatabaseOutageStatus(t *testing.T) {
	outage := fmt.Errorf("load: %w", fullDiskError{errors.New("the secret disk is full")})
	forEach(t, versions, func(t *testing.T, v version) {
		s := setup{v, newSQLGuard(t, runtime.Config{}), false, true}
		for _, errorHandler := range []func(http.ResponseWriter, error){nil, mapsAllTo(500)} {
			header := s.expect(t, s.newTeam(outage, errorHandler), loadTable, "503 ServiceUnavailableException")
			if got := header.Get("Retry-After"); got != "1" {
				t.Errorf("Retry-After is %q, want 1", got)
			}
		}

		// The application's own choice stays.
		s.expect(t, s.newTeam(outage, mapsAllTo(502)), loadTable, "502 ")
		s.expect(t, s.newTeam(&runtime.Error{Status: 500, Type: "OwnException", Cause: outage}, nil), loadTable, "500 OwnException")

		s.expect(t, s.newTeam(errUnknown, nil), loadTable, "500 InternalServerException")
		s.expect(t, s.newTeam(io.ErrUnexpectedEOF, nil), loadTable, "500 InternalServerException")

		// In two-phase mode, the change may have been applied before the outage.
		s.expect(t, s.newTeam(outage, nil), dropTable, "500 InternalServerException")
		s.expect(t, s.newTeam(outage, nil), updateTable, "500 CommitStateUnknownException")
	})
}

func TestApplicationHandlesDatabaseOutage(t *testing.T) {
	outage := fullDiskError{errors.New("the secret disk is full")}
	forEach(t, versions, func(t *testing.T, v version) {
		s := setup{v, newSQLGuard(t, runtime.Config{}), false, true}
		for mapped, want := range map[int]string{429: "429 ", 500: "503 ", 502: "502 ", 503: "503 ", 504: "504 "} {
			a := s.newTeam(outage, nil)
			a.around = func(_ http.ResponseWriter, next func() error) error {
				if err := next(); !errors.Is(err, outage) {
					t.Errorf("the middleware received %v, want %v", err, outage)
				}
				return v.httpError(mapped, "mapped")
			}
			s.expect(t, a, loadTable, want)
		}

		a := s.newTeam(outage, func(w http.ResponseWriter, _ error) {
			w.Header().Set("X-Incident", "7")
			w.WriteHeader(http.StatusInternalServerError)
		})
		if header := s.expect(t, a, loadTable, "503 "); header.Get("X-Incident") != "7" {
			t.Errorf("the error handler's header is missing: %v", header)
		}
	})
}
