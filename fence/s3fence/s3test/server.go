// Package s3test starts S3 servers for tests. They listen on the loopback interface, and are stopped when the test
// finishes.
package s3test

import (
	"net/http/httptest"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"lockd/fence/s3fence"
)

// Server is the endpoint of an S3 server, with an access key and its secret. The region is us-east-1.
type Server struct{ URL, Key, Secret string }

// Fake starts gofakes3 in this process. It keeps the objects in memory, and checks no signatures.
func Fake(t testing.TB) Server {
	server := httptest.NewServer(gofakes3.New(s3mem.New()).Server())
	t.Cleanup(server.Close)
	return Server{URL: server.URL, Key: "key", Secret: "secret"}
}

// Client returns a new client of the server. It does not load credentials or endpoints from anywhere else.
func (s Server) Client() *s3.Client {
	return s3.New(s3.Options{
		Region: "us-east-1", BaseEndpoint: &s.URL, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(s.Key, s.Secret, ""),
		// As the clients of config.LoadDefaultConfig do:
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenSupported,
	})
}

// Bucket creates a bucket.
func (s Server) Bucket(t testing.TB, name string) s3fence.Bucket {
	t.Helper()
	client := s.Client()
	if _, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name}); err != nil {
		t.Fatalf("create the bucket %q: %v", name, err)
	}
	return s3fence.Bucket{Client: client, Name: name}
}
