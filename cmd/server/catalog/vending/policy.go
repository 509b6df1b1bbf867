package vending

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
)

// maxPolicy is the largest size of a session policy in bytes.
const maxPolicy = 2048

var errTooLong = errors.New("the location is too long for a policy")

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
	Resource  string
	Condition condition `json:",omitzero"`
}

type condition struct{ StringLike map[string]string }

var (
	bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]*$`)
	// special matches the wildcards of a policy, and the start of a variable.
	special    = regexp.MustCompile(`[*?]|\$\{`)
	awsEscaper = strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}")
)

// policy returns the session policy for the objects in a folder. An empty folder is the whole bucket.
func (d policyDialect) policy(bucket, folder string, writable bool) (string, error) {
	switch {
	case !bucketName.MatchString(bucket):
		return "", errors.New("the name of the bucket is invalid")
	case d.isAWS:
		folder = awsEscaper.Replace(folder)
	case special.MatchString(folder): // MinIO reads the star in "${*}" as a wildcard
		return "", fmt.Errorf("a policy of this object store cannot contain %q as text", special.FindString(folder))
	}
	keys := "*"
	if folder != "" {
		keys = folder + "/*"
	}
	text, err := json.Marshal(policyDocument{"2012-10-17", d.statements("arn:"+d.partition+":s3:::"+bucket, keys, writable)})
	if err != nil {
		return "", err
	}
	policy := escapeNonASCII(string(text))
	if len(policy) > maxPolicy {
		return "", errTooLong
	}
	return policy, nil
}

// statements returns the statements for the ARN of a bucket and a pattern of keys.
func (d policyDialect) statements(bucket, keys string, writable bool) []statement {
	objects, encryption := []string{"s3:GetObject"}, []string{"kms:Decrypt"}
	if writable {
		objects = append(objects, "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload")
		encryption = append(encryption, "kms:GenerateDataKey")
	}
	all := []statement{
		{"Allow", objects, bucket + "/" + keys, condition{}},
		{"Allow", []string{"s3:ListBucket"}, bucket, condition{map[string]string{"s3:prefix": keys}}},
		{"Allow", []string{"s3:GetBucketLocation"}, bucket, condition{}},
	}
	if writable { // the catalog has checked and cached these files, so they must not change
		all = append(all, statement{"Deny", []string{"s3:PutObject"}, bucket + "/*.metadata.json", condition{}})
	}
	if d.isAWS { // for buckets that are encrypted with a key of the role
		all = append(all, statement{"Allow", encryption, "*", condition{map[string]string{"kms:ViaService": "s3.*"}}})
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
