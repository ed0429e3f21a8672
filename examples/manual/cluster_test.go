//go:build unix

package pages_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/testkit/fixture"
	"lockd/internal/testkit/testbed"
)

// tree is the root of the repository, and bin has its lockd.
var tree, bin string

func TestMain(m *testing.M) {
	var err error
	if tree, err = filepath.Abs("../.."); err != nil {
		panic(err)
	}
	if bin, err = os.MkdirTemp("", "pages-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(bin)
	defer fixture.StopDatabases()
	if output, err := exec.Command("go", "build", "-C", tree, "-o", bin, "./cmd/lockd").CombinedOutput(); err != nil {
		panic(string(output))
	}
	m.Run()
}

// cluster is what a reader runs the examples against.
type cluster struct {
	environment []string // of a client
	admin       []string // in addition, of an operator
	// localize puts this cluster's addresses and files into an example.
	localize func(example string) string
}

// othersServers matches the addresses in the manual. An example must reach only the servers of its test.
const othersServers = `:(740[02]|4222)\b|10\.0\.0\.`

// onBothClusters runs a test on lockd dev, and on a cluster with TLS and access rules.
func onBothClusters(t *testing.T, test func(*testing.T, cluster)) {
	t.Run("dev", func(t *testing.T) { test(t, startDev(t)) })
	t.Run("setup", func(t *testing.T) { test(t, startFromSetup(t)) })
}

// freeBasePort returns the first of as many free ports in a row as lockd dev spans.
func freeBasePort(t *testing.T) int {
	const span = 23
	for {
		free, err := testbed.FreeAddresses(span)
		require.NoError(t, err)
		if base := netip.MustParseAddrPort(free[0]).Port(); netip.MustParseAddrPort(free[span-1]).Port() == base+span-1 {
			return int(base)
		}
	}
}

// devEnvironment makes lockd dev and its clients use free ports.
func devEnvironment(t *testing.T) (environment []string, grpc string) {
	base := freeBasePort(t)
	grpc = "127.0.0.1:" + strconv.Itoa(base)
	return []string{
		"LOCKD_BASE_PORT=" + strconv.Itoa(base), "TMPDIR=" + t.TempDir(),
		fmt.Sprintf("LOCKD_ENDPOINTS=%s,127.0.0.1:%d,127.0.0.1:%d", grpc, base+10, base+20),
		fmt.Sprintf("LOCKD_URLS=127.0.0.1:%d", base+2),
	}, grpc
}

func startDev(t *testing.T) cluster {
	environment, grpc := devEnvironment(t)
	c := cluster{environment: environment, localize: strings.NewReplacer(
		"127.0.0.1:7400", grpc, "LOCKD_CONFIG=/etc/myapp/lockd/lockd.yaml\n", "").Replace}
	fixture.StartChild(t, c.lockd("dev"), time.Hour).Line()
	return c
}

var (
	newClient    = regexp.MustCompile(`(?m)c, err := client\.New\(\[\]string\{"127.0.0.1:7400"\}\)$`)
	otherMembers = regexp.MustCompile(`, ?"?10\.0\.0\.[23]:740[02]"?`)
)

// startFromSetup starts one member from the files of lockd setup. Its clients follow docs/use/connect.md.
func startFromSetup(t *testing.T) cluster {
	into, base := t.TempDir(), freeBasePort(t)
	var c cluster
	require.NoError(t, c.lockd("setup", "--into", into, "--base-port", strconv.Itoa(base), "127.0.0.1").Run())
	fixture.StartChild(t, c.lockd("serve", "--config", into+"/member-1/lockd.yaml", "--data", t.TempDir()), time.Hour)
	c.admin = []string{
		"LOCKD_CONFIG=" + into + "/admin/lockd.yaml",
		"LOCKD_TLS_CERT=" + into + "/admin/client.pem", "LOCKD_TLS_KEY=" + into + "/admin/client.key",
	}
	output, err := c.lockd("init", "--config", into+"/admin/lockd.yaml", "--timeout", "1m").CombinedOutput()
	require.NoError(t, err, "%s", output)

	local := strings.NewReplacer("/etc/myapp/lockd", into+"/app", "nightly backup  closed", "cert:app (nightly backup)  closed",
		"10.0.0.1:7400", "127.0.0.1:"+strconv.Itoa(base), "10.0.0.1:7402", "127.0.0.1:"+strconv.Itoa(base+2))
	connect := readPage(t, "docs/use/connect.md")
	c.localize = func(example string) string {
		example = newClient.ReplaceAllLiteralString(example, indent(firstBlock(t, connect, "go")))
		return local.Replace(otherMembers.ReplaceAllString(example, ""))
	}
	for _, export := range regexp.MustCompile(`(?m)^export (.*)$`).FindAllStringSubmatch(connect, -1) {
		c.environment = append(c.environment, c.localize(export[1]))
	}
	return c
}

// indent makes a statement fit into a function, at a place that is already indented.
func indent(statement string) string {
	return strings.ReplaceAll(strings.TrimSpace(statement), "\n", "\n\t")
}

func (c cluster) lockd(arguments ...string) *exec.Cmd {
	command := exec.Command(filepath.Join(bin, "lockd"), arguments...)
	command.Env = append(cleanEnvironment(), c.environment...)
	return command
}

// latestToken returns the highest token in the history of a lock.
func (c cluster) latestToken(t *testing.T, name string) uint64 {
	history, err := c.lockd("history", name).Output()
	require.NoError(t, err)
	tokens := tokensIn(string(history), time.Now(), time.Hour)
	require.NotEmpty(t, tokens, "%s", history)
	return slices.Max(tokens)
}

// cleanEnvironment has this tree's lockd on the PATH, and no setting that could lead to the user's own cluster.
func cleanEnvironment() (environment []string) {
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "LOCKD_") {
			environment = append(environment, variable)
		}
	}
	return append(environment, "PATH="+bin+":"+os.Getenv("PATH"))
}

func readPage(t *testing.T, page string) string {
	text, err := os.ReadFile(filepath.Join(tree, page))
	require.NoError(t, err)
	return string(text)
}
