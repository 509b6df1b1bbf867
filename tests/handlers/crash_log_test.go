package handlers

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// TestLogAfterCrash copies the database while a function runs. The copy has what a crash would leave.
func TestLogAfterCrash(t *testing.T) {
	t.Parallel()
	const request = "POST /v1/namespaces/n/properties {}"
	for _, modes := range [][2]runtime.Mode{
		{runtime.ModeTwoPhase, runtime.ModeTwoPhase},
		{runtime.ModeTransactional, runtime.ModeTransactional},
		{runtime.ModeTransactional, runtime.ModeTwoPhase},
	} {
		running, crashed := filepath.Join(t.TempDir(), "keys.db"), filepath.Join(t.TempDir(), "keys.db")
		key := uuid.Must(uuid.NewV7()).String()
		var log bytes.Buffer
		config := runtime.Config{
			Mode: modes[0], Lease: 10 * time.Minute, ExecutionTimeout: 10 * time.Minute, WaitTimeout: time.Millisecond,
			Logger: slog.New(slog.NewJSONHandler(&log, nil)),
		}
		api := generated.API{UpdateProperties: func(context.Context, generated.UpdatePropertiesInput) (*generated.UpdateNamespacePropertiesResponse, error) {
			_, err := openSQLite(t, running).Exec("VACUUM INTO ?", crashed)
			return &generated.UpdateNamespacePropertiesResponse{}, err
		}}
		if got := respond(generated.Handler(api, openGuard(t, running, config)), request, "Idempotency-Key", key); got.Code != http.StatusOK {
			t.Fatalf("%v: the request returned %d, want 200; log: %s", modes, got.Code, &log)
		}

		config.Mode = modes[1]
		api.UpdateProperties = empty
		restarted := generated.Handler(api, openGuard(t, crashed, config))
		log.Reset()
		respond(restarted, request, "Idempotency-Key", key)
		var refusal struct {
			Rule      string
			LeaseEnds time.Time `json:"lease-ends"`
		}
		var leaseEnd int64
		db := openSQLite(t, crashed)
		err := errors.Join(
			json.Unmarshal(log.Bytes(), &refusal),
			db.QueryRow("SELECT lease_expires_at FROM iceberg_idempotency_key_meta WHERE idempotency_key = ?", key).Scan(&leaseEnd))
		if err != nil || refusal.Rule != "in-progress" || refusal.LeaseEnds.UnixMilli() != leaseEnd {
			t.Errorf("%v: want an in-progress log entry with lease end %v (error: %v), got: %s", modes, time.UnixMilli(leaseEnd), err, &log)
		}

		if _, err := db.Exec("UPDATE iceberg_idempotency_key_meta SET created_at = created_at - 660000, lease_expires_at = lease_expires_at - 660000"); err != nil {
			t.Fatal(err)
		}
		respond(restarted, request, "Idempotency-Key", key)
		if strings.Count(log.String(), `"key taken over from a lost attempt","operation":"updateProperties","key":"`+key) != 1 {
			t.Errorf("%v: want one line about the takeover in %s", modes, &log)
		}
	}
}

func openSQLite(t *testing.T, file string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", file+"?_pragma=busy_timeout(600000)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}
