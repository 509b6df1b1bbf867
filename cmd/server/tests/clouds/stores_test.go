//go:build gcs && azure

package clouds

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	gcs "cloud.google.com/go/storage"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"google.golang.org/api/iterator"
	"google.golang.org/api/option"

	"github.com/onceberg/onceberg/cmd/server/internal/testkit/testminio"
	"github.com/onceberg/onceberg/internal/testkit"
	"github.com/onceberg/onceberg/internal/testkit/testproc"
)

// bucketName is the only bucket in each store.
const bucketName = "lake"

// objectStore is a running object store.
type objectStore struct {
	// root is the location of the bucket, such as "s3://lake".
	root string
	// goProperties are for the catalog, and pythonProperties for PyIceberg.
	goProperties, pythonProperties map[string]string
	// put and list use the store's own SDK, which doesn't rewrite keys.
	put  func(ctx context.Context, key string, content []byte) error
	list func(ctx context.Context, prefix string) (keys []string, err error)
	// forbidden lists directory names that the store doesn't support.
	forbidden []string
	// keepsBackslash is false if the store reads a backslash as a slash.
	keepsBackslash bool
}

// installed returns the path of a file that scripts/object-stores installs.
func installed(t *testing.T, name string) string {
	t.Helper()
	cache := cmp.Or(os.Getenv("XDG_CACHE_HOME"), filepath.Join(os.Getenv("HOME"), ".cache"))
	path := filepath.Join(cache, "onceberg", "object-stores", name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("run scripts/object-stores: %v", err)
	}
	return path
}

// isolated returns a command that runs in an empty directory, without the machine's configuration.
func isolated(t *testing.T, binary string, args ...string) *exec.Cmd {
	cmd := exec.Command(binary, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append([]string{"HOME=" + cmd.Dir}, withoutMetadataLookup...)
	return cmd
}

func startAzurite(t *testing.T) *objectStore {
	const account, key = "account", "a2V5"
	cmd := isolated(t, installed(t, "nodejs/bin/node"), installed(t, "azurite/node_modules/.bin/azurite-blob"),
		"--blobHost", "127.0.0.1", "--blobPort", testkit.FreePort(t), "--disableTelemetry", "--inMemoryPersistence", "--silent",
		"--skipApiVersionCheck") // Python's SDK is often newer than Azurite
	cmd.Env = append(cmd.Env, "AZURITE_ACCOUNTS="+account+":"+key)
	url, _ := testproc.Serve(t, cmd)
	connection := fmt.Sprintf("DefaultEndpointsProtocol=http;AccountName=%s;AccountKey=%s;BlobEndpoint=%s/%[1]s", account, key, url)
	client, err := azblob.NewClientFromConnectionString(connection, nil)
	check(t, err)
	_, err = client.CreateContainer(t.Context(), bucketName, nil)
	check(t, err)
	return &objectStore{
		root:             "abfss://" + bucketName + "@" + account + ".dfs.core.windows.net",
		goProperties:     map[string]string{"adls.connection-string." + account: connection},
		pythonProperties: map[string]string{"adls.connection-string": connection},
		put: func(ctx context.Context, key string, content []byte) error {
			_, err := client.UploadBuffer(ctx, bucketName, key, content, nil)
			return err
		},
		list: func(ctx context.Context, prefix string) (keys []string, err error) {
			for pages := client.NewListBlobsFlatPager(bucketName, &azblob.ListBlobsFlatOptions{Prefix: &prefix}); pages.More(); {
				page, err := pages.NextPage(ctx)
				if err != nil {
					return nil, err
				}
				for _, item := range page.Segment.BlobItems {
					keys = append(keys, *item.Name)
				}
			}
			return keys, nil
		},
		forbidden: []string{`a\b`, `a\..\..\b`, "a\tb", "a\x7fb"},
	}
}

func startFakeGCS(t *testing.T) *objectStore {
	port := testkit.FreePort(t)
	url := "http://127.0.0.1:" + port
	testproc.ServeAt(t, isolated(t, installed(t, "fake-gcs-server/bin/fake-gcs-server"), "-scheme=http", "-host=127.0.0.1", "-port="+port,
		"-public-host=127.0.0.1:"+port, "-external-url="+url, "-backend=memory", "-log-level=error"), url+"/_internal/healthcheck")
	client, err := gcs.NewClient(t.Context(), option.WithEndpoint(url+"/storage/v1/"), option.WithoutAuthentication())
	check(t, err)
	t.Cleanup(func() { client.Close() })
	bucket := client.Bucket(bucketName)
	check(t, bucket.Create(t.Context(), "project", nil))
	return &objectStore{
		root:         "gs://" + bucketName,
		goProperties: map[string]string{"gcs.endpoint": url + "/storage/v1/", "gcs.oauth2.token": "token"},
		pythonProperties: map[string]string{
			"gcs.service.host": url, "gcs.oauth2.token": "token", "gcs.oauth2.token-expires-at": "4102444800000",
		},
		put: func(ctx context.Context, key string, content []byte) error {
			w := bucket.Object(key).NewWriter(ctx)
			_, err := w.Write(content)
			return errors.Join(err, w.Close())
		},
		list: func(ctx context.Context, prefix string) (keys []string, err error) {
			for objects := bucket.Objects(ctx, &gcs.Query{Prefix: prefix}); ; {
				object, err := objects.Next()
				if errors.Is(err, iterator.Done) {
					return keys, nil
				}
				if err != nil {
					return nil, err
				}
				keys = append(keys, object.Name)
			}
		},
		forbidden: []string{"a\nb", "a\rb"}, keepsBackslash: true,
	}
}

func startMinIO(t *testing.T) *objectStore {
	minio := testminio.Start(t)
	s := s3Store(t, minio.Client, minio.Endpoint)
	s.keepsBackslash = true
	return s
}

func startSeaweedFS(t *testing.T) *objectStore {
	// SeaweedFS creates missing buckets when an administrator writes to them, so the catalog must
	// not be one.
	identities := filepath.Join(t.TempDir(), "identities.json")
	check(t, os.WriteFile(identities, fmt.Appendf(nil, `{"identities": [
		{"name": "admin", "credentials": [{"accessKey": "admin", "secretKey": "admin"}], "actions": ["Admin"]},
		{"name": "catalog", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Read", "Write", "List"]}
	]}`, testminio.AccessKey, testminio.SecretKey), 0o600))
	port := testkit.FreePort(t)
	args := []string{
		"server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none",
		"-master.volumeSizeLimitMB=64", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.port=" + port, "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-s3.config=" + identities,
	}
	for name := range strings.FieldsSeq("master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc s3.port.grpc") {
		args = append(args, "-"+name+"="+testkit.FreePort(t))
	}
	url := "http://127.0.0.1:" + port
	testproc.ServeAt(t, isolated(t, installed(t, "seaweedfs/bin/weed"), args...), url+"/healthz")
	return s3Store(t, s3.New(s3.Options{
		BaseEndpoint: &url, Region: testminio.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider("admin", "admin", ""),
	}), testminio.Endpoint(url))
}

// s3Store creates the bucket in a store that accepts the keys of package testminio.
func s3Store(t *testing.T, admin *s3.Client, endpoint testminio.Endpoint) *objectStore {
	bucket := aws.String(bucketName)
	_, err := admin.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket})
	check(t, err)
	return &objectStore{
		root: "s3://" + bucketName, goProperties: endpoint.Properties(), pythonProperties: endpoint.Properties(),
		put: func(ctx context.Context, key string, content []byte) error {
			_, err := admin.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &key, Body: bytes.NewReader(content)})
			return err
		},
		list: func(ctx context.Context, prefix string) (keys []string, err error) {
			for pages := s3.NewListObjectsV2Paginator(admin, &s3.ListObjectsV2Input{Bucket: bucket, Prefix: &prefix}); pages.HasMorePages(); {
				page, err := pages.NextPage(ctx)
				if err != nil {
					return nil, err
				}
				for _, object := range page.Contents {
					keys = append(keys, *object.Key)
				}
			}
			return keys, nil
		},
	}
}

// keys returns the keys that begin with a prefix.
func (s *objectStore) keys(t *testing.T, prefix string) []string {
	t.Helper()
	keys, err := s.list(t.Context(), prefix)
	check(t, err)
	return keys
}
