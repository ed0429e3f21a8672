//go:build unix

// Package pages_test runs the program with which each guard's page of the manual begins. It does what the page tells a
// reader to do, in a directory outside the tree, and changes only the addresses of the servers.
package pages_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/fence/jobfence/natsqueue/natstest"
	"lockd/fence/objectfence"
	"lockd/fence/s3fence/s3test"
	"lockd/internal/harness/fixture"
	"lockd/internal/harness/lockdtest"
	"lockd/internal/harness/testbed"
)

func TestFencing(t *testing.T) {
	p := setUp(t, "fencing.md")
	require.Regexp(t, "the late write: .*stale", p.output(t))
	report, err := os.ReadFile(filepath.Join(p.directory, "report.doc"))
	require.NoError(t, err)
	require.Equal(t, "in time", string(report))
}

func TestObjects(t *testing.T) {
	server := s3test.Fake(t)
	server.Bucket(t, "documents")
	p := setUp(t, "fencing-objects.md")
	p.environment = []string{
		"AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=" + server.Key, "AWS_SECRET_ACCESS_KEY=" + server.Secret,
		"AWS_ENDPOINT_URL=" + server.URL,
		// Nothing of the user's own account may take part.
		"AWS_ENDPOINT_URL_S3=" + server.URL, "AWS_PROFILE=", "AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true",
	}
	require.Equal(t, "one more line\n", p.output(t))
	require.Equal(t, "one more line\none more line\n", p.output(t))
}

func TestSQL(t *testing.T) {
	t.Cleanup(fixture.StopDatabases)
	database := fixture.PostgreSQL.Source(fixture.PostgreSQL.Address(t))
	p := setUp(t, "fencing-sql.md")
	p.environment = []string{"DATABASE_URL=" + database}
	require.Equal(t, "the balance is 100\n", p.output(t))
	require.Equal(t, "the balance is 200\n", p.output(t))
}

func TestJobs(t *testing.T) {
	js := natstest.Start(t)
	p := setUp(t, "jobs.md", "nats://127.0.0.1:4222", js.Conn().ConnectedUrl())
	worker := testbed.Process{Group: true}
	require.NoError(t, worker.Start(p.command(p.last)))
	defer func() {
		assert.NoError(t, worker.Signal(syscall.SIGINT), "as Ctrl-C does")
		worker.Wait() // go run reports the interrupt as a failure
	}()
	results := objectfence.NewDirectory(filepath.Join(p.directory, "results"))
	require.Eventually(t, func() bool {
		result, _ := objectfence.Peek(t.Context(), results, "video/17") // the directory may not exist yet
		return string(result) == "RAW"
	}, 5*time.Minute, 20*time.Millisecond)
}

// program is the first program of a page, in its module.
type program struct {
	directory   string
	last        string // of the page's commands: the one that runs it
	environment []string
}

// setUp saves the first program of a page beside a link to this tree, and runs the page's commands except the last. It
// starts lockd. addresses are pairs of another address in the program, and what replaces it.
func setUp(t *testing.T, page string, addresses ...string) *program {
	tree, err := filepath.Abs("../..")
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(tree, "docs", page))
	require.NoError(t, err)
	addresses = append(addresses, "127.0.0.1:7400", lockdtest.Start(t).Endpoints()[0])
	source := strings.NewReplacer(addresses...).Replace(firstBlock(t, text, "go"))
	require.NotRegexp(t, `:(7400|4222)\b`, source, "the program must reach only the servers of the test")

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

func firstBlock(t *testing.T, page []byte, language string) string {
	block := regexp.MustCompile("(?ms)^```" + language + "\n(.*?)^```").FindSubmatch(page)
	require.NotNil(t, block, "the page has no block of %s", language)
	return string(block[1])
}

func (p *program) command(line string) *exec.Cmd {
	command := exec.Command("sh", "-c", line)
	command.Dir, command.Stderr = p.directory, os.Stderr
	command.Env = append(append(command.Environ(), "GOWORK=off"), p.environment...)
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
