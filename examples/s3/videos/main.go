// Videos takes videos from a queue, encodes them, and stores the results on S3, until it is interrupted. It prints
// the name of each video that it begins. Any number of copies may run. With -unguarded, a copy that is paused
// overwrites a result that another one has stored.
package main

import (
	"context"
	"flag"
	"fmt"
	"time"

	"lockd/client"
	"lockd/examples/s3/internal/services"
	"lockd/fence/jobfence"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence"
)

var (
	queueURL  = flag.String("queue", "nats://127.0.0.1:4222", "nats://… or postgres://…")
	add       = flag.Int("add", 0, "create the queue if it is missing, and add this many videos first")
	work      = flag.Duration("work", 100*time.Millisecond, "how long the encoding of a video takes")
	unguarded = flag.Bool("unguarded", false, "rely on the lock alone")
)

func main() { services.Main(encodeVideos) }

func encodeVideos(ctx context.Context, locks *client.Locks, bucket s3fence.Bucket) error {
	queue, err := openQueue(ctx, *queueURL, *add)
	if err != nil {
		return fmt.Errorf("open the queue, which -add creates: %w", err)
	}
	results, err := objectfence.Open(ctx, bucket)
	if err != nil {
		return err
	}
	handler := jobfence.Objects(results, encode)
	if *unguarded {
		handler = withoutGuard(bucket)
	}
	jobfence.Worker{Queue: queue, Locks: locks, Handler: handler}.Run(ctx)
	return nil
}

// encode stands for the real work. Like a real encoder, it does not give the same bytes twice.
func encode(ctx context.Context, job jobfence.Job) ([]byte, error) {
	fmt.Println(job.ID)
	select {
	case <-time.After(*work):
		return fmt.Appendf(nil, "encoded %s under token %d\n", job.ID, client.Token(ctx)), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// withoutGuard looks for the result under the lock, too. But its write may arrive after that of the next holder.
func withoutGuard(bucket s3fence.Bucket) jobfence.Handler {
	return func(ctx context.Context, job jobfence.Job) error {
		if _, version, err := bucket.Get(ctx, job.ID); err != nil || version != "" {
			return err
		}
		result, err := encode(ctx, job)
		if err != nil {
			return err
		}
		return services.Overwrite(ctx, bucket, job.ID, result)
	}
}
