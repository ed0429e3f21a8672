// Document adds lines to one document on S3, each under a lock, until it is interrupted. It prints a line when S3 has
// acknowledged it. Any number of copies may run. With -unguarded, a copy that is paused wipes out lines of the others.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"time"

	"lockd/client"
	"lockd/examples/s3/internal/services"
	"lockd/fence"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence"
)

const key = "report.doc" // of the object, and the name of its lock

var unguarded = flag.Bool("unguarded", false, "rely on the lock alone")

func main() { services.Main(addLines) }

func addLines(ctx context.Context, locks *client.Locks, bucket s3fence.Bucket) error {
	documents, err := objectfence.Open(ctx, bucket)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		line := rand.Text()[:12] + "\n"
		err := locks.Do(ctx, key, func(ctx context.Context) (err error) {
			if *unguarded {
				err = addUnguarded(ctx, bucket, line)
			} else {
				err = add(ctx, documents, line)
			}
			if err == nil {
				fmt.Print(line)
			}
			return err
		})
		if err != nil && !errors.Is(err, client.ErrLostAfterWork) && ctx.Err() == nil {
			slog.Warn("can't add a line", "error", err)
			time.Sleep(time.Second)
		}
	}
	return nil
}

func add(ctx context.Context, documents *objectfence.Guard, line string) error {
	return documents.Update(ctx, key, fence.Token(client.Token(ctx)), func(old []byte) ([]byte, error) {
		return append(old, line...), nil
	})
}

// addUnguarded sends nothing once the lock is lost, since ctx has ended then. But it can't call back a write that is on
// its way.
func addUnguarded(ctx context.Context, bucket s3fence.Bucket, line string) error {
	old, _, err := bucket.Get(ctx, key)
	if err != nil {
		return err
	}
	return services.Overwrite(ctx, bucket, key, append(old, line...))
}
