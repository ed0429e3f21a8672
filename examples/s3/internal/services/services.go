// Package services connects the example programs to lockd and to S3.
package services

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"lockd/client"
	"lockd/fence/s3fence"
)

var (
	endpoints = flag.String("lockd", "127.0.0.1:7400", "addresses of lockd, separated by commas")
	ttl       = flag.Duration("ttl", client.DefaultTTL, "lease of a lock")
	s3URL     = flag.String("s3", "http://127.0.0.1:7070", "URL of the S3 server")
	bucket    = flag.String("bucket", "example", "name of a bucket that exists")
)

// Program is an example. Its context ends with SIGINT or SIGTERM.
type Program func(context.Context, *client.Locks, s3fence.Bucket) error

// Main parses the flags and runs a program. If that fails, Main exits with 1.
func Main(program Program) {
	flag.Parse()
	if err := run(program); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(program Program) error {
	key, secret := os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY")
	if key == "" || secret == "" {
		return errors.New("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	s3Client := s3.New(s3.Options{
		Region: cmp.Or(os.Getenv("AWS_REGION"), "us-east-1"), BaseEndpoint: s3URL, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(key, secret, os.Getenv("AWS_SESSION_TOKEN")),
		HTTPClient:  &http.Client{Timeout: time.Minute}, // a request that hangs would keep its lock
	})
	c, err := client.New(strings.Split(*endpoints, ","))
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return program(ctx, c.Locks(client.TTL(*ttl)), s3fence.Bucket{Client: s3Client, Name: *bucket})
}

// Overwrite writes an object without a condition, as a program without a guard does.
func Overwrite(ctx context.Context, bucket s3fence.Bucket, key string, body []byte) error {
	_, err := bucket.Client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket.Name, Key: &key, Body: bytes.NewReader(body)})
	return err
}
