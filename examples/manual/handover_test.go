//go:build unix

package pages_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/testkit/fixture"
)

const goHandoverFrame = `package main

import ("context"; "encoding/json"; "errors"; "fmt"; "os"; "time"; "lockd/client")

func grab(ctx context.Context, c *client.Client) error { %s }
func release(ctx context.Context, c *client.Client, message string) error { %s }

func main() {
	c, err := client.FromEnvironment()
	if err != nil { panic(err) }
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if message := os.Getenv("MESSAGE"); message == "" { err = grab(ctx, c) } else { err = release(ctx, c, message) }
	if err != nil { panic(err) }
}`

// handoverLanguages says how the two examples of handover.md become one program. It releases the lock of the job in
// $MESSAGE, or grabs the lock if there is no job.
var handoverLanguages = []struct{ name, needs, file, frame, build, run string }{
	{"go", "go", "main.go", goHandoverFrame, `go build -C "$TREE" -o "$PWD/main" "$PWD/main.go"`, "./main"},
	{
		"python", "python3", "main.py",
		"import json, os, lockd\nmessage = os.getenv('MESSAGE')\nexec('''%[2]s''' if message else '''%[1]s''')",
		"", `PYTHONPATH=$TREE/clients/python python3 -B main.py`,
	},
	{
		"ts", "npm", "main.mts",
		"import * as lockd from 'lockd';\ndeclare const process: any;\nconst message: string = process.env.MESSAGE;\n" +
			"if (!message) { %s } else { %s }",
		`"$TREE/clients/build" npm && npm install --prefix . --offline --no-audit "$TREE"/clients/dist/*.tgz &&
		"$TREE/clients/node_modules/.bin/tsc" --strict --target es2026 --module nodenext main.mts >&2`,
		"node main.mjs",
	},
}

// Each language releases the lock of each other one: with all members up, and after the leader was killed between the
// grab and the release.
func TestHandover(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SKIPPED: each member needs its own loopback address")
	}
	programs := buildHandoverPrograms(t)
	m := startMembers(t)
	run := func(language, message string) string {
		p := programs[language]
		p.environment = []string{"TREE=" + tree, "LOCKD_CONFIG=" + m.into + "/app/lockd.yaml", "MESSAGE=" + message}
		return p.output(t)
	}
	handOver := func(from, to string, between func()) {
		t.Logf("from %s to %s", from, to)
		job := run(from, "")
		require.Contains(t, job, `"token"`)
		require.Equal(t, "already queued\n", run(to, ""))
		between()
		require.Empty(t, run(to, job))
		m.admin("lock", "-n", "app/report/7", "--", "true") // fails unless the lock is free
	}
	for from := range programs {
		for to := range programs {
			if from == to {
				continue
			}
			handOver(from, to, func() {})
			var killed int
			handOver(from, to, func() { killed = m.killLeader() })
			m.start(killed)
		}
	}
}

// redeliveryFrame runs a job. In the middle of its work, the first run loses its lock, as in a long pause, and the job
// is delivered again.
const redeliveryFrame = `import json, sqlite3, subprocess, sys, lockd, lockd.fence
first = len(sys.argv) == 1
job = {"lock": "app/report/7", "token": lockd.grab("app/report/7", 3600)} if first else json.loads(sys.argv[1])
db = sqlite3.connect("db", isolation_level=None)
db.execute("CREATE TABLE IF NOT EXISTS fence (name VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL)")
db.execute("CREATE TABLE IF NOT EXISTS result (run TEXT)")
guard = lockd.fence.SQLGuard(db)
has_result = lambda cursor: cursor.execute("SELECT * FROM result").fetchall()
store = lambda cursor, result: cursor.execute("INSERT INTO result VALUES (?)", [result])
def work():
    if first:
        lockd.release(lock.name, lock.token)
        subprocess.run([sys.executable, "-B", "main.py", json.dumps(job)], check=True)
    return "first" if first else "second"
try:
    exec('''%s''')
except lockd.fence.Stale:
    print("refused, and stored", has_result(db))`

func TestAGrabbedJobThatIsDeliveredTwiceStoresOneResult(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("SKIPPED:", err)
	}
	_, section, _ := strings.Cut(readPage(t, "docs/use/handover.md"), "\n## Give each run a lock of its own\n")
	p := &program{directory: t.TempDir(), last: "timeout 60 python3 -B main.py"}
	p.environment = append(startDev(t).environment, "PYTHONPATH="+tree+"/clients/python")
	source := fmt.Sprintf(redeliveryFrame, firstBlock(t, section, "python"))
	require.NoError(t, os.WriteFile(filepath.Join(p.directory, "main.py"), []byte(source), 0o644))
	require.Equal(t, "refused, and stored [('second',)]\n", p.output(t))
}

func buildHandoverPrograms(t *testing.T) map[string]*program {
	grabbing, releasing, _ := strings.Cut(readPage(t, "docs/use/handover.md"), "\n## Release the lock in the worker\n")
	programs := map[string]*program{}
	for _, language := range handoverLanguages {
		if _, err := exec.LookPath(language.needs); err != nil {
			t.Log("SKIPPED:", err)
			continue
		}
		p := &program{directory: t.TempDir(), last: language.run, environment: []string{"TREE=" + tree}}
		grab, release := firstBlock(t, grabbing, language.name), firstBlock(t, releasing, language.name)
		source := fmt.Sprintf(language.frame, grab, release)
		require.NoError(t, os.WriteFile(filepath.Join(p.directory, language.file), []byte(source), 0o644))
		require.NoError(t, p.command(language.build).Run())
		programs[language.name] = p
	}
	return programs
}

// setupMembers are three members that run from the files of lockd setup, so with TLS and access rules.
type setupMembers struct {
	t       *testing.T
	into    string
	running map[int]*fixture.Child
}

func startMembers(t *testing.T) *setupMembers {
	m := &setupMembers{t: t, into: t.TempDir(), running: map[int]*fixture.Child{}}
	setup := cluster{}.lockd("setup", "--await-init", "--into", m.into, "--base-port", strconv.Itoa(freeBasePort(t)),
		"127.0.0.1", "127.0.0.2", "127.0.0.3")
	output, err := setup.CombinedOutput()
	require.NoError(t, err, "%s", output)
	for id := 1; id <= 3; id++ {
		m.start(id)
	}
	m.admin("init", "--timeout", "1m")
	return m
}

func (m *setupMembers) start(id int) {
	directory := fmt.Sprintf("%s/member-%d", m.into, id)
	serve := cluster{}.lockd("serve", "--config", directory+"/lockd.yaml", "--data", directory+"/data")
	m.running[id] = fixture.StartChild(m.t, serve, time.Hour)
}

// killLeader waits until the cluster can survive that, and returns the ID of the member that it has killed.
func (m *setupMembers) killLeader() int {
	var status struct{ Leader json.Number }
	require.NoError(m.t, json.Unmarshal(m.admin("status", "--await-spare", "1m", "--output", "json"), &status))
	id, err := strconv.Atoi(status.Leader.String())
	require.NoError(m.t, err)
	m.running[id].Kill()
	return id
}

// admin runs a command of the operator that must succeed, and returns its output.
func (m *setupMembers) admin(arguments ...string) []byte {
	command := cluster{environment: []string{"LOCKD_CONFIG=" + m.into + "/admin/lockd.yaml"}}.lockd(arguments...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	require.NoError(m.t, err, "%s", output)
	return output
}
