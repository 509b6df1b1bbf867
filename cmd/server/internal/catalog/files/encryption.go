package files

import (
	"crypto/fips140"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Iceberg's properties for S3 server-side encryption, which iceberg-go doesn't support.
const (
	sseType = "s3.sse.type"
	sseKey  = "s3.sse.key"
	sseMD5  = "s3.sse.md5"
)

// encryption holds the server-side encryption settings. The zero value uses the bucket's default.
type encryption struct {
	method   types.ServerSideEncryption
	kmsKey   *string
	customer customerKey
}

// customerKey is an SSE-C key. S3 doesn't store it, so reads need it too.
type customerKey struct{ algorithm, key, digest *string }

// CheckProperties returns an error if the s3.sse.* properties are invalid, in which case a Store
// won't access S3. The error doesn't include their values.
func CheckProperties(properties map[string]string) error {
	_, err := parseEncryption(properties)
	return err
}

func parseEncryption(properties map[string]string) (e encryption, err error) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if strings.HasPrefix(strings.ToLower(name), "s3.sse") && name != sseType && name != sseKey && name != sseMD5 {
			return e, fmt.Errorf("unknown property %q; use %s, %s and %s", name, sseType, sseKey, sseMD5)
		}
	}
	key, digest := strings.TrimSpace(properties[sseKey]), strings.TrimSpace(properties[sseMD5])
	switch strings.ToLower(strings.TrimSpace(properties[sseType])) {
	case "", "none":
	case "s3":
		e.method = types.ServerSideEncryptionAes256
	case "kms":
		e.method = types.ServerSideEncryptionAwsKms
	case "dsse-kms":
		e.method = types.ServerSideEncryptionAwsKmsDsse
	case "custom":
		e.customer, err = parseCustomerKey(key, digest)
		return e, err
	default:
		return e, errors.New(sseType + " must be one of none, s3, kms, dsse-kms, custom")
	}
	switch {
	case digest != "":
		return e, errors.New(sseMD5 + " needs " + sseType + " custom")
	case key == "":
		return e, nil
	case e.method == "" || e.method == types.ServerSideEncryptionAes256:
		return e, errors.New(sseKey + " needs " + sseType + " kms, dsse-kms or custom")
	case strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return e, errors.New(sseKey + " must be a KMS key ID, ARN or alias")
	}
	e.kmsKey = &key
	return e, nil
}

func parseCustomerKey(key, givenDigest string) (customerKey, error) {
	const keySize = 32
	decoded, err := base64.StdEncoding.DecodeString(key)
	if err != nil || len(decoded) != keySize {
		return customerKey{}, fmt.Errorf("%s must be a Base64-encoded %d-byte key when %s is custom", sseKey, keySize, sseType)
	}
	// S3 requires this checksum to detect a garbled key. It protects no secret, so it is exempt from
	// GODEBUG=fips140=only, under which MD5 panics.
	var sum [md5.Size]byte
	fips140.WithoutEnforcement(func() { sum = md5.Sum(decoded) })
	digest := base64.StdEncoding.EncodeToString(sum[:])
	if givenDigest != "" && givenDigest != digest {
		return customerKey{}, errors.New(sseMD5 + " must be the Base64-encoded MD5 digest of the key, or be omitted")
	}
	return customerKey{new("AES256"), new(base64.StdEncoding.EncodeToString(decoded)), &digest}, nil
}
