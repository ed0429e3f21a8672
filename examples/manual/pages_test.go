//go:build unix

// Package pages_test does what the pages of the manual tell a reader to do, outside the tree. It changes only the
// addresses of the servers, and the paths of their certificates.
package pages_test

import (
	"bytes"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "lockd/client/clienttest" // the examples import it, so go.mod must have its dependencies
	"lockd/fence/jobfence/natsqueue/natstest"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence/s3test"
	"lockd/internal/testkit/fixture"
	"lockd/internal/testkit/testbed"
)

func TestGo(t *testing.T) {
	onBothClusters(t, func(t *testing.T, c cluster) {
		printed := setUp(t, c, "go.md").output(t)
		require.Equal(t, fmt.Sprintf("my token is %d\n", c.latestToken(t, "app/video/17")), printed)
	})
}

func TestFencing(t *testing.T) { onBothClusters(t, testFencing) }
func TestObjects(t *testing.T) { onBothClusters(t, testObjects) }
func TestJobs(t *testing.T)    { onBothClusters(t, testJobs) }

func testFencing(t *testing.T, c cluster) {
	p := setUp(t, c, "fencing.md")
	require.Regexp(t, "the late write: .*stale", p.output(t))
	report, err := os.ReadFile(filepath.Join(p.directory, "report.doc"))
	require.NoError(t, err)
	require.Equal(t, "in time", string(report))
}

func testObjects(t *testing.T, c cluster) {
	server := s3test.Fake(t)
	server.Bucket(t, "documents")
	// The SDK has a release on most days, whose modules reach a module proxy at different times.
	p := setUp(t, c, "s3.md", "go mod tidy", "go get github.com/aws/aws-sdk-go-v2/config@v1.34.9 && go mod tidy")
	p.environment = awsEnvironment(server)
	require.Equal(t, "one more line\n", p.output(t))
	require.Equal(t, "one more line\none more line\n", p.output(t))
}

func awsEnvironment(server s3test.Server) []string {
	return []string{
		"AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=" + server.Key, "AWS_SECRET_ACCESS_KEY=" + server.Secret,
		"AWS_ENDPOINT_URL=" + server.URL,
		// Nothing of the user's own account may take part.
		"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_PROFILE=", "AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true",
	}
}

func TestSQL(t *testing.T) {
	database := fixture.PostgreSQL.Source(fixture.PostgreSQL.Address(t))
	db, err := sql.Open("pgx", database)
	require.NoError(t, err)
	defer db.Close()
	onBothClusters(t, func(t *testing.T, c cluster) {
		_, err := db.Exec("DROP TABLE IF EXISTS account") // the marks stay: the second cluster's tokens must exceed them
		require.NoError(t, err)
		p := setUp(t, c, "sql.md")
		p.environment = []string{"DATABASE_URL=" + database}
		require.Equal(t, "the balance is 100\n", p.output(t))
		require.Equal(t, "the balance is 200\n", p.output(t))
	})
}

func testJobs(t *testing.T, c cluster) {
	runWorker(t, c, natstest.Start(t))
}

// An operator may have given the stream more replicas, for example.
func TestTheWorkerKeepsTheSettingsOfItsQueue(t *testing.T) {
	js, ctx := natstest.Start(t), t.Context()
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{
		Name: "videos", Retention: jetstream.WorkQueuePolicy, MaxMsgs: 1000, Discard: jetstream.DiscardNew,
	})
	require.NoError(t, err)
	consumer, err := stream.CreateConsumer(ctx,
		jetstream.ConsumerConfig{Durable: "workers", MaxAckPending: -1, AckWait: time.Hour})
	require.NoError(t, err)
	runWorker(t, startDev(t), js)
	streamNow, err := stream.Info(ctx)
	require.NoError(t, err)
	assert.EqualValues(t, 1000, streamNow.Config.MaxMsgs)
	consumerNow, err := consumer.Info(ctx)
	require.NoError(t, err)
	assert.Equal(t, time.Hour, consumerNow.Config.AckWait)
}

// runWorker runs the program of jobs.md until it has done its job.
func runWorker(t *testing.T, c cluster, js jetstream.JetStream) {
	p := setUp(t, c, "jobs.md", "nats://127.0.0.1:4222", js.Conn().ConnectedUrl())
	worker := testbed.Process{Group: true}
	require.NoError(t, worker.Start(p.command(p.last)))
	defer func() {
		assert.NoError(t, worker.Signal(syscall.SIGINT), "as Ctrl-C does")
		worker.Wait() // go run reports the interrupt as a failure
	}()
	results := objectfence.NewDirectory(filepath.Join(p.directory, "results"))
	require.Eventually(t, func() bool {
		result, _ := objectfence.Peek(t.Context(), results, "app/video/17") // the directory may not exist yet
		return string(result) == "RAW"
	}, 5*time.Minute, 20*time.Millisecond)
}

// program is the first program of a page, in its module.
type program struct {
	directory   string
	last        string // of the page's commands: the one that runs it
	environment []string
}

// setUp saves the first program of a page beside a link to this tree, and runs the page's commands except the last.
// replacements are pairs of a text in the page, such as another address, and what replaces it.
func setUp(t *testing.T, c cluster, page string, replacements ...string) *program {
	text := strings.NewReplacer(replacements...).Replace(readPage(t, "docs/use/"+page))
	source := c.localize(firstBlock(t, text, "go"))
	require.NotRegexp(t, othersServers, source)

	home := t.TempDir()
	p := &program{directory: filepath.Join(home, "mine")}
	require.NoError(t, os.Symlink(tree, filepath.Join(home, "lockd")))
	require.NoError(t, os.Mkdir(p.directory, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(p.directory, "main.go"), []byte(source), 0o644))
	commands := strings.Split(strings.TrimSpace(firstBlock(t, text, "sh")), "\n")
	p.last = commands[len(commands)-1]
	for _, line := range append(commands[:len(commands)-1], `test -z "$(gofmt -l .)"`, "go vet .") {
		command := p.command(line)
		command.Stderr = nil
		output, err := command.CombinedOutput()
		require.NoError(t, err, "%s\n%s", line, output)
	}
	return p
}

func firstBlock(t *testing.T, page, language string) string {
	block := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```").FindStringSubmatch(page)
	require.NotNil(t, block, "the page has no block of %s", language)
	return block[1]
}

func (p *program) command(line string) *exec.Cmd {
	command := exec.Command("sh", "-c", line)
	command.Dir, command.Stderr = p.directory, os.Stderr
	command.Env = append(append(cleanEnvironment(), "GOWORK=off"), p.environment...)
	return command
}

// output runs the program to its end.
func (p *program) output(t *testing.T) string {
	var output bytes.Buffer
	command := p.command(p.last)
	command.Stdout = &output
	require.NoError(t, command.Run())
	return output.String()
}
