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

// maxPolicy is the largest size of a session policy in bytes. STS allows 2,048, but MinIO measures its own encoding of the policy.
// That encoding has a list for each value, as ours has, and may add empty members.
const maxPolicy = 2048 - 64

var errTooLong = errors.New("the names of the folders are too long for a policy")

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

// directory is a directory in S3. An empty key is the whole bucket.
type directory struct{ location, bucket, key string }

var (
	bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]*$`)
	// special matches the wildcards of a policy, and the start of a variable.
	special    = regexp.MustCompile(`[*?]|\$\{`)
	awsEscaper = strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}")
)

// policy returns the session policy for the objects in some folders.
func (d policyDialect) policy(dirs []directory, writable bool) (string, error) {
	keys := map[string][]string{} // by the ARN of the bucket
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

// keyPattern returns the pattern for the keys in a folder.
func (d policyDialect) keyPattern(f directory) (string, error) {
	switch {
	case !bucketName.MatchString(f.bucket):
		return "", errors.New("the name of the bucket is invalid")
	case f.key == "":
		return "*", nil
	case d.isAWS:
		return awsEscaper.Replace(f.key) + "/*", nil
	case special.MatchString(f.key): // MinIO reads the star in "${*}" as a wildcard
		return "", fmt.Errorf("a policy of this object store cannot contain %q as text", special.FindString(f.key))
	}
	return f.key + "/*", nil
}

// statements returns the statements for the patterns of keys by the ARN of their bucket.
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
	if writable { // the catalog has checked and cached these files, so they must not change
		all = append(all, statement{"Deny", []string{"s3:PutObject"}, metadataFiles, condition{}})
	}
	if d.isAWS { // for buckets that are encrypted with a key of the role
		all = append(all, statement{"Allow", encryption, []string{"*"}, condition{map[string][]string{"kms:ViaService": {"s3.*"}}}})
	}
	return all
}

// escapeNonASCII returns the same JSON in ASCII. STS refuses a policy with characters beyond Latin-1.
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
