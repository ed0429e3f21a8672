package misuse

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"google.golang.org/grpc"

	"lockd/client"
	"lockd/trials"
)

const bystanderTTL = 3 * time.Second

// bystander is a well-behaved client that holds one lock throughout. The lock has the name of its protocol.
type bystander struct {
	protocol string
	token    uint64
	session  *client.Session // nil: only the servers judge whether it holds the lock
}

// startBystanders starts one for each protocol. They end with ctx.
func startBystanders(ctx context.Context, cluster *trials.Cluster) ([]*bystander, error) {
	framed, framedErr := startBystander(ctx, cluster, "framed")
	stream, streamErr := startBystander(ctx, cluster, "gRPC", client.WithDialOptions(grpc.EmptyDialOption{}))
	curl, curlErr := startBystander(ctx, cluster, "HTTP")
	if err := errors.Join(framedErr, streamErr, curlErr); err != nil {
		return nil, err
	}
	go renewOverHTTP(ctx, cluster, curl.session.ID())
	err := curl.session.Orphan(ctx)
	curl.session = nil
	return []*bystander{framed, stream, curl}, err
}

func startBystander(ctx context.Context, cluster *trials.Cluster, protocol string, options ...client.Option) (*bystander, error) {
	c, err := client.New(cluster.Endpoints(), options...)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = c.Close() }) // the cluster may be gone
	session, err := c.NewSession(ctx, bystanderTTL)
	if err != nil {
		return nil, err
	}
	mutex := session.Mutex(protocol)
	err = mutex.Lock(ctx)
	return &bystander{protocol, mutex.Token(), session}, err
}

// renewOverHTTP renews a session after each third of its TTL, at one member after the other. After a failure it tries
// the next member soon.
func renewOverHTTP(ctx context.Context, cluster *trials.Cluster, session uint64) {
	for i, wait := 0, time.Duration(0); pause(ctx, wait); i++ {
		member, sent := cluster.Nodes[i%len(cluster.Nodes)], time.Now()
		response, err := send(ctx, http.MethodPost, fmt.Sprintf("http://%s/v1/sessions/%d/renew", member.HTTP, session), "{}")
		wait = bystanderTTL / 30
		if err == nil {
			_ = response.Body.Close() // the status says it all
			if response.StatusCode == http.StatusOK {
				wait = bystanderTTL/3 - time.Since(sent)
			}
		}
	}
}

// verify returns an error if the bystander has lost its lock, by its own account or by that of the servers.
func (b *bystander) verify(ctx context.Context, watcher *client.Client) error {
	if b.session != nil && b.session.Err() != nil {
		return b.session.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, serveTimeout)
	defer cancel()
	checked, err := watcher.Check(ctx, b.protocol, b.token)
	if err == nil && !checked.Valid {
		err = errors.New("its token is no longer current")
	}
	return err
}
