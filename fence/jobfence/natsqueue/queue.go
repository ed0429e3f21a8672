// Package natsqueue is a jobfence.Queue on a pull consumer of NATS JetStream.
//
// The ID of a job is the ID of its message: publish with jetstream.WithMsgID("video/17"). A message without one is a
// job of its own, named STREAM/SEQUENCE-TIME.
package natsqueue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"lockd/fence/jobfence"
)

// maxPull bounds one request for a message. A server that restarts forgets the requests that wait.
const maxPull = 5 * time.Second

// Queue is a jobfence.Queue.
type Queue struct {
	consumer    jetstream.Consumer
	timeout     time.Duration
	pullTimeout time.Duration
}

// New returns a queue that reads from consumer. It returns an error if the consumer could drop a job that has no
// result, or drop a job's data. That is the case if the consumer does not acknowledge messages individually, limits
// their deliveries, delivers only headers, or starts with the last message of each subject. Other settings that may
// delay or drop jobs are logged to slog.Default.
func New(consumer jetstream.Consumer) (*Queue, error) {
	info := consumer.CachedInfo()
	if err := checkConsumer(info); err != nil {
		return nil, err
	}
	for _, risk := range risksOf(&info.Config) {
		slog.Warn("natsqueue: "+risk, "stream", info.Stream, "consumer", info.Name)
	}
	timeouts := append([]time.Duration{info.Config.AckWait}, info.Config.BackOff...)
	pullTimeout := min(cmp.Or(info.Config.MaxRequestExpires, maxPull), maxPull)
	return &Queue{consumer, slices.Min(timeouts), pullTimeout}, nil
}

// Next implements jobfence.Queue. It does not prefetch, because the timeout of a prefetched message would run while the
// message waits.
func (q *Queue) Next(ctx context.Context) (jobfence.Delivery, error) {
	for ctx.Err() == nil {
		pulling, cancel := context.WithTimeout(ctx, q.pullTimeout)
		message, err := q.consumer.Next(jetstream.FetchContext(pulling))
		expired := pulling.Err() != nil || errors.Is(err, nats.ErrTimeout)
		cancel()
		if err == nil {
			return q.delivery(message)
		}
		if !expired {
			return jobfence.Delivery{}, fmt.Errorf("natsqueue: fetch a message: %w", err)
		}
	}
	return jobfence.Delivery{}, ctx.Err()
}

func (q *Queue) delivery(message jetstream.Msg) (jobfence.Delivery, error) {
	metadata, err := message.Metadata()
	if err != nil {
		return jobfence.Delivery{}, fmt.Errorf("natsqueue: a message on %s: %w", message.Subject(), err)
	}
	id := message.Headers().Get(jetstream.MsgIDHeader)
	if id == "" { // with the time, because a stream that is created again repeats its sequence numbers
		id = fmt.Sprintf("%s/%d-%d", metadata.Stream, metadata.Sequence.Stream, metadata.Timestamp.UnixNano())
	}
	return jobfence.Delivery{
		Job:     jobfence.Job{ID: id, Data: message.Data()},
		Attempt: int(metadata.NumDelivered), Timeout: q.timeout, Receipt: receipt{message},
	}, nil
}

type receipt struct{ message jetstream.Msg }

func (r receipt) Extend(context.Context) error { return r.message.InProgress() }

func (r receipt) Ack(ctx context.Context) error { return r.message.DoubleAck(ctx) }

func (r receipt) Retry(_ context.Context, delay time.Duration) error {
	return r.message.NakWithDelay(delay)
}
