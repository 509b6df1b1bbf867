//go:build interop

package interop_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/client/clienttest"
	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit/plaincatalog"
	"github.com/onceberg/onceberg/store/sqlstore"
)

// plainFault disrupts one request to a plainServer. It loses the response, except in the timeout
// and plan cases.
type plainFault struct {
	selects func(*http.Request) bool
	skips   int32 // how many selected requests pass before the fault

	timesOutBefore bool // the handler makes no change, and returns silently at its deadline
	timesOutAfter  bool // the handler makes its change, and the timeout middleware sends 503
	before, after  func(*plainServer, plaincatalog.Name) error

	needsCredentials, plansScans bool
}

var plainFaults = map[string]plainFault{
	"lost":    {selects: addsSnapshot, skips: 1},
	"timeout": {selects: addsSnapshot, skips: 1, timesOutAfter: true},
	"silence": {selects: addsSnapshot, skips: 1, timesOutBefore: true},
	"token":   {selects: addsSnapshot, skips: 1, after: expireTokens},
	"large":   {selects: addsSnapshot, skips: 1, before: growMetadata},
	"drop":    {selects: hasRoute(http.MethodDelete, ""), after: crashAndCreateTable},
	"create":  {selects: hasRoute(http.MethodPost, "/tables"), needsCredentials: true},
	"plan":    {selects: hasRoute(http.MethodPost, "/plan"), plansScans: true},
}

func addsSnapshot(r *http.Request) bool {
	body, _ := io.ReadAll(r.Body)
	return bytes.Contains(body, []byte("add-snapshot"))
}

func hasRoute(method, pathEnd string) func(*http.Request) bool {
	return func(r *http.Request) bool { return r.Method == method && strings.HasSuffix(r.URL.Path, pathEnd) }
}

func (s *plainServer) chooseFault(r *http.Request) clienttest.Fault {
	if !s.fault.selects(r) {
		return clienttest.Fault{}
	}
	if s.matches.Add(1) != s.fault.skips+1 {
		return clienttest.Fault{}
	}
	s.isArmed.Store(true)
	// Java sends no key for a plan, but DuckDB's main branch sends a UUIDv4.
	if s.fault.plansScans {
		r.Header.Set("Idempotency-Key", uuid.NewString())
	}
	if s.fault.plansScans || s.fault.timesOutBefore || s.fault.timesOutAfter {
		return clienttest.Fault{}
	}
	return clienttest.Fault{Kind: clienttest.DropResponse}
}

func expireTokens(s *plainServer, _ plaincatalog.Name) error {
	s.ExpireTokens()
	return nil
}

// growMetadata adds 4 MB to the metadata of a table.
func growMetadata(s *plainServer, name plaincatalog.Name) error {
	noise := make([]byte, 2_000_000)
	rand.Read(noise)
	return s.change(s.UpdateTable, name, fmt.Sprintf(`{"requirements":[],"updates":[{"action":"set-properties","updates":{"noise":"%x"}}]}`, noise))
}

// crashAndCreateTable replaces the node while its handler is running. The new node gets a copy of
// the records in which the key is reserved but never finalized. Another user then recreates the
// table.
func crashAndCreateTable(s *plainServer, name plaincatalog.Name) error {
	db, err := sqlstore.OpenDB(s.t.Context(), "sqlite:"+s.recordsFile(), sqlstore.Options{})
	if err != nil {
		return err
	}
	defer db.Close()
	copied := s.recordsFile() + ".crashed"
	if _, err := db.Exec("VACUUM INTO ?", copied); err != nil {
		return err
	}
	return errors.Join(s.startNode(copied), s.change(s.CreateTable, name, fmt.Sprintf(`{"name":%q,"schema":{"type":"struct","fields":[
		{"id":1,"name":"id","type":"long","required":true}, {"id":2,"name":"data","type":"string","required":false}]}}`, name.Table)))
}

// change calls a handler as another user.
func (s *plainServer) change(handle plaincatalog.Handler, name plaincatalog.Name, body string) error {
	if status, response := handle(s.t.Context(), plaincatalog.Request{Name: name, Body: []byte(body)}); status != http.StatusOK {
		return fmt.Errorf("change %v: %v", name, response)
	}
	return nil
}

// checkAfterFault checks that the fault was injected, and that the records are small and contain no
// storage credentials.
func (s *plainServer) checkAfterFault() {
	if s.matches.Load() <= s.fault.skips || s.isArmed.Load() {
		s.t.Errorf("%s: the fault never fired", s.name)
	}
	if !s.isProtected {
		return
	}
	db, err := sqlstore.OpenDB(context.Background(), "sqlite:"+s.recordsFile(), sqlstore.Options{})
	if err != nil {
		s.report(err)
		return
	}
	defer db.Close()
	var outcomes []string
	s.report(db.NewRaw(`SELECT concat(response_headers, response_summary) FROM iceberg_idempotency_key_meta ORDER BY created_at`).
		Scan(context.Background(), &outcomes))
	var sizes []int
	for _, outcome := range outcomes {
		if sizes = append(sizes, len(outcome)); len(outcome) > 10_000 || strings.Contains(outcome, testminio.SecretKey) {
			s.t.Errorf("%s: a record has %d bytes, want at most 10000 and no secret key: %.1000q", s.name, len(outcome), outcome)
		}
	}
	s.t.Logf("%s: %d attempts; bytes of the stored outcomes: %v", s.name, s.matches.Load()-s.fault.skips, sizes)
}
