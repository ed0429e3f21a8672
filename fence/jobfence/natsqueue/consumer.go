package natsqueue

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
)

// checkConsumer returns an error for a consumer that drops jobs or their data, or from which none can be fetched.
func checkConsumer(info *jetstream.ConsumerInfo) error {
	if info == nil || info.Config.AckPolicy != jetstream.AckExplicitPolicy {
		return errors.New("natsqueue: the consumer needs AckExplicitPolicy, or it drops jobs that are not done")
	}
	var fault string
	switch c := &info.Config; {
	case c.MaxDeliver > 0:
		fault = fmt.Sprintf("MaxDeliver %d, and would drop a job whose lock is busy that many times: set it to -1", c.MaxDeliver)
	case c.HeadersOnly:
		fault = "HeadersOnly, and would deliver jobs without their data"
	case c.DeliverPolicy == jetstream.DeliverLastPerSubjectPolicy:
		fault = "DeliverLastPerSubjectPolicy, and would skip all other jobs of a subject: use DeliverAllPolicy"
	case len(c.PriorityGroups) > 0:
		fault = "PriorityGroups, and would deliver no job to a worker without a group"
	default:
		return nil
	}
	return fmt.Errorf("natsqueue: the consumer %s has %s", info.Name, fault)
}

// risksOf describes the settings that work for some users, and hold up or drop the jobs of others.
func risksOf(c *jetstream.ConsumerConfig) (risks []string) {
	if c.MaxAckPending > 0 {
		risks = append(risks, fmt.Sprintf("MaxAckPending is %d, so that many failing jobs hold up all others: set it to -1",
			c.MaxAckPending))
	}
	if c.DeliverPolicy == jetstream.DeliverNewPolicy || c.DeliverPolicy == jetstream.DeliverLastPolicy {
		risks = append(risks, "its DeliverPolicy skips jobs that were published before the consumer was created")
	}
	if len(c.BackOff) > 1 {
		risks = append(risks, "the server adds its BackOff to the worker's own delays")
	}
	if c.InactiveThreshold > 0 {
		risks = append(risks, fmt.Sprintf("the server deletes the consumer after %v without workers: "+
			"make it Durable, without an InactiveThreshold", c.InactiveThreshold))
	}
	return risks
}
