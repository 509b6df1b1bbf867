package bunstore

import (
	"strings"
	"time"

	"github.com/onceberg/onceberg/internal/database/sqlpool"
	"github.com/onceberg/onceberg/internal/wire/keytime"
	"github.com/onceberg/onceberg/store"
)

// arguments holds the statements' named arguments. Times and durations are in milliseconds, and
// durations count from the database's current time.
type arguments struct {
	Key         string
	KeyTime     int64 // see keyTime
	Operation   string
	Principal   string
	Request     string
	Owner       string
	NewOwner    string
	Attempt     int64 // 1 if the attempt can be applied without its record, otherwise 0
	OldLeaseEnd int64
	Lease       int64
	Status      int64
	Header      string
	Encoding    string
	Payload     []byte
	Audit       string
	Marker      string // see reservation.marker
	Retain      int64
	Limit       int64
	Horizon     int64 // see row.Horizon
	IsRepaired  bool  // the store has just reset the MySQL session's settings
}

func (a *arguments) named(p *sqlpool.Pool) sqlpool.Args {
	return sqlpool.Args{
		"key": a.Key, "key_time": a.KeyTime, "operation": p.Text(a.Operation), "principal": a.Principal, "request": a.Request,
		"owner": a.Owner, "new_owner": a.NewOwner, "attempt": a.Attempt, "old_lease_end": a.OldLeaseEnd, "lease": a.Lease,
		"status": a.Status, "header": p.Text(a.Header), "encoding": a.Encoding, "payload": a.Payload, "audit": p.Text(a.Audit),
		"marker": a.Marker, "retain": a.Retain, "limit": a.Limit, "horizon": a.Horizon, "true": true,
		"is_repaired": a.IsRepaired,
	}
}

// setOutcome sets the arguments for finalizing a record.
func (a *arguments) setOutcome(outcome store.Outcome, retain time.Duration) (err error) {
	if err := outcome.Validate(); err != nil {
		return err
	}

	a.Status = int64(outcome.Status)
	a.Encoding = string(outcome.Kind)
	a.Retain = retain.Milliseconds()
	a.Payload = outcome.Payload
	if a.Payload == nil {
		a.Payload = []byte{} // an empty payload is not NULL
	}
	a.Header, err = encodeHeader(outcome.Header)
	return err
}

// reservationRow returns the arguments for inserting a reservation. The row never expires before
// its lease does, so that a short retention can't end a running attempt.
func reservationRow(claim store.Claim) *arguments {
	return &arguments{
		Key:       claim.Key,
		KeyTime:   keyTime(claim.Key),
		Operation: replaceInvalidText(claim.Binding.Operation),
		Principal: claim.Binding.Principal.String(),
		Request:   claim.Binding.Request.String(),
		Owner:     string(claim.Token),
		Audit:     replaceInvalidText(claim.Audit),
		Lease:     claim.Lease.Milliseconds(),
		Retain:    max(claim.Retain, claim.Lease).Milliseconds(),
	}
}

// replaceInvalidText replaces NULs and invalid UTF-8, which some databases reject in text columns.
// Names in request paths can contain any byte.
func replaceInvalidText(s string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(s, "\x00", "\ufffd"), "\ufffd")
}

// keyTime returns a UUIDv7 key's timestamp in Unix milliseconds, or 0 for any other key.
func keyTime(key string) int64 {
	created, ok := keytime.Of(key)
	if !ok {
		return 0
	}
	return created.UnixMilli()
}
