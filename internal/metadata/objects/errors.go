package objects

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"regexp"

	"github.com/onceberg/onceberg/internal/metadata/storage"
)

const (
	// ErrInvalidName means that no object can have this name.
	ErrInvalidName = storage.Refusal("the object store rejects this name")
	// ErrNoBucket doesn't prove that a file is missing, since the server's endpoint may be wrong.
	ErrNoBucket = storage.Refusal("the bucket does not exist")
)

// ErrStalled is returned for a call that exceeded its time limit.
var ErrStalled = errors.New("the object store is not responding")

// Unknown wraps an object store failure that says nothing about the file. It hides the cause from
// errors.Is, because a missing credentials file, for example, also matches fs.ErrNotExist.
func Unknown(cause error) error { return unknownError{cause} }

type unknownError struct{ error }

var queryOfURL = regexp.MustCompile(`(https?://[^\s"?]*)\?[^\s"]*`)

// Error strips the query from every URL, because that is where Azure puts SAS tokens.
func (e unknownError) Error() string { return queryOfURL.ReplaceAllString(e.error.Error(), "$1") }

// S3Code returns the error code of an S3 response, or "". For a response without a code, the SDK
// substitutes the status name, such as "NotFound".
func S3Code(err error) string {
	var coded interface{ ErrorCode() string }
	if errors.As(err, &coded) {
		return coded.ErrorCode()
	}
	return ""
}

// S3Error converts an AWS SDK error to one of the errors in this package or package fs.
func S3Error(err error) error {
	if err == nil {
		return nil
	}
	switch S3Code(err) {
	case "NoSuchKey":
		return fs.ErrNotExist
	case "PreconditionFailed":
		return fs.ErrExist
	case "NoSuchBucket":
		return ErrNoBucket
	case "InvalidBucketName", "KeyTooLongError", "XMinioInvalidObjectName", "XMinioInvalidResourceName":
		return ErrInvalidName
	case "AccessDenied", "AllAccessDisabled", "Forbidden", "InvalidAccessKeyId", "SignatureDoesNotMatch", "ExpiredToken", "InvalidToken",
		"KMS.NotFoundException", "KMS.DisabledException",
		"PermanentRedirect", "AuthorizationHeaderMalformed": // the last two indicate the wrong region
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	// These are transient, even if their status suggests a permanent rejection.
	case "RequestTimeout", "IncompleteBody", "BadDigest", "RequestTimeTooSkewed", "IDPCommunicationError",
		"SlowDown", "Throttling", "ThrottlingException", "KMS.ThrottlingException":
		return Unknown(err)
	}
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) {
		return StatusError(response.HTTPStatusCode(), err)
	}
	return Unknown(err)
}

// StatusError classifies an error that has no known code by its HTTP status. A permanent rejection
// must not be reported as an outage, or clients would retry forever. A 404 is inconclusive, because
// a gateway may send it while the store restarts.
func StatusError(status int, err error) error {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden:
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	case http.StatusMovedPermanently, http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusLengthRequired,
		http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity, http.StatusNotImplemented:
		return fmt.Errorf("%w: %w", storage.ErrRejected, err)
	}
	return Unknown(err)
}
