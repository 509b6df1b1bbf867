// Package vending issues temporary S3 credentials that are limited to one table's directories. It
// obtains them from STS, the token service of AWS and of compatible object stores such as MinIO.
// Start with [NewS3].
package vending

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	iceio "github.com/apache/iceberg-go/io"
	ices3 "github.com/apache/iceberg-go/io/gocloud/s3"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/arn"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/onceberg/onceberg/cmd/server/internal/catalog"
	"github.com/onceberg/onceberg/generated"
	"github.com/onceberg/onceberg/runtime"
)

// The range of lifetimes that STS accepts.
const (
	MinLifetime = 15 * time.Minute
	MaxLifetime = 12 * time.Hour
)

// Config configures an S3. Only Role is required.
type Config struct {
	// Role is the ARN of the role that the server assumes. It needs access to every table location.
	Role string
	// ExternalID is the external ID that the role's trust policy requires.
	ExternalID string
	// Lifetime is how long new credentials are valid. The default is one hour.
	Lifetime time.Duration
	// STSEndpoint is the URL of STS. The default is the object store's endpoint, or AWS STS.
	STSEndpoint string
	// ClientEndpoint is the object store's URL for clients. The default is the server's endpoint.
	ClientEndpoint string
	// Now defaults to time.Now.
	Now func() time.Time
}

// S3 implements catalog.Credentials for tables in S3. It is safe for concurrent use.
type S3 struct {
	config   Config
	sts      *sts.Client
	dialect  policyDialect
	sessions *lru.Cache[sessionKey, session]
	// settings tell clients how to reach the object store.
	settings map[string]string
}

// awsEndpoint matches the URLs of AWS itself.
var awsEndpoint = regexp.MustCompile(`^https?://[^/]+\.(amazonaws\.com(\.cn)?|api\.aws)(:\d+)?(/|$)`)

// NewS3 returns an S3 that calls STS with the server's own credentials. fileIO is
// catalog.Config.FileIO.
func NewS3(ctx context.Context, config Config, fileIO map[string]string) (*S3, error) {
	role, err := arn.Parse(config.Role)
	if err != nil {
		return nil, fmt.Errorf("the role must be an ARN such as arn:aws:iam::123456789012:role/tables, not %q", config.Role)
	}
	if config.Lifetime = cmp.Or(config.Lifetime, time.Hour); config.Lifetime < MinLifetime || config.Lifetime > MaxLifetime {
		return nil, fmt.Errorf("the lifetime must be between %v and %v, not %v", MinLifetime, MaxLifetime, config.Lifetime)
	}
	if config.Now == nil {
		config.Now = time.Now
	}
	sdk, err := ices3.ParseAWSConfig(ctx, fileIO)
	if err != nil {
		return nil, fmt.Errorf("read S3 properties: %w", err)
	}
	if sdk.Region == "" {
		return nil, errors.New("the region is unknown: set the s3.region property or the AWS_REGION environment variable")
	}
	endpoint := cmp.Or(fileIO[iceio.S3EndpointURL], os.Getenv("AWS_S3_ENDPOINT"), os.Getenv("AWS_ENDPOINT_URL_S3"), aws.ToString(sdk.BaseEndpoint))
	s := &S3{config: config, dialect: policyDialect{partition: "aws"}}
	if endpoint == "" || awsEndpoint.MatchString(endpoint) {
		s.dialect = policyDialect{partition: role.Partition, isAWS: true}
	}
	s.sts = sts.NewFromConfig(*sdk, func(o *sts.Options) {
		if config.STSEndpoint != "" {
			o.BaseEndpoint = &config.STSEndpoint
		} else if !s.dialect.isAWS && os.Getenv("AWS_ENDPOINT_URL_STS") == "" {
			o.BaseEndpoint = &endpoint
		}
	})
	s.sessions, _ = lru.New[sessionKey, session](maxSessions) // fails only for an invalid size
	s.settings = clientSettings(sdk.Region, cmp.Or(config.ClientEndpoint, endpoint), fileIO)
	return s, nil
}

// clientSettings returns the region and endpoint under the property names that each client expects.
func clientSettings(region, endpoint string, fileIO map[string]string) map[string]string {
	settings := map[string]string{iceio.S3Region: region, iceio.S3ClientRegion: region}
	if endpoint != "" {
		virtual, _ := strconv.ParseBool(fileIO[iceio.S3ForceVirtualAddressing]) // false by default
		// Without the trailing slash, ClickHouse doubles the path.
		settings[iceio.S3EndpointURL] = strings.TrimRight(endpoint, "/") + "/"
		settings[iceio.S3ForceVirtualAddressing] = strconv.FormatBool(virtual)
		settings["s3.path-style-access"] = strconv.FormatBool(!virtual)
	}
	return settings
}

var s3Location = regexp.MustCompile(`(?s)^(?i:s3[an]?)://([^/]*)/?(.*)$`)

// s3Dirs returns those of a table's directories that are in S3.
func s3Dirs(storage catalog.Storage) (dirs []directory) {
	for _, location := range append([]string{storage.Location}, storage.Folders...) {
		if match := s3Location.FindStringSubmatch(strings.TrimRight(location, "/")); match != nil {
			dirs = append(dirs, directory{location: match[0], bucket: match[1], key: match[2]})
		}
	}
	return dirs
}

// Check implements catalog.LimitedCredentials. It returns an error if a table's directories can't
// be expressed in a policy.
func (s *S3) Check(storage catalog.Storage) error {
	_, err := s.dialect.policy(s3Dirs(storage), storage.Writable)
	return err
}

// Lifetime returns how long new credentials are valid.
func (s *S3) Lifetime() time.Duration { return s.config.Lifetime }

// Vend returns the same credentials for each of a table's directories in S3. Each prefix ends with
// a slash, because clients use a credential for every path that starts with its prefix.
func (s *S3) Vend(ctx context.Context, storage catalog.Storage) ([]generated.StorageCredential, error) {
	dirs := s3Dirs(storage)
	if len(dirs) == 0 {
		return nil, nil
	}
	policy, err := s.dialect.policy(dirs, storage.Writable)
	if err != nil {
		return nil, forbiddenError(dirs[0].location, err)
	}
	issued, err := s.session(ctx, sessionKey{runtime.Principal(ctx), policy})
	if err != nil {
		return nil, stsError(dirs[0].location, err)
	}
	config := map[string]string{
		iceio.S3AccessKeyID: issued.accessKey, iceio.S3SecretAccessKey: issued.secretKey, iceio.S3SessionToken: issued.token,
		"s3.session-token-expires-at-ms":      strconv.FormatInt(issued.expires.UnixMilli(), 10),
		"client.refresh-credentials-endpoint": storage.CredentialsPath(),
	}
	maps.Copy(config, s.settings)
	credentials := make([]generated.StorageCredential, len(dirs))
	for i, f := range dirs {
		credentials[i] = generated.StorageCredential{Prefix: f.location + "/", Config: config}
	}
	return credentials, nil
}
