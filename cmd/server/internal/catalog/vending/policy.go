package vending

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
)

// maxPolicy is the maximum size of a session policy in bytes. STS allows 2,048, but MinIO measures
// its own re-encoding of the policy, which uses a list for every value, as ours does, and may add
// empty fields.
const maxPolicy = 2048 - 64

var errTooLong = errors.New("the directory paths are too long to fit in a policy")

// policyDialect describes the policies that an object store understands.
type policyDialect struct {
	// partition is the second part of an ARN, such as "aws" or "aws-cn".
	partition string
	isAWS     bool
}

type policyDocument struct {
	Version   string
	Statement []statement
}

type statement struct {
	Effect    string
	Action    []string
	Resource  []string
	Condition condition `json:",omitzero"`
}

type condition struct{ StringLike map[string][]string }

// directory is a directory in S3. An empty key means the whole bucket.
type directory struct{ location, bucket, key string }

var (
	bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]*$`)
	// special matches policy wildcards and the start of a policy variable.
	special    = regexp.MustCompile(`[*?]|\$\{`)
	awsEscaper = strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}")
)

// policy returns the session policy for the objects in dirs.
func (d policyDialect) policy(dirs []directory, writable bool) (string, error) {
	keys := map[string][]string{} // by bucket ARN
	for _, f := range dirs {
		pattern, err := d.keyPattern(f)
		if err != nil {
			return "", err
		}
		if bucket := "arn:" + d.partition + ":s3:::" + f.bucket; !slices.Contains(keys[bucket], pattern) {
			keys[bucket] = append(keys[bucket], pattern)
		}
	}
	text, err := json.Marshal(policyDocument{"2012-10-17", d.statements(keys, writable)})
	if err != nil {
		return "", err
	}
	policy := escapeNonASCII(string(text))
	if len(policy) > maxPolicy {
		return "", errTooLong
	}
	return policy, nil
}

// keyPattern returns the pattern that matches the keys in a directory.
func (d policyDialect) keyPattern(f directory) (string, error) {
	switch {
	case !bucketName.MatchString(f.bucket):
		return "", errors.New("the bucket name is invalid")
	case f.key == "":
		return "*", nil
	case d.isAWS:
		return awsEscaper.Replace(f.key) + "/*", nil
	case special.MatchString(f.key): // MinIO treats the * in "${*}" as a wildcard
		return "", fmt.Errorf("this object store's policies cannot contain a literal %q", special.FindString(f.key))
	}
	return f.key + "/*", nil
}

// statements returns the policy statements for keys, which maps bucket ARNs to key patterns.
func (d policyDialect) statements(keys map[string][]string, writable bool) []statement {
	actions, encryption := []string{"s3:GetObject"}, []string{"kms:Decrypt"}
	if writable {
		actions = append(actions, "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload")
		encryption = append(encryption, "kms:GenerateDataKey")
	}
	var all []statement
	var objects, metadataFiles []string
	buckets := slices.Sorted(maps.Keys(keys))
	for _, bucket := range buckets {
		for _, key := range keys[bucket] {
			objects = append(objects, bucket+"/"+key)
		}
		metadataFiles = append(metadataFiles, bucket+"/*.metadata.json")
		all = append(all, statement{"Allow", []string{"s3:ListBucket"}, []string{bucket}, condition{map[string][]string{"s3:prefix": keys[bucket]}}})
	}
	all = append(all, statement{"Allow", actions, objects, condition{}}, statement{"Allow", []string{"s3:GetBucketLocation"}, buckets, condition{}})
	// The catalog has validated and cached these files, so they must not change.
	if writable {
		all = append(all, statement{"Deny", []string{"s3:PutObject"}, metadataFiles, condition{}})
	}
	if d.isAWS { // for buckets encrypted with a KMS key that the role can use
		all = append(all, statement{"Allow", encryption, []string{"*"}, condition{map[string][]string{"kms:ViaService": {"s3.*"}}}})
	}
	return all
}

// escapeNonASCII returns equivalent JSON in pure ASCII. STS rejects a policy with characters beyond
// Latin-1.
func escapeNonASCII(text string) string {
	var out strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		if unit <= unicode.MaxASCII {
			out.WriteByte(byte(unit))
		} else {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.String()
}
