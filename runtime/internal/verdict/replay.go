package verdict

import (
	"fmt"
	"net/http"
)

// ReplayFacts describes a retry whose key has a stored response. Config.Authorize has accepted the retry
// if the application has set that hook, and the retry has the same path, query and body as the first request.
type ReplayFacts struct {
	// Status is the status of the stored response.
	Status int
	// HasData is true if the stored response is a success with a body.
	HasData bool
	// IsOmitted is true if the record lacks the body, because it was large.
	IsOmitted bool
	// HadSecrets is true if the first response had storage credentials. They are never stored.
	HadSecrets bool
	// IsIncomplete is true if the response is the success of an Iceberg operation, and the record lacks its
	// body, or lacks credentials that the client needs.
	IsIncomplete bool

	// IsOpaque is true for an operation that Iceberg's spec does not have.
	IsOpaque bool
	// HandlerMayAuthenticate is true for such an operation of a catalog if the retry has credentials, but no
	// middleware has named its principal. The check of the credentials may then be in the handler.
	HandlerMayAuthenticate bool
	// MisreadsRefusal is true if the client would conclude from a 4xx that its applied request has failed. After a
	// commit, it would delete live files. For an unknown effect, the caller may lack only the right to load the object.
	MisreadsRefusal bool
	// IsDelete is true if the method is DELETE, as for a drop.
	IsDelete bool
	// IsPlan is true for the planning of a scan, and IsStaged for createTable with "stage-create". Such
	// requests leave the catalog unchanged.
	IsPlan, IsStaged bool
	// DeletesAfterAnyError is true for a commit to tables from DuckDB 1.4 or 1.5, to which a proxy has added
	// the key. These versions keep their files only after a success.
	DeletesAfterAnyError bool

	// IsAuthorized is true if the application has set Config.Authorize, and the request has a principal or the guard
	// cannot send subrequests. The guard then sends one only for an incomplete record.
	IsAuthorized bool
	Caller       Caller
	// LacksRequiredAuth is true if the spec requires authentication, and the retry has none, although the
	// first request had.
	LacksRequiredAuth bool

	// Read is the result of a subrequest with the retry's credentials, and ReadStatus is its HTTP status.
	Read       Read
	ReadStatus int
	// IsInconclusive is true if Read is ReadUnsupported although the server may have the route, as after a 400.
	IsInconclusive bool
	// ReadsObject is false if that subrequest only lists the namespaces. It is true if the subrequest loads the object of the
	// request (after a rename, under its new name), or is the nearest GET up the path.
	ReadsObject bool
	// IsSameObject is true if the subrequest has returned an object with the UUID of the stored response. For a
	// namespace, it is enough that the subrequest has returned it.
	IsSameObject bool
	// ListsNamespaces reports whether the caller can list the namespaces, and so has access to the catalog.
	ListsNamespaces func() bool
	// CanRebuild reports whether the subrequest has returned the table or view of the stored response. If the
	// first response had credentials, the catalog must also return new ones.
	CanRebuild func() bool
}

// Caller compares the sender of a retry with the sender of the first request.
type Caller int

const (
	// OtherCredentials means that the credentials differ, and no principal is known. The sender may be a
	// different client, or the first caller with a renewed token.
	OtherCredentials Caller = iota
	// NoCredentials means that the retry has no credentials, and its sender is not known to be the first caller.
	NoCredentials
	// OtherPrincipal means that the server's authentication names another principal.
	OtherPrincipal
	// FirstCaller means that the retry has the principal or the credentials of the first request.
	FirstCaller
)

// OnReplay decides whether a retry gets the stored response. A replay does not reach the handler, which may
// be the only place that checks rights. The first rule that matches wins.
//
//	Replay              the stored status and body, with Idempotency-Replayed: true
//	Rebuild             the same, with the current table or view and new credentials
//	SucceedWithoutData  200 with the body {}, or 204 for a transaction
//	Run                 the handler runs again, and the client gets its response
//	Refuse              the status in the verdict
//	KeyReused           422 IdempotencyKeyReusedException
//	TryLater            503 with Retry-After
//	StateUnknown        500 CommitStateUnknownException
//	NotReplayable       500, with the message that the request was executed before
//
//nolint:gocyclo // a flat list of named rules
func OnReplay(f ReplayFacts) Verdict {
	isSuccess := is2xx(f.Status)
	isForbidden := f.ReadStatus == http.StatusForbidden
	isUnconfirmed := f.Read == ReadFailed || f.Read == ReadDenied || f.IsInconclusive
	needsSuccess := f.DeletesAfterAnyError && isSuccess
	hasDroppedObject := f.IsDelete && f.Status == http.StatusNoContent && f.Caller == FirstCaller
	isObjectForbidden := f.Read == ReadDenied && isForbidden && f.ReadsObject
	isTokenUnchecked := f.HandlerMayAuthenticate && f.Read == ReadUnsupported

	switch {
	// This client would delete live files after any error. It has sent the commit, and it gets no data.
	case needsSuccess && f.Caller == FirstCaller && isUnconfirmed:
		return Verdict{Action: SucceedWithoutData, Reason: "success-without-read"}

	// The caller may have lost its right, and only a later subrequest can tell.
	case f.Read == ReadFailed:
		return Verdict{
			Action: TryLater, Reason: "replay-unchecked",
			Message: "This request was executed before, but a read that its replay needs has failed",
		}

	// A key belongs to its principal. A copy of the key must give no access.
	case f.Caller == OtherPrincipal:
		return Verdict{Action: KeyReused, Reason: "other-principal"}

	// The server would refuse this request if it had no key.
	case f.LacksRequiredAuth:
		f.Caller = NoCredentials
		return f.withhold()

	// The application's hook has checked the right of this retry.
	case f.IsAuthorized:
		return f.replay("authorized")

	// The subrequest has neither allowed nor refused the caller, and a later subrequest would get the same response.
	case f.IsInconclusive:
		return Verdict{
			Action: StateUnknown, Reason: "right-unknown",
			Message: "This request was executed before, but the read that checks the right to its replay has no result",
		}

	// Catalogs delete the grants of an object with the object, and then forbid its load. Without this rule,
	// the retry of a successful drop would fail.
	case hasDroppedObject && isForbidden && f.ListsNamespaces():
		return f.replay("rights-dropped-with-object")

	// Nobody has rights on a table that does not exist yet. Only the handler can check the right to create it.
	case f.IsStaged && isSuccess && isObjectForbidden:
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// The token has expired, or the right was revoked. This rule leaves out a 403 for the list of namespaces,
	// because a caller can lack that right and still have the right to its request.
	case f.Read == ReadDenied && (f.ReadsObject || !isForbidden):
		return f.reject(f.ReadStatus, "read-denied", fmt.Sprintf("%d %s", f.ReadStatus, http.StatusText(f.ReadStatus)))

	// No GET up its path shows the right to this operation. So the caller must at least have access to the catalog.
	case f.IsOpaque && f.Read == ReadDenied && f.Caller == FirstCaller:
		return f.withhold()

	// The token may have been revoked, and neither a middleware nor a subrequest shows that the server still accepts it.
	case isTokenUnchecked && f.HasData && f.Caller == FirstCaller:
		return Verdict{
			Action: StateUnknown, Reason: "caller-unchecked",
			Message: "This request was executed before; its replay needs a server that calls WithPrincipal or implements listNamespaces",
		}

	// The caller has sent the first request, and the server has not refused it since.
	case f.Caller == FirstCaller:
		return f.replay("first-caller")

	// From here on, the caller has other credentials, and must prove that it may see the response.

	// No subrequest shows the right to this response. A scan plan may depend on its caller's row filters.
	case f.IsOpaque, f.IsPlan && f.Status == http.StatusOK:
		return f.withhold()

	// The caller can load the same object, so the response shows it nothing new.
	case f.HasData && f.IsSameObject:
		return f.replay("reads-same-object")

	// The response is an error or has no body. So it is enough that the server accepts the caller.
	case !f.HasData && (f.Read != ReadUnsupported || f.ListsNamespaces()):
		return f.replay("response-without-data")
	}
	return f.withhold()
}

// replay decides the form of the response for a caller who may see it. reason says why it may.
func (f ReplayFacts) replay(reason string) Verdict {
	switch {
	// The client cannot use a table without its metadata or credentials. The spec allows a newer state.
	case f.IsIncomplete && f.CanRebuild():
		return Verdict{Action: Rebuild, Reason: reason}

	// Only the handler can give credentials for a plan or a staged table. A second run changes nothing.
	case f.IsIncomplete && (f.IsPlan || f.IsStaged):
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// The name may belong to another table now. Its credentials would let the client write to the wrong place.
	case f.IsIncomplete && f.HadSecrets:
		return Verdict{
			Action: NotReplayable, Reason: "no-new-credentials",
			Message: "the catalog returns no new credentials for the same object",
		}

	// The request must not run again, although its response is lost.
	case f.IsOmitted:
		return Verdict{Action: NotReplayable, Reason: "body-not-stored", Message: "the response was too large to be stored, or had secrets"}
	}
	return Verdict{Action: Replay, Reason: reason}
}

// withhold decides the response for a caller who has not proven its right to the stored response.
func (f ReplayFacts) withhold() Verdict {
	switch {
	// A second run changes nothing, and its handler checks the caller's right.
	case is2xx(f.Status) && (f.IsPlan || f.IsStaged):
		return Verdict{Action: Run, Reason: "harmless-rerun"}

	// The key alone must give no access.
	case f.Caller == NoCredentials:
		return f.reject(http.StatusUnauthorized, "no-credentials", "A retry needs the credentials of the first request")
	}

	// The first caller may have renewed its token. It must not conclude that the request has failed.
	return Verdict{
		Action: StateUnknown, Reason: "other-credentials",
		Message: "This request was executed before with other credentials; its response is not replayed",
	}
}

// reject returns a refusal with a 4xx, unless the request was applied and its client would misread that status.
func (f ReplayFacts) reject(status int, reason, message string) Verdict {
	if f.MisreadsRefusal && !is4xx(f.Status) {
		return Verdict{Action: StateUnknown, Reason: "refused-retry", Message: MessageRefusedRetry + message}
	}
	return Verdict{Action: Refuse, Reason: reason, Message: message, Status: status}
}
