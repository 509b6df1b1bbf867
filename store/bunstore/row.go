package bunstore

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/uptrace/bun"

	"github.com/onceberg/onceberg/store"
)

// table is the name of the records table.
const table = "iceberg_idempotency_key_meta"

// row is a row of the records table. No column has a default, and zero is not stored as NULL.
type row struct {
	bun.BaseModel `bun:"table:iceberg_idempotency_key_meta,alias:r"`

	Key            string  `bun:"idempotency_key,pk"`
	Operation      string  `bun:"operation_binding"`
	Principal      string  `bun:"principal_hash"`
	Request        string  `bun:"request_hash"`
	Owner          string  `bun:"owner"`
	Attempt        int64   `bun:"attempt"`
	LeaseExpiresAt *int64  `bun:"lease_expires_at"`
	Status         *int64  `bun:"http_status"`
	Header         *string `bun:"response_headers"`
	Encoding       *string `bun:"response_encoding"`
	Payload        []byte  `bun:"response_summary"`
	Audit          string  `bun:"audit_info"`
	CreatedAt      int64   `bun:"created_at"`
	FinalizedAt    *int64  `bun:"finalized_at"`
	ExpiresAt      int64   `bun:"expires_at"`

	ReadAt    int64 `bun:"read_at,scanonly"` // database time when the row was read
	MayBeLost bool  `bun:"-"`                // the row may be visible before it is durable
	// On PostgreSQL, Writer is the low 32 bits of the ID of the transaction that wrote the row, and
	// all transactions below Horizon had ended when it was read. Elsewhere both are zero.
	Writer, Horizon int64 `bun:"-"`
}

// expired reports whether the row has expired and must be treated as absent.
func (r *row) expired() bool { return r.ExpiresAt <= r.ReadAt }

// leaseExpired reports whether the row is a reservation whose lease has expired.
func (r *row) leaseExpired() bool {
	return r.Status == nil && r.LeaseExpiresAt != nil && *r.LeaseExpiresAt <= r.ReadAt
}

// ownedBy reports whether the token reserved or finalized the row.
func (r *row) ownedBy(token store.Token) bool { return r.Owner == string(token) }

// decode converts the row to a record. If a column is invalid, it returns a store.ErrCorrupt that
// names the column but omits its value.
func (r *row) decode() (*store.Record, error) {
	rec := &store.Record{
		Key:       r.Key,
		Token:     store.Token(r.Owner),
		CreatedAt: time.UnixMilli(r.CreatedAt).UTC(),
		ExpiresAt: time.UnixMilli(r.ExpiresAt).UTC(),
		Audit:     r.Audit,
	}
	rec.Binding.Operation = r.Operation
	switch {
	case r.Key == "":
		return nil, corruptError("idempotency_key", "empty")
	case r.Owner == "":
		return nil, corruptError("owner", "empty")
	case !decodeHash(r.Principal, &rec.Binding.Principal):
		return nil, corruptError("principal_hash", "not a hex-encoded SHA-256 hash")
	case !decodeHash(r.Request, &rec.Binding.Request):
		return nil, corruptError("request_hash", "not a hex-encoded SHA-256 hash")
	}
	decode := r.decodeFinal
	if r.Status == nil {
		decode = r.decodeReservation
	}
	if err := decode(rec); err != nil {
		return nil, err
	}
	return rec, nil
}

func (r *row) decodeReservation(rec *store.Record) error {
	switch {
	case r.FinalizedAt != nil:
		return corruptError("finalized_at", "set, but http_status is missing")
	case r.Header != nil || r.Encoding != nil || len(r.Payload) > 0:
		return corruptError("http_status", "missing, but the record contains a response")
	case r.LeaseExpiresAt == nil:
		return corruptError("lease_expires_at", "missing from a reservation")
	}
	rec.LeaseExpiresAt = time.UnixMilli(*r.LeaseExpiresAt).UTC()
	rec.LeaseExpired = r.leaseExpired()
	return nil
}

func (r *row) decodeFinal(rec *store.Record) error {
	for column, missing := range map[string]bool{
		"finalized_at":      r.FinalizedAt == nil,
		"response_encoding": r.Encoding == nil,
		"response_headers":  r.Header == nil,
		"response_summary":  r.Payload == nil, // an empty payload is not NULL
	} {
		if missing {
			return corruptError(column, "missing, but http_status is set")
		}
	}
	header, err := decodeHeader(*r.Header)
	if err != nil {
		return corruptError("response_headers", err.Error())
	}
	rec.FinalizedAt = time.UnixMilli(*r.FinalizedAt).UTC()
	rec.Outcome = &store.Outcome{Status: int(*r.Status), Header: header, Kind: store.Kind(*r.Encoding), Payload: r.Payload}
	return rec.Outcome.Validate()
}

func corruptError(column, problem string) error {
	return fmt.Errorf("%w: column %s: %s", store.ErrCorrupt, column, problem)
}

// decodeHash parses the output of Hash.String, and returns false for any other text.
func decodeHash(text string, into *store.Hash) bool {
	if len(text) != hex.EncodedLen(len(into)) || strings.ToLower(text) != text {
		return false
	}
	_, err := hex.Decode(into[:], []byte(text))
	return err == nil
}
