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
	ErrInvalidName = storage.Refusal("the object store does not accept this name")
	// ErrNoBucket does not prove that a file is missing: the server may have a wrong endpoint.
	ErrNoBucket = storage.Refusal("the bucket does not exist")
)

// ErrStalled is the error of a call that has exceeded its time limit.
var ErrStalled = errors.New("the object store does not respond")

// Unknown marks a failure of an object store that says nothing about the file. It hides the cause from errors.Is:
// a missing file with credentials, for example, is an fs.ErrNotExist too.
func Unknown(cause error) error { return unknownError{cause} }

type unknownError struct{ error }

var queryOfURL = regexp.MustCompile(`(https?://[^\s"?]*)\?[^\s"]*`)

// Error leaves out the query of each URL, because a SAS token of Azure is a part of that query.
func (e unknownError) Error() string { return queryOfURL.ReplaceAllString(e.error.Error(), "$1") }

// S3Code returns the error code in a response of S3, or an empty text. For a response without a code, the SDK uses the name
// of the status, such as "NotFound".
func S3Code(err error) string {
	var coded interface{ ErrorCode() string }
	if errors.As(err, &coded) {
		return coded.ErrorCode()
	}
	return ""
}

// S3Error converts an error of Amazon's SDK to an error of this package or of package fs.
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
		"PermanentRedirect", "AuthorizationHeaderMalformed": // the last two mean a wrong region
		return fmt.Errorf("%w: %w", fs.ErrPermission, err)
	case "RequestTimeout", "IncompleteBody", "BadDigest", "RequestTimeTooSkewed", "IDPCommunicationError",
		"SlowDown", "Throttling", "ThrottlingException", "KMS.ThrottlingException": // these can have the status of a permanent refusal
		return Unknown(err)
	}
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) {
		return StatusError(response.HTTPStatusCode(), err)
	}
	return Unknown(err)
}

// StatusError converts an error without a known code by the status of its response. A permanent refusal is no outage,
// because clients would repeat their request for ever. A 404 may come from a gateway while the store restarts.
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
