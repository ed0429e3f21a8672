//go:build linux

package pages_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type operatorPage struct {
	name string // below docs
	// replace has pairs of a text in the page and what the reader types or sees instead, such as an identifier that is
	// copied from earlier output, and "$(incarnation 4)".
	replace []string
	release string // the commit whose lockd the members run until apt install; empty: this tree
}

// withMember4 adapts a page to a cluster in which member 4 has replaced member 3.
var withMember4 = []string{"1 2 3", "1 2 4", "3=10.0.0.3", "4=10.0.0.4", "member-3", "member-4"}

// lifeOfACluster runs on one cluster, so that no page leaves anything behind that breaks a later one.
var lifeOfACluster = []operatorPage{
	{name: "operate/deploy.md", replace: []string{"$ lockd init\n", "$ lockd init --timeout 1m\n"}},
	{name: "operate/members.md", replace: []string{
		"--incarnation 8c1f03a2b6d94e57", "--incarnation $(incarnation 4)",
		"--incarnation 27d94c0be61f35a8", "--incarnation $(incarnation 4)",
		"--incarnation 5be20d7741a9c86f", "--incarnation $(incarnation 2)",
	}},
	{name: "operate/certificates.md", replace: withMember4},
	{name: "operate/recovery.md", replace: withMember4},
}

// operatorPages each have a new cluster.
var operatorPages = []operatorPage{
	{name: "guarantees.md"},
	{name: "operate/access.md"},
	{name: "operate/security.md"},
	{name: "operate/monitoring.md"},
	{name: "operate/proxies.md"},
	{name: "operate/sizing.md"},
	{name: "operate/status.md"},
	{name: "operate/upgrade.md", release: "7e8a3b81"}, // 0.7.0, from which the page upgrades
	{name: "operate/web-page.md", replace: []string{"$ lockd ui", "$ first-line lockd ui"}},
	{name: "operate/disks.md"},
	{name: "runbook.md", replace: []string{"5be20d7741a9c86f", "$(incarnation 3)"}},
}

// TestOperate types the console blocks of each page into one shell, and compares the output as [matches] does. To add
// a page, list it above. A failure prints the real output with the manual's addresses and paths:
//
//	go test -run TestOperate/status.md .
//
// The shell is in a directory with lockd-cluster, and LOCKD_CONFIG names admin. Members run on 10.0.0.1 to 10.0.0.3,
// and the machines 10.0.0.4 and 10.0.0.5 are empty. Each machine has its own /etc/lockd, /etc/fstab, /var/lib/lockd and
// /root; without ssh, a command sees those of 10.0.0.1. All other paths are real, so use relative ones.
//
// testdata/machines has stand-ins for apt, chown, journalctl, mount, scp, ssh and systemctl, and commands for what the
// reader doesn't type. Put those into a comment, which must succeed:
//
//	<!-- test: crash 3; await 'no other voter' -->
func TestOperate(t *testing.T) {
	for _, page := range operatorPages {
		t.Run(filepath.Base(page.name), func(t *testing.T) {
			m := newMachines(t)
			if page.release != "" {
				m.install(t, page.release)
			}
			deploy := step{command: "deploy || exit; export LOCKD_CONFIG=$PWD/lockd-cluster/admin/lockd.yaml"}
			m.follow(t, append([]step{deploy}, page.steps(t)...))
		})
	}
}

// TestTheLifeOfACluster is like TestOperate, but begins with empty machines.
func TestTheLifeOfACluster(t *testing.T) {
	var steps []step
	for _, page := range lifeOfACluster {
		steps = append(steps, page.steps(t)...)
	}
	newMachines(t).follow(t, steps)
}

func (p operatorPage) steps(t *testing.T) []step {
	text := strings.NewReplacer(p.replace...).Replace(readPage(t, "docs/"+p.name))
	return stepsOf(untypedBlock.ReplaceAllString(text, ""))
}

func (m machines) follow(t *testing.T, steps []step) {
	for i, s := range steps {
		steps[i].command = m.localize(s.command)
		if strings.TrimSpace(s.prints) == "…" { // which an error would match too
			steps[i].command = "{ " + steps[i].command + "\n} || exit"
		}
	}
	compare(t, steps, m.asInManual(typeIn(t, steps, m.root+"/operator", m.environment())))
}

// On operators' pages, these blocks need what the test lacks, such as a package manager or Kubernetes.
var untypedBlock = regexp.MustCompile("(?ms)^ *```sh\n.*?^ *```")

// machines stand for those of the manual. Each is a loopback address, and a directory that is named after it.
type machines struct {
	root   string
	subnet string // instead of "10.0.0."
	base   int    // instead of port 7400
}

func newMachines(t *testing.T) machines {
	m := machines{t.TempDir(), fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250)), freeBasePort(t)}
	for n := 1; n <= 5; n++ {
		for _, directory := range []string{"etc/lockd", "var/lib/lockd", "root"} {
			require.NoError(t, os.MkdirAll(filepath.Join(m.root, m.subnet+strconv.Itoa(n), directory), 0o700))
		}
	}
	require.NoError(t, os.Symlink(m.subnet+"1", m.root+"/this-machine"))
	require.NoError(t, os.Mkdir(m.root+"/operator", 0o700))
	// A command without --config must not reach a server of the user at the default address.
	require.NoError(t, os.WriteFile(m.root+"/default.yaml", []byte(m.localize(`endpoints: ["10.0.0.1:7400"]`)), 0o600))
	return m
}

// install puts an earlier release on the members' machines.
func (m machines) install(t *testing.T, commit string) {
	if exec.Command("git", "-C", tree, "cat-file", "-e", commit).Run() != nil {
		t.Skip("SKIPPED: this clone lacks the commit", commit)
	}
	const script = `git -C "$0" archive "$1" | tar -x && go build -trimpath -o bin/ ./cmd/lockd`
	build := exec.Command("sh", "-c", script, tree, commit)
	build.Dir = t.TempDir()
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	for _, n := range []string{"1", "2", "3"} {
		require.NoError(t, os.Symlink(build.Dir+"/bin", filepath.Join(m.root, m.subnet+n, "bin")))
	}
}

func (m machines) environment() []string {
	return []string{
		"PATH=" + tree + "/examples/manual/testdata/machines:" + bin + ":" + os.Getenv("PATH"),
		"MACHINES=" + m.root, "SUBNET=" + m.subnet, "MACHINE=" + m.root + "/" + m.subnet + "1",
		"LOCKD_DATA=" + m.root + "/this-machine/var/lib/lockd",
		"LOCKD_BASE_PORT=" + strconv.Itoa(m.base), "LOCKD_CONFIG=" + m.root + "/default.yaml",
	}
}

var machinePath = regexp.MustCompile(`/etc/lockd|/etc/fstab|/var/lib/lockd|/root\b`)

func (m machines) localize(command string) string {
	command = strings.NewReplacer("10.0.0.", m.subnet, ":7400", m.port(0), ":7401", m.port(1), ":7402", m.port(2)).Replace(command)
	return machinePath.ReplaceAllString(command, m.root+"/this-machine$0")
}

func (m machines) asInManual(output string) string {
	output = regexp.MustCompile(regexp.QuoteMeta(m.root)+`/(operator/|[^/]+)`).ReplaceAllString(output, "")
	return strings.NewReplacer(m.subnet, "10.0.0.", m.port(0), ":7400", m.port(1), ":7401", m.port(2), ":7402").Replace(output)
}

func (m machines) port(offset int) string { return ":" + strconv.Itoa(m.base+offset) }

func TestOnlyChanceIsIgnored(t *testing.T) {
	const shown = `member 1 leads at 10.0.0.1:7400 in term 2; 3 members
ENDPOINT       MEMBER  ROLE    TERM  COMMIT  APPLIED  LAG  RELEASE  VERSION  SUPPORTS  DISK  LINKS
10.0.0.1:7400  1       leader  2     4213    4213     0    0.8.0    11       11        2ms   2=500µs,3=730µs
access rules: enforced`
	for _, c := range []struct {
		from, to string
		ignored  bool
	}{
		{"member 1 leads", "member 3 leads", true},
		{"leader  2", "follower  11", true},
		{"2ms", "1.2s", true},
		{"access", "warning: slow disk of member 1\naccess", true},
		{"access", "warning: member 3 can't be reached\naccess", false},
		{"leader", "candidate", false},
		{"LAG", "BEHIND", false},
		{"2ms", "", false},
		{"3 members", "2 members", false},
		{"enforced", "none", false},
	} {
		assert.Equal(t, c.ignored, matches(shown, strings.Replace(shown, c.from, c.to, 1)), "%+v", c)
	}
}

func TestAllOutputForOperatorsIsChecked(t *testing.T) {
	pages, err := fs.Glob(os.DirFS(tree+"/docs"), "operate/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, name := range pages {
		if name == "operate/kubernetes.md" {
			continue // package kubetest checks its output
		}
		listed := slices.ContainsFunc(slices.Concat(operatorPages, lifeOfACluster), func(page operatorPage) bool { return page.name == name })
		if !listed && strings.Contains(readPage(t, "docs/"+name), "```console") {
			t.Errorf("no test runs the console blocks of %s: add it to operatorPages", name)
		}
	}
}

// If all members go back to old copies, no member can notice it, so the manual is the only safeguard.
func TestThePagesOnBackupsAndUpgradesWarnOfSnapshotsOfMachines(t *testing.T) {
	for _, page := range []string{"docs/operate/recovery.md", "docs/operate/upgrade.md"} {
		assert.Regexp(t, `(?is)snapshots of the machines.{1,300}tokens.{1,300}lockd recover`, readPage(t, page), page)
	}
}
