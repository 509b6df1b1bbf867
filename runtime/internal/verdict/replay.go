package verdict

import (
	"fmt"
	"net/http"
)

// ReplayFacts describes a retry whose key has a stored response. The retry has the same path, query
// and body as the first request, and has passed Config.Authorize if that hook is set.
type ReplayFacts struct {
	// Status is the status of the stored response.
	Status int
	// HasData is true if the stored response is a success with a body.
	HasData bool
	// IsOmitted is true if the body was left out of the record because of its size or its secrets.
	IsOmitted bool
	// HadSecrets is true if the first response contained storage credentials, which are never
	// stored.
	HadSecrets bool
	// IsIncomplete is true for a successful Iceberg operation whose record lacks the body,
	// credentials that the client needs, or this caller's read restrictions and labels.
	IsIncomplete bool

	// IsOpaque is true for an operation outside the Iceberg spec.
	IsOpaque bool
	// HandlerMayAuthenticate is true for such an operation on a catalog if the retry carries
	// credentials but no middleware set a principal, so the handler itself may check them.
	HandlerMayAuthenticate bool
	// SkipsAuthentication is true if the first attempt was authenticated behind the guard, and nothing
	// has authenticated the retry.
	SkipsAuthentication bool
	// MisreadsRefusal is true if the client would conclude from a 4xx that its applied request
	// failed. After a commit it would delete live files. For an operation with an unknown effect,
	// the caller may merely lack permission to load the object.
	MisreadsRefusal bool
	// IsDelete is true if the method is DELETE, as for a drop.
	IsDelete bool
	// IsPlan is true for scan planning, and IsStaged for createTable with "stage-create". Neither
	// changes the catalog.
	IsPlan, IsStaged bool
	// AcceptsBareSuccess is true for a table commit from DuckDB, whose key was added by a proxy. It
	// needs no table in a successful response.
	AcceptsBareSuccess bool

	// IsAuthorized is true if Config.Authorize is set, and either the request has a principal or
	// the guard cannot send subrequests to a catalog. It then sends one only to complete a record.
	IsAuthorized bool
	Caller       Caller
	// LacksRequiredAuth is true if the spec requires authentication and the retry, unlike the first
	// request, has none.
	LacksRequiredAuth bool

	// Read is the result of a subrequest with the retry's credentials, and ReadStatus is its HTTP
	// status.
	Read       Read
	ReadStatus int
	// IsInconclusive is true if Read is ReadUnsupported but the route may exist, as after a 400.
	IsInconclusive bool
	// ReadsObject is true if that subrequest loads the request's object (under its new name, after
	// a rename) or is the nearest GET up the path. It is false if it only lists namespaces.
	ReadsObject bool
	// IsSameObject is true if the subrequest returned an object with the stored response's UUID. A
	// namespace has no UUID, so it must have the stored properties instead.
	IsSameObject bool
	// ListsNamespaces reports whether the caller can list namespaces, which shows that it has
	// access to the catalog.
	ListsNamespaces func() bool
	// CanRebuild reports whether the subrequest returned the stored response's table or view. If
	// the first response contained credentials, the catalog must also return new ones.
	CanRebuild func() bool
}

// Caller compares the sender of a retry with the sender of the first request.
type Caller int

const (
	// OtherCredentials means that the credentials differ and no principal is known. The sender may
	// be a different client, or the first caller with a refreshed token.
	OtherCredentials Caller = iota
	// NoCredentials means that the retry has no credentials and is not known to come from the first
	// caller.
	NoCredentials
	// OtherPrincipal means that the server authenticated a different principal.
	OtherPrincipal
	// FirstCaller means that the retry has the principal or the credentials of the first request.
	FirstCaller
)

// OnReplay decides whether a retry gets the stored response. A replay bypasses the handler, which
// may be the only place that checks permissions. The first matching rule wins.
//
//	Replay              the stored status and body, with Idempotency-Replayed: true
//	Rebuild             the same, with the table or view as the caller's own load returns it
//	SucceedWithoutData  200 with the body {}, or 204 for a transaction
//	Run                 the handler runs again, and the client gets its response
//	Refuse              the status in the verdict
//	KeyReused           422 IdempotencyKeyReusedException
//	TryLater            503 with Retry-After
//	StateUnknown        500 CommitStateUnknownException
//	NotReplayable       500, saying that the request was already executed
//
//nolint:gocyclo // a flat list of named rules
func OnReplay(f ReplayFacts) Verdict {
	isSuccess := is2xx(f.Status)
	isForbidden := f.ReadStatus == http.StatusForbidden
	isUnconfirmed := f.Read == ReadFailed || f.Read == ReadDenied || f.IsInconclusive || f.SkipsAuthentication
	needsSuccess := f.AcceptsBareSuccess && isSuccess
	revealsNothing := !f.HasData && !f.IsOpaque
	hasDroppedObject := f.IsDelete && f.Status == http.StatusNoContent && f.Caller == FirstCaller
	isObjectForbidden := f.Read == ReadDenied && isForbidden && f.ReadsObject
	isTokenUnchecked := f.SkipsAuthentication || (f.HandlerMayAuthenticate && f.Read == ReadUnsupported && f.HasData)

	switch {
	// After an error, this client would report a false failure or delete live files. It sent the
	// original commit, and the response reveals no data.
	case needsSuccess && f.Caller == FirstCaller && isUnconfirmed:
		return Verdict{Action: SucceedWithoutData, Reason: "success-without-read"}

	// The caller's permission may have been revoked, and only a later subrequest can tell.
	case f.Read == ReadFailed:
		return Verdict{
			Action: TryLater, Reason: "replay-unchecked",
			Message: "This request was already executed, but a subrequest needed to replay its response failed",
		}

	// A key belongs to its principal. Copying the key must not grant access.
	case f.Caller == OtherPrincipal:
		return Verdict{Action: KeyReused, Reason: "other-principal"}

	// The server would reject this request if it had no key.
	case f.LacksRequiredAuth:
		f.Caller = NoCredentials
		return f.withhold()

	// The application's hook has authorized this retry, but it can't tell whose response this is.
	case f.IsAuthorized && (f.Caller == FirstCaller || revealsNothing):
		return f.replay("authorized")
	case f.IsAuthorized && needsSuccess: // its token may have been refreshed
		return Verdict{Action: SucceedWithoutData, Reason: "success-without-read"}

	// The subrequest neither allowed nor rejected the caller, and repeating it would give the same
	// result.
	case f.IsInconclusive:
		return Verdict{
			Action: StateUnknown, Reason: "right-unknown",
			Message: "This request was already executed, but the subrequest that checks permission to replay its response was inconclusive",
		}

	// Catalogs delete an object's grants along with the object, and then forbid loading it. Without
	// this rule, the retry of a successful drop would fail.
	case hasDroppedObject && isForbidden && f.ListsNamespaces():
		return f.replay("rights-dropped-with-object")

	// Nobody has permissions on a table that doesn't exist yet, so only the handler can check
	// whether the caller may create it.
	case f.IsStaged && isSuccess && isObjectForbidden:
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// The token expired or the permission was revoked. A 403 for listing namespaces doesn't count,
	// because a caller can lack that permission and still be allowed to make its request.
	case f.Read == ReadDenied && (f.ReadsObject || !isForbidden):
		return f.reject(f.ReadStatus, "read-denied", fmt.Sprintf("%d %s", f.ReadStatus, http.StatusText(f.ReadStatus)))

	// No GET up the path can show permission for this operation, so the caller must at least have
	// access to the catalog.
	case f.IsOpaque && f.Read == ReadDenied && f.Caller == FirstCaller:
		return f.withhold()

	// The token may have been revoked, and neither middleware nor a subrequest shows that the
	// server still accepts it.
	case isTokenUnchecked && f.Caller == FirstCaller:
		return Verdict{Action: StateUnknown, Reason: "caller-unchecked", Message: MessageCallerUnchecked}

	// The caller sent the first request, and the server hasn't rejected it since.
	case f.Caller == FirstCaller:
		return f.replay("first-caller")

	// From here on the caller has different credentials and must prove that it may see the
	// response.

	// No subrequest can show permission to see this response. A scan plan may depend on its
	// caller's row filters.
	case f.IsOpaque, f.IsPlan && f.Status == http.StatusOK:
		return f.withhold()

	// The caller can load the same object, so the response reveals nothing new.
	case f.HasData && f.IsSameObject:
		return f.replay("reads-same-object")

	// The response is an error or has no body, so it is enough that the server accepts the caller.
	case !f.HasData && (f.Read != ReadUnsupported || f.ListsNamespaces()):
		return f.replay("response-without-data")
	}
	return f.withhold()
}

// FileUnavailable replaces NotReplayable while the response's metadata file may still exist.
var FileUnavailable = Verdict{
	Action: TryLater, Reason: "replay-unchecked",
	Message: "This request was already executed, but the metadata file needed to replay its response could not be read",
}

// replay decides what to send to a caller that may see the response; reason says why it may.
func (f ReplayFacts) replay(reason string) Verdict {
	switch {
	// The client can't use a table without its metadata, credentials and restrictions, and the spec
	// allows returning a newer state.
	case f.IsIncomplete && f.CanRebuild():
		return Verdict{Action: Rebuild, Reason: reason}

	// Only the handler can issue credentials for a plan or staged table, and a rerun changes
	// nothing.
	case f.IsIncomplete && (f.IsPlan || f.IsStaged):
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// After an error, this client would delete the files of a table that may only have been renamed.
	case f.IsOmitted && f.AcceptsBareSuccess && is2xx(f.Status) && f.Caller == FirstCaller:
		return Verdict{Action: SucceedWithoutData, Reason: "success-without-read"}

	// The name may now belong to a different table, whose credentials would let the client write to
	// the wrong place.
	case f.IsIncomplete && f.HadSecrets:
		return Verdict{
			Action: NotReplayable, Reason: "no-new-credentials",
			Message: "the catalog did not return new credentials for the same object",
		}

	// The request must not run again, even though its response is lost.
	case f.IsOmitted:
		return Verdict{Action: NotReplayable, Reason: "body-not-stored", Message: "the response was too large to store or contained secrets"}
	}
	return Verdict{Action: Replay, Reason: reason}
}

// withhold decides what to send to a caller that hasn't proven it may see the stored response.
func (f ReplayFacts) withhold() Verdict {
	switch {
	// A rerun changes nothing, and lets the handler check the caller's permissions.
	case is2xx(f.Status) && (f.IsPlan || f.IsStaged):
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// The key alone must not grant access.
	case f.Caller == NoCredentials:
		return f.reject(http.StatusUnauthorized, "no-credentials", "A retry must include the credentials of the original request")
	}

	// This may be the first caller with a refreshed token, so don't imply that the request failed.
	return Verdict{
		Action: StateUnknown, Reason: "other-credentials",
		Message: "This request was already executed with different credentials, so its response was not replayed",
	}
}

// reject returns a verdict with the given 4xx status, unless the request was applied and the client
// would misread that status.
func (f ReplayFacts) reject(status int, reason, message string) Verdict {
	if f.MisreadsRefusal && !is4xx(f.Status) {
		return Verdict{Action: StateUnknown, Reason: "refused-retry", Message: MessageRefusedRetry + message}
	}
	return Verdict{Action: Refuse, Reason: reason, Message: message, Status: status}
}
