package rest

import (
	"crypto/sha256"
	"net/http"

	"github.com/aws/smithy-go/aws-http-auth/credentials"
	"github.com/aws/smithy-go/aws-http-auth/sigv4"
	signing "github.com/aws/smithy-go/aws-http-auth/v4"
)

// SigV4 holds the settings for AWS Signature Version 4. See conformance.SigV4.
type SigV4 struct{ Service, Region, AccessKeyID, SecretAccessKey, SessionToken string }

// movedAuthorization is where Iceberg's Java client puts the bearer token when it signs a request.
const movedAuthorization = "Original-Authorization"

func (v SigV4) sign(r *http.Request, body []byte) error {
	if original := r.Header.Get("Authorization"); original != "" {
		r.Header.Set(movedAuthorization, original)
	}
	hash := sha256.Sum256(body)
	return sigv4.New(func(o *signing.SignerOptions) { o.AddPayloadHashHeader = true }).SignRequest(&sigv4.SignRequestInput{
		Request: r, PayloadHash: hash[:], Service: v.Service, Region: v.Region,
		Credentials: credentials.Credentials{AccessKeyID: v.AccessKeyID, SecretAccessKey: v.SecretAccessKey, SessionToken: v.SessionToken},
	})
}
