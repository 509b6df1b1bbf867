//go:build unix

// Package testminio starts MinIO on a loopback address, as a real S3 and STS service for tests and
// benchmarks. Install the binary with "scripts/deps minio".
package testminio

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/minioproc"
)

// The region and the administrator's keys.
const (
	Region    = minioproc.Region
	AccessKey = minioproc.AccessKey
	SecretKey = minioproc.SecretKey
)

// Role is a role ARN for STS. MinIO accepts any role, and a session gets at most the caller's
// permissions.
const Role = "arn:aws:iam::123456789012:role/tables"

// Endpoint is the URL of MinIO, or of a proxy in front of it.
type Endpoint string

// Properties returns the properties for catalog.Config.FileIO.
func (e Endpoint) Properties() map[string]string {
	return map[string]string{
		"s3.endpoint": string(e), "s3.region": Region, "s3.access-key-id": AccessKey, "s3.secret-access-key": SecretKey,
	}
}

// Flag returns the catalog server's --catalog.io flag for this endpoint.
func (e Endpoint) Flag() string {
	properties := e.Properties()
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		pairs = append(pairs, name+"="+properties[name])
	}
	return "--catalog.io=" + strings.Join(pairs, ",")
}

// Server is a running MinIO.
type Server struct {
	Endpoint
	// Client uses the administrator's keys.
	Client *s3.Client

	http    *http.Client
	buckets atomic.Int64
}

// Start starts a server that runs until the test ends.
func Start(tb testing.TB) *Server {
	tb.Helper()
	s := &Server{Endpoint: Endpoint(minioproc.Start(tb)), http: &http.Client{Transport: &http.Transport{}}}
	s.Client = s.ClientWith(AccessKey, SecretKey, "")
	tb.Cleanup(s.http.CloseIdleConnections)
	return s
}

// Proxy is a fault proxy in front of MinIO.
type Proxy struct {
	*testkit.HTTPProxy
	Endpoint
}

// Proxy starts a proxy that runs until the test ends.
func (s *Server) Proxy(tb testing.TB) *Proxy {
	proxy := testkit.StartHTTPProxy(tb, string(s.Endpoint))
	return &Proxy{proxy, Endpoint(proxy.URL)}
}

// ClientWith returns a client with the given credentials. It ignores the machine's AWS
// configuration.
func (s *Server) ClientWith(accessKey, secretKey, sessionToken string) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: aws.String(string(s.Endpoint)), Region: Region, UsePathStyle: true, HTTPClient: s.http,
		Credentials: credentials.NewStaticCredentialsProvider(accessKey, secretKey, sessionToken),
	})
}

// Bucket creates a bucket and returns its location, such as "s3://bucket-1".
func (s *Server) Bucket(tb testing.TB) string {
	tb.Helper()
	name := fmt.Sprint("bucket-", s.buckets.Add(1))
	if _, err := s.Client.CreateBucket(tb.Context(), &s3.CreateBucketInput{Bucket: &name}); err != nil {
		tb.Fatal(err)
	}
	return "s3://" + name
}

// Objects returns the locations of the objects under a prefix, such as "s3://bucket-1/table/".
func (s *Server) Objects(tb testing.TB, prefix string) (locations []string) {
	tb.Helper()
	bucket, key := Split(prefix)
	for pages := s3.NewListObjectsV2Paginator(s.Client, &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &key}); pages.HasMorePages(); {
		page, err := pages.NextPage(tb.Context())
		if err != nil {
			tb.Fatal(err)
		}
		for _, object := range page.Contents {
			locations = append(locations, "s3://"+bucket+"/"+*object.Key)
		}
	}
	return locations
}

// Split returns the bucket and the key of a location.
func Split(location string) (bucket, key string) {
	_, path, _ := strings.Cut(location, "://")
	bucket, key, _ = strings.Cut(path, "/")
	return bucket, key
}
