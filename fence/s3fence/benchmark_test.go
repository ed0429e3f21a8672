package s3fence_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
	"lockd/fence/s3fence/s3test"
)

var kibibyte = make([]byte, 1024)

func BenchmarkVersitygw(b *testing.B) {
	bucket, key := s3test.Versity(b).Bucket(b, "documents"), "plain"
	get := func() error {
		object, err := bucket.Client.GetObject(b.Context(), &s3.GetObjectInput{Bucket: &bucket.Name, Key: &key})
		if err != nil {
			return err
		}
		_, err = io.ReadAll(object.Body)
		return errors.Join(err, object.Body.Close())
	}
	put := func() error {
		input := &s3.PutObjectInput{Bucket: &bucket.Name, Key: &key, Body: bytes.NewReader(kibibyte)}
		_, err := bucket.Client.PutObject(b.Context(), input)
		return err
	}
	compare(b, bucket, get, put)
}

// The plain write is as durable as the guarded one: a new file, an fsync, a rename, and an fsync of the directory.
func BenchmarkDirectory(b *testing.B) {
	path := b.TempDir()
	file, next := filepath.Join(path, "plain"), filepath.Join(path, "next")
	get := func() error {
		_, err := os.ReadFile(file)
		return err
	}
	put := func() error {
		return errors.Join(os.WriteFile(next, kibibyte, 0o666), syncPath(next), os.Rename(next, file), syncPath(path))
	}
	compare(b, objectfence.NewDirectory(path), get, put)
}

// compare measures a guard on the store beside the plain operations get and put.
func compare(b *testing.B, store objectfence.Store, get, put func() error) {
	measure := func(name string, operation func() error) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				require.NoError(b, operation())
			}
		})
	}
	guard := open(b, store)
	object, err := guard.Read(b.Context(), "written", 34)
	require.NoError(b, errors.Join(err, put()))
	measure("write/plain", put)
	measure("write/guarded", func() error { return object.Write(b.Context(), kibibyte) })
	measure("update/plain", func() error { return errors.Join(get(), put()) })
	measure("update/guarded", func() error {
		return guard.Update(b.Context(), "updated", 34, func([]byte) ([]byte, error) { return kibibyte, nil })
	})
}

func syncPath(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
