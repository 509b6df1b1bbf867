package backend

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	_ "github.com/onceberg/onceberg/internal/testkit/testenv"
)

// The SDK has no error value for missing credentials, so CheckFolders looks for this text.
func TestSDKReportsMissingCredentials(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	noCredentials := func(context.Context) (aws.Credentials, error) { return aws.Credentials{}, errors.New("none") }
	client := s3.New(s3.Options{Region: "test", BaseEndpoint: &server.URL, Credentials: aws.CredentialsProviderFunc(noCredentials)})
	if _, err := client.ListBuckets(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "get identity: ") {
		t.Errorf(`ListBuckets = %v, want an error containing "get identity: "`, err)
	}
}
