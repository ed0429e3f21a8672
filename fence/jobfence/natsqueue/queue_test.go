package natsqueue_test

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/fence/jobfence"
	"lockd/fence/jobfence/natsqueue"
	"lockd/fence/jobfence/natsqueue/natstest"
	"lockd/fence/jobfence/queuetest"
	"lockd/fence/objectfence"
	"lockd/internal/lockdtest"
)

func TestConsumerIsAQueue(t *testing.T) { queuetest.Run(t, open) }

func TestMessagesWithoutAnIDAreDifferentJobs(t *testing.T) {
	ids := map[string]bool{}
	for range 2 { // the second stream repeats the sequence numbers
		queue := open(t, time.Hour, jobfence.Job{}, jobfence.Job{})
		for range 2 {
			d, err := queue.Next(t.Context())
			require.NoError(t, err)
			ids[d.Job.ID] = true
		}
	}
	require.Len(t, ids, 4)
}

func TestMessageWithoutAnIDStaysOneJob(t *testing.T) {
	queue := open(t, 50*time.Millisecond, jobfence.Job{})
	first, err := queue.Next(t.Context())
	require.NoError(t, err)
	again, err := queue.Next(t.Context())
	require.NoError(t, err)
	require.Equal(t, first.Job, again.Job)
}

func TestConsumerThatDropsJobsIsRefused(t *testing.T) {
	for cause, config := range map[string]jetstream.ConsumerConfig{
		"needs AckExplicitPolicy": {AckPolicy: jetstream.AckAllPolicy},
		"has MaxDeliver 3":        {MaxDeliver: 3},
	} {
		_, err := natsqueue.New(newConsumer(t, config))
		require.ErrorContains(t, err, cause)
	}
}

func TestExampleEncodesEachVideo(t *testing.T) {
	c, _ := lockdtest.Start(t).Client()
	results, err := objectfence.Open(t.Context(), objectfence.NewDirectory(t.TempDir()))
	require.NoError(t, err)
	consumer := newConsumer(t, jetstream.ConsumerConfig{},
		jobfence.Job{ID: "video/17", Data: []byte("raw")}, jobfence.Job{ID: "video/18", Data: []byte("last")})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	require.NoError(t, encodeVideos(ctx, c, consumer, results, func(_ context.Context, video []byte) ([]byte, error) {
		if string(video) == "last" {
			cancel()
		}
		return append(video, ", encoded"...), nil
	}))
	result, err := results.Peek(t.Context(), "video/17")
	require.NoError(t, err)
	require.Equal(t, "raw, encoded", string(result))
}

// encodeVideos is the example of docs/jobs.md.
func encodeVideos(ctx context.Context, c *client.Client, consumer jetstream.Consumer, results *objectfence.Guard,
	encode func(context.Context, []byte) ([]byte, error)) error {
	queue, err := natsqueue.New(consumer)
	if err != nil {
		return err
	}
	handler := jobfence.Objects(results, func(ctx context.Context, job jobfence.Job) ([]byte, error) {
		return encode(ctx, job.Data) // ctx ends when the lock is lost
	})
	jobfence.Worker{Queue: queue, Locks: c.Locks(), Handler: handler}.Run(ctx)
	return nil
}

func open(t *testing.T, timeout time.Duration, jobs ...jobfence.Job) jobfence.Queue {
	queue, err := natsqueue.New(newConsumer(t, jetstream.ConsumerConfig{AckWait: timeout}, jobs...))
	require.NoError(t, err)
	return queue
}

func newConsumer(t *testing.T, config jetstream.ConsumerConfig, jobs ...jobfence.Job) jetstream.Consumer {
	js := natstest.Start(t)
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "videos"})
	require.NoError(t, err)
	for _, job := range jobs {
		_, err := js.Publish(t.Context(), "videos", job.Data, jetstream.WithMsgID(job.ID))
		require.NoError(t, err)
	}
	config.Durable = "workers"
	consumer, err := stream.CreateConsumer(t.Context(), config)
	require.NoError(t, err)
	return consumer
}
