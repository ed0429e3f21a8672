package transport_test

import (
	"bufio"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"lockd/daemon"
	"lockd/internal/harness/certtest"
	"lockd/internal/harness/lockdtest"
	"lockd/internal/product/grpccall"
	"lockd/lockfsm"
	"lockd/server"
	"lockd/wire"
	"lockd/wire/lockdv1"
)

// These tests call members with access rules over real connections. Each caller's secret is its name.

// callers have one right each, on the names under team/, except for these: "reader" may see everything, "neighbour" has
// all rights on other names, and "retired" has none.
var callers = []string{"lock", "see", "revoke", "manage", "reader", "neighbour", "retired"}

func rulesWithSecrets(secrets ...string) string {
	var text strings.Builder
	text.WriteString("secrets:\n")
	for _, secret := range secrets {
		fmt.Fprintf(&text, "  - {name: %s, sha256: '%x'}\n", secret, sha256.Sum256([]byte(secret)))
	}
	return text.String() + `rules:
  - {identities: ["secret:lock*", "cert:worker"], rights: [lock], prefixes: [team/]}
  - {identities: ["secret:see*"], rights: [see], prefixes: [team/]}
  - {identities: ["secret:revoke*"], rights: [revoke], prefixes: [team/]}
  - {identities: ["secret:manage*"], rights: [manage]}
  - {identities: ["secret:reader*"], rights: [see], prefixes: [""]}
  - {identities: ["secret:neighbour*"], rights: [lock, see, revoke], prefixes: [other/]}
`
}

// ruledCluster has access rules in one file.
type ruledCluster struct {
	*lockdtest.Server
	t         *testing.T
	directory string
}

func startRuled(t *testing.T, size int, rules string, configure ...func(*daemon.Config)) *ruledCluster {
	c := &ruledCluster{t: t, directory: t.TempDir()}
	path := certtest.Write(t, c.directory, "rules.yaml", []byte(rules))
	c.Server = lockdtest.New(t, size, append(configure, func(config *daemon.Config) {
		config.AccessRules = path
		if size > 1 {
			config.ElectionTimeout = time.Second // so that a busy machine keeps its leader
		}
	})...)
	c.StartAll().AwaitReady()
	return c
}

// replaceRules returns when the only member has the new rules.
func (c *ruledCluster) replaceRules(rules, witness string) {
	digest := func() string {
		return c.senders(c.Nodes[1], witness)["gRPC"](server.Inspect{}).(server.Inspected).AccessRules
	}
	before := digest()
	certtest.Write(c.t, c.directory, "rules.yaml", []byte(rules))
	c.Nodes[1].ReloadAccessRules()
	await(c.t, func() bool { return digest() != before })
}

// connection sends the metadata with each call.
func (c *ruledCluster) connection(node *daemon.Daemon, pairs ...string) *grpc.ClientConn {
	connection, err := grpc.NewClient(node.ClientAddress(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithPerRPCCredentials(fixedMetadata(pairs)))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = connection.Close() })
	return connection
}

type fixedMetadata []string

func (fixedMetadata) RequireTransportSecurity() bool { return false }

func (f fixedMetadata) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	all := map[string]string{}
	for pair := range slices.Chunk(f, 2) {
		all[pair[0]] = pair[1]
	}
	return all, nil
}

// shown returns the headers of a caller. All callers also claim to be relayed for an administrator.
func shown(secret string) []string {
	forged := []string{"lockd-identity-bin", "secret:manage", "lockd-origin", "192.0.2.1:1"}
	if secret == "" {
		return forged
	}
	return append(forged, "authorization", "Bearer "+secret)
}

func httpHeader(secret string) http.Header {
	header := http.Header{"Grpc-Metadata-Lockd-Identity-Bin": {"c2VjcmV0Om1hbmFnZQ=="}}
	for pair := range slices.Chunk(shown(secret), 2) {
		header.Set(pair[0], pair[1])
	}
	return header
}

func framedSender(client *framedClient) sender {
	return func(request server.Request) server.Answer {
		client.ask(wire.Call{ID: 1, Request: request})
		return client.receive()[0].Answer
	}
}

func (c *ruledCluster) framed(node *daemon.Daemon, secret string) *framedClient {
	client := dialFramed(c.t, node.ClientAddress(), nil)
	if secret != "" {
		client.write(wire.AppendFrame(nil, wire.EncodeCredential(nil, secret)))
	}
	return client
}

// senders returns each way to call a member.
func (c *ruledCluster) senders(node *daemon.Daemon, secret string) map[string]sender {
	connection := c.connection(node, shown(secret)...)
	service, ctx := lockdv1.NewLockdClient(connection), c.t.Context()
	return map[string]sender{
		"gRPC":           unarySender(c.t, connection),
		"HTTP":           jsonSenderWith(c.t, node.HTTPAddress(), httpHeader(secret)),
		"relayed stream": streamSender(metadata.AppendToOutgoingContext(ctx, "lockd-relay", "1"), c.t, service),
		"direct stream":  streamSender(ctx, c.t, service),
		"direct frames":  framedSender(c.framed(node, secret)),
	}
}

// denialOf also finds the denial of a batch's only item.
func denialOf(answer server.Answer) server.Denial {
	if batch, is := answer.(server.BatchAnswered); is && batch.Items[0].Code == "DENIED" {
		return server.Forbidden
	}
	refusal, _ := answer.(server.Refusal)
	return refusal.Denial
}

// unknownSession keeps the calls that are allowed from changing anything.
var unknownSession = lockfsm.Request{Session: 1 << 40, Sequence: 1}

var allowedCallers = []struct {
	request server.Request
	callers []string
}{
	{lockfsm.Open{TTL: time.Minute}, []string{"lock", "neighbour"}},
	{lockfsm.Acquire{Request: unknownSession, Name: "team/1"}, []string{"lock"}},
	{lockfsm.Acquire{Request: lockfsm.Request{Session: unknownSession.Session}, Name: "team/1"}, []string{"lock"}},
	{lockfsm.Acquire{Request: unknownSession, Name: "team/1", AtMost: time.Hour}, []string{"lock"}},
	{server.Hold{Name: "team/1"}, []string{"lock"}},
	{server.HoldBatch{Items: []server.BatchItem{{Action: server.HoldTicket, Hold: server.Hold{Name: "team/1"}}}}, []string{"lock"}},
	{lockfsm.Renew{Sessions: []lockfsm.SessionID{unknownSession.Session}}, callers},
	{lockfsm.Release{Name: "team/1", Token: 1}, callers},
	{lockfsm.Cancel{Request: unknownSession, Target: 1}, callers},
	{lockfsm.Close{Session: unknownSession.Session}, callers},
	{server.Unhold{Ticket: unknownSession.Session}, callers},
	{server.Inspect{}, callers},
	{server.WhoAmI{}, callers},
	{server.Check{Name: "team/1", Token: 1}, []string{"lock", "see", "reader"}},
	{server.Show{Name: "team/1"}, []string{"see", "reader"}},
	{server.History{Name: "team/1"}, []string{"see", "reader"}},
	{server.History{Name: "team/1", Local: true}, []string{"see", "reader"}},
	{server.List{Prefix: "team/"}, []string{"see", "reader"}},
	{server.Sessions{}, []string{"reader"}},
	{lockfsm.Revoke{Name: "team/1", Token: 1}, []string{"revoke"}},
	{server.DisableRules{}, []string{"manage"}},
	{server.Init{}, []string{"manage"}},
	{server.Transfer{To: 20}, []string{"manage"}},
	{server.ChangeMembers{}, []string{"manage"}},
}

func expectedDenial(secret string, allowed []string) server.Denial {
	switch {
	case !slices.Contains(callers, secret):
		return server.Unauthenticated
	case !slices.Contains(allowed, secret):
		return server.Forbidden
	}
	return 0
}

func TestTheRightsOfEveryMethodAreWalked(t *testing.T) {
	walked := []string{"lockd.v1.ClientFrame", "lockd.v1.SaveSnapshotRequest", "lockd.v1.WatchRequest"} // by walkStreams
	for _, row := range allowedCallers {
		walked = append(walked, string(proto.MessageName(newUnaryCall(t, row.request).request)))
	}
	for request := range maps.Keys(grpccall.Methods()) {
		require.Contains(t, walked, string(request), "add a row to allowedCallers")
	}
}

func TestEveryCallNeedsItsRightOnEveryTransportAndAtEveryMember(t *testing.T) {
	t.Parallel()
	c := startRuled(t, 2, rulesWithSecrets(callers...))
	for _, node := range c.Nodes {
		for _, secret := range append([]string{"", "guessed"}, callers...) {
			c.walkCalls(node, secret)
			c.walkStreams(node, secret)
		}
	}
	logs := c.Logs[1].String() + c.Logs[2].String()
	require.NotContains(t, logs, "guessed", "a credential")
	require.NotContains(t, logs, "192.0.2.1", "an address that a client has claimed")
}

func (c *ruledCluster) walkCalls(node *daemon.Daemon, secret string) {
	leads := c.senders(node, "retired")["gRPC"](server.Inspect{}).(server.Inspected).Members != nil
	for way, send := range c.senders(node, secret) {
		for _, row := range allowedCallers {
			answer, want := send(row.request), expectedDenial(secret, row.callers)
			require.NotNil(c.t, answer)
			refusal, _ := answer.(server.Refusal)
			if refusal.Reason == server.NotLeader && !leads && strings.HasPrefix(way, "direct") && want != server.Unauthenticated {
				continue // the client goes on to the leader
			}
			require.Equal(c.t, want, denialOf(answer), "%q over %s: %#v got %+v", secret, way, row.request, answer)
		}
	}
}

var (
	grpcCodes = map[server.Denial]codes.Code{server.Unauthenticated: codes.Unauthenticated, server.Forbidden: codes.PermissionDenied}
	httpCodes = map[server.Denial]int{0: http.StatusOK, server.Unauthenticated: http.StatusUnauthorized, server.Forbidden: http.StatusForbidden}
)

func (c *ruledCluster) walkStreams(node *daemon.Daemon, secret string) {
	connection, mayWatch := c.connection(node, shown(secret)...), expectedDenial(secret, []string{"see", "reader"})
	ctx, cancel := context.WithCancel(within(c.t))
	defer cancel()

	snapshot, err := lockdv1.NewLockdClient(connection).SaveSnapshot(ctx, &lockdv1.SaveSnapshotRequest{})
	require.NoError(c.t, err)
	_, err = snapshot.Recv()
	require.Equal(c.t, grpcCodes[expectedDenial(secret, []string{"manage"})], status.Code(err), "a snapshot for %q: %v", secret, err)

	watch, err := lockdv1.NewOperationsClient(connection).Watch(ctx, &lockdv1.WatchRequest{Prefix: "team/"})
	require.NoError(c.t, err)
	_, err = watch.Recv()
	require.Equal(c.t, grpcCodes[mayWatch], status.Code(err), "a watch of %q: %v", secret, err)

	require.Equal(c.t, httpCodes[mayWatch], c.watchOverHTTP(ctx, node, secret).StatusCode, "server-sent events for %q", secret)
}

func (c *ruledCluster) watchOverHTTP(ctx context.Context, node *daemon.Daemon, secret string) *http.Response {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+node.HTTPAddress()+"/v2/watch?prefix=team/", nil)
	require.NoError(c.t, err)
	request.Header = httpHeader(secret)
	response, err := http.DefaultTransport.RoundTrip(request)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = response.Body.Close() })
	return response
}

func TestAnOverlongNameOrCredentialGetsAShortDenial(t *testing.T) {
	t.Parallel()
	c, long := startRuled(t, 1, rulesWithSecrets(callers...)), strings.Repeat("\x01", 2<<20)
	denied := framedSender(c.framed(c.Nodes[1], "retired"))(server.Show{Name: long}).(server.Refusal)
	require.Equal(t, server.Forbidden, denied.Denial)
	require.Less(t, len(denied.Detail), 2<<10)
	denied = framedSender(c.framed(c.Nodes[1], long))(server.Inspect{}).(server.Refusal)
	require.Equal(t, server.Unauthenticated, denied.Denial)
	require.Contains(t, denied.Detail, "8192 bytes")
}

func TestLongLivedConnectionsEndWhenTheirCredentialIsNoLongerValid(t *testing.T) {
	t.Parallel()
	c := startRuled(t, 1, rulesWithSecrets("see", "see-too", "lock"))
	node := c.Nodes[1]
	stays, frames := c.senders(node, "see-too"), c.framed(node, "see")
	require.Zero(t, denialOf(framedSender(frames)(server.Inspect{})))
	stream, err := lockdv1.NewLockdClient(c.connection(node, shown("see")...)).Connect(within(t))
	require.NoError(t, err)
	require.NoError(t, stream.Send(frame(t, wire.Call{ID: 1, Request: server.Inspect{}})))
	_, err = stream.Recv()
	require.NoError(t, err)
	events := bufio.NewReader(c.watchOverHTTP(within(t), node, "see").Body)
	for _, send := range stays {
		require.Zero(t, denialOf(send(server.Inspect{})))
	}

	c.replaceRules(rulesWithSecrets("see-too", "lock"), "lock")

	for way, send := range stays {
		require.IsType(t, server.Inspected{}, send(server.Inspect{}), way)
	}
	frames.ask(wire.Call{ID: 2, Request: server.Inspect{}})
	_, err = frames.frames.Next()
	require.Error(t, err)
	require.NoError(t, stream.Send(frame(t, wire.Call{ID: 2, Request: server.Inspect{}})))
	_, err = stream.Recv()
	require.Equal(t, codes.Unauthenticated, status.Code(err))
	require.Nil(t, wire.RefusalIn(err), "calls in flight may have been executed")

	hold, holder := server.Hold{Name: "team/secret"}, c.senders(node, "lock")["gRPC"]
	hold.Ticket = holder(hold).(server.Holding).Ticket
	require.Equal(t, server.HoldHeld, holder(hold).(server.Holding).State)
	rest, _ := events.ReadString(0)
	require.NotContains(t, rest, hold.Name)
	require.Contains(t, rest, "connect again")
}

// With rules, a member that requires certificates also lets clients connect that have only a credential.
func TestACertificateOrACredentialIsEnoughAndReportingOpensNothing(t *testing.T) {
	t.Parallel()
	authority := certtest.NewAuthority(t, "clients")
	c := startRuled(t, 1, rulesWithSecrets("see"), func(config *daemon.Config) {
		config.ClientTLS = authority.Config(t, "member", authority)
		config.HTTPTLS = config.ClientTLS
	})
	certified, bare := authority.Config(t, "worker", authority), authority.Config(t, "nobody", authority)
	bare.Certificates = nil
	get := func(secrets *tls.Config, secret, path string) int {
		request, err := http.NewRequestWithContext(within(t), http.MethodGet, "https://"+c.Nodes[1].HTTPAddress()+path, nil)
		require.NoError(t, err)
		request.Header = httpHeader(secret)
		response, err := (&http.Transport{TLSClientConfig: secrets, DisableKeepAlives: true}).RoundTrip(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		return response.StatusCode
	}
	overFrames := func(secrets *tls.Config, request server.Request) server.Answer {
		return framedSender(dialFramed(t, c.Nodes[1].ClientAddress(), secrets))(request)
	}
	overGRPC := func(secrets *tls.Config, request server.Request) server.Answer {
		connection, err := grpc.NewClient(c.Nodes[1].ClientAddress(), grpc.WithTransportCredentials(credentials.NewTLS(secrets)))
		require.NoError(t, err)
		defer connection.Close()
		return unarySender(t, connection)(request)
	}
	for _, send := range []func(*tls.Config, server.Request) server.Answer{overFrames, overGRPC} {
		require.Zero(t, denialOf(send(certified, server.Hold{Name: "team/1"})))
		require.Equal(t, `cert:worker lacks the right to lock "b"`, send(certified, server.Hold{Name: "b"}).(server.Refusal).Detail)
		require.Equal(t, server.Unauthenticated, denialOf(send(bare, server.Inspect{})))
	}
	require.Equal(t, http.StatusForbidden, get(certified, "", "/v1/locks"))
	require.Equal(t, http.StatusOK, get(certified, "see", "/v1/locks"), "the credential decides")
	require.Equal(t, http.StatusUnauthorized, get(certified, "guessed", "/v1/status"), "also if it is not valid")
	require.Equal(t, http.StatusOK, get(bare, "see", "/v1/locks"))
	require.Equal(t, http.StatusForbidden, get(bare, "", "/metrics"))
	require.Equal(t, http.StatusOK, get(bare, "", "/readyz"))
	for path, want := range map[string]int{
		"/": http.StatusFound, "/ui": http.StatusFound, "/ui/": http.StatusOK, "/ui/main.js": http.StatusOK,
		"/ui/..%2Fmetrics": http.StatusNotFound, "/ui/%2E%2E/metrics": http.StatusNotFound,
		"/openapi.json": http.StatusForbidden,
	} {
		require.Equal(t, want, get(bare, "", path), "a browser gets the page on which it signs in, and no more: %s", path)
	}

	certtest.Write(t, c.directory, "rules.yaml", []byte("report-only: true\n"+rulesWithSecrets("see")))
	c.Nodes[1].ReloadAccessRules()
	await(t, func() bool { return overGRPC(certified, server.Inspect{}).(server.Inspected).ReportOnly })
	require.Equal(t, http.StatusOK, get(certified, "", "/v1/locks"))
	require.Equal(t, http.StatusUnauthorized, get(bare, "", "/v1/locks"))
	require.Equal(t, http.StatusUnauthorized, get(bare, "guessed", "/v1/locks"))
	require.Equal(t, server.Unauthenticated, denialOf(overFrames(bare, server.Inspect{})))
}

func TestTheLeaderLogsWhoActedAndWhoWasDeniedThroughAFollower(t *testing.T) {
	t.Parallel()
	c := startRuled(t, 2, rulesWithSecrets(callers...))
	leader := c.senders(c.Nodes[1], "retired")["gRPC"](server.Inspect{}).(server.Inspected).Node.Leader
	follower := c.Nodes[3-leader]
	c.senders(follower, "revoke")["HTTP"](lockfsm.Revoke{Name: "team/1", Token: 1})
	c.senders(follower, "see")["gRPC"](server.Hold{Name: "team/1"})
	for _, line := range []string{
		`msg="administrative action" member=\d identity=secret:revoke address=127.0.0.1:\d+ action="revoke \\"team/1\\", token 1" outcome="refused`,
		`msg="access denied" member=\d identity=secret:see address=127.0.0.1:\d+ cause="secret:see lacks the right to lock \\"team/1\\"" outcome=refused`,
	} {
		await(t, func() bool { return regexp.MustCompile(line).MatchString(c.Logs[leader].String()) })
	}
}

func TestOnlyAnAdministratorBootstrapsACluster(t *testing.T) {
	t.Parallel()
	c := &ruledCluster{t: t, directory: t.TempDir()}
	c.Server = lockdtest.New(t, 1, func(config *daemon.Config) {
		config.AwaitInit, config.AccessRules = true, certtest.Write(t, c.directory, "rules.yaml", []byte(rulesWithSecrets(callers...)))
	}).StartAll()
	require.Equal(t, server.Forbidden, denialOf(framedSender(c.framed(c.Nodes[1], "reader"))(server.Init{Above: 1 << 60})))
	require.Zero(t, denialOf(framedSender(c.framed(c.Nodes[1], "manage"))(server.Init{})))
	c.AwaitReady()
	require.Less(t, framedSender(c.framed(c.Nodes[1], "manage"))(server.Init{}).(server.Initialized).Last, lockfsm.Token(1<<60))
}
