package vending

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/onceberg/onceberg/internal/metadata/fault"
)

const (
	// maxSessions is the number of sessions to cache. Each takes a few KiB.
	maxSessions = 4096
	stsTimeout  = 10 * time.Second
)

type sessionKey struct{ principal, policy string }

// session is a set of temporary credentials.
type session struct {
	accessKey, secretKey, token string
	expires, reuseUntil         time.Time
}

// session returns credentials with at least three quarters of their lifetime left. They are cached
// because STS is rate limited. Java's client refreshes in the last five minutes, so it always gets
// new ones.
func (s *S3) session(ctx context.Context, key sessionKey) (session, error) {
	now := s.config.Now()
	if cached, ok := s.sessions.Get(key); ok && now.Before(cached.reuseUntil) {
		return cached, nil
	}
	in := &sts.AssumeRoleInput{
		RoleArn: &s.config.Role, RoleSessionName: aws.String(sessionName(key.principal)), Policy: &key.policy,
		DurationSeconds: aws.Int32(int32(s.config.Lifetime / time.Second)),
	}
	if s.config.ExternalID != "" {
		in.ExternalId = &s.config.ExternalID
	}
	ctx, cancel := context.WithTimeout(ctx, stsTimeout)
	defer cancel()
	out, err := s.sts.AssumeRole(ctx, in)
	if err != nil {
		return session{}, fmt.Errorf("assume role %s: %w", s.config.Role, err)
	}
	c := out.Credentials
	if c == nil || c.AccessKeyId == nil || c.SecretAccessKey == nil || c.SessionToken == nil || c.Expiration == nil {
		return session{}, errors.New("the STS response has missing or incomplete credentials")
	}
	issued := session{*c.AccessKeyId, *c.SecretAccessKey, *c.SessionToken, *c.Expiration, now.Add(c.Expiration.Sub(now) / 4)}
	s.sessions.Add(key, issued)
	return issued, nil
}

var notInSessionName = regexp.MustCompile(`[^\w+=,.@-]`)

// sessionName returns the name under which a principal appears in the object store's audit log.
func sessionName(principal string) string {
	name := "onceberg-" + notInSessionName.ReplaceAllString(principal, "_")
	return name[:min(len(name), 64)]
}

// forbiddenError returns the error for a location that can't be expressed in a policy.
func forbiddenError(location string, reason error) error {
	return fault.New(fault.Forbidden, "Cannot issue credentials for %s: %w", location, reason)
}

var percentage = regexp.MustCompile(`consumes (\d+%)`)

// packedSizeError explains a PackedPolicyTooLarge error. AWS doesn't document how it compresses
// policies, so [S3.Check] can't predict this error.
func packedSizeError(err error) error {
	size := "more than 100%"
	if match := percentage.FindStringSubmatch(err.Error()); match != nil {
		size = match[1]
	}
	return fmt.Errorf("the compressed policy for the table's directories takes %s of the space that the token service allows (PackedPolicyTooLarge). "+
		"Use shorter directory paths, or release the claim on a former directory with release-claim", size)
}

// stsError assigns a fault.Kind to an STS error. The original error appears only in the log.
func stsError(location string, err error) error {
	code := ""
	var coded interface{ ErrorCode() string }
	if errors.As(err, &coded) {
		code = coded.ErrorCode()
	}
	switch code {
	case "PackedPolicyTooLarge":
		return forbiddenError(location, packedSizeError(err))
	case "AccessDenied", "InvalidClientTokenId", "SignatureDoesNotMatch", "ExpiredToken", "RegionDisabledException",
		"ValidationError", "InvalidParameterValue", "MalformedPolicyDocument":
		return fault.Wrap(err, fault.Denied, "Cannot issue credentials for %s: the token service rejected this server's request (%s)", location, code)
	}
	if errors.Is(err, context.Canceled) {
		return err
	}
	return fault.Wrap(err, fault.Unavailable, "Cannot issue credentials for %s: the token service is unavailable", location)
}
