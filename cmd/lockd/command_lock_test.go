package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"lockd/client"
	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/exit"
	"lockd/cmd/lockd/internal/serve"
	"lockd/internal/api"
	"lockd/internal/testkit/testbed"
)

func TestTheCommandsStatusIsPassedOn(t *testing.T) {
	t.Parallel()
	for script, code := range map[string]int{"exit 0": 0, "exit 7": 7, "kill -KILL $$": 128 + 9} {
		got := start(t, "lock", "status/"+script, "--", "sh", "-c", script).wait()
		require.Equal(t, code, got.code, "%s: %s", script, got.errors)
	}
}

func TestTheCommandLearnsTokenAndName(t *testing.T) {
	t.Parallel()
	p := start(t, "lock", "environment", "--value", "nightly", "--", "sh", "-c", "echo $LOCKD_TOKEN; echo $LOCKD_NAME")
	token := p.Line()
	require.Equal(t, "environment", p.Line())
	require.Zero(t, p.wait().code)
	checked := ask(t, "check", "environment", token)
	require.Equal(t, outcome{code: exit.No, out: "not valid: the lock is free\n"}, checked)
}

func TestStandardInputIsHandedThrough(t *testing.T) {
	t.Parallel()
	p := prepare(t, "lock", "input", "--endpoints", strings.Join(sharedCluster(t), ","), "--", "cat")
	p.command.Stdin = strings.NewReader("what was written\n")
	require.Equal(t, outcome{out: "what was written\n"}, p.run().wait())
}

func TestALockThatIsHeldIsAConflict(t *testing.T) {
	t.Parallel()
	p := start(t, "lock", "conflict", "--", "sh", "-c", "echo held; exec tail -f /dev/null")
	require.Equal(t, "held", p.Line())

	busy := start(t, "lock", "-n", "conflict", "--", "echo", "never").wait()
	require.Equal(t, exit.No, busy.code)
	require.Empty(t, busy.out)
	require.Equal(t, "lockd: lock \"conflict\": refused: busy: lockd show tells who holds it, or how long it is kept\n", busy.errors)
	require.Equal(t, 9, start(t, "lock", "conflict", "-n", "-E", "9", "--", "echo", "never").wait().code)

	require.Equal(t, outcome{code: 9}, start(t, "lock", "conflict", "-q", "-n", "-E", "9", "--", "echo", "never").wait())
	require.Equal(t, outcome{code: exit.No}, start(t, "acquire", "conflict", "-q", "-w", "0.1").wait())

	timedOut := start(t, "lock", "-w", "0.2", "--conflict-exit-code", "10", "conflict", "--", "echo", "never").wait()
	require.Equal(t, 10, timedOut.code)
	require.Contains(t, timedOut.errors, "timed out")
	require.Equal(t, exit.No, start(t, "acquire", "conflict", "-w", "0.1").wait().code)

	p.Send(syscall.SIGTERM)
	require.Equal(t, 128+15, p.wait().code)
	require.Equal(t, outcome{out: "now\n"}, start(t, "lock", "-n", "conflict", "--", "echo", "now").wait())
}

// A machine whose clock is late finds the lock taken, and cron sends no mail.
func TestALockIsKeptAfterAShortCommand(t *testing.T) {
	t.Parallel()
	first := start(t, "lock", "-n", "--quiet", "--at-least", "1m", "kept/report", "--", "sh", "-c", "echo $LOCKD_TOKEN")
	token := first.Line()
	require.Equal(t, outcome{}, first.wait())
	require.Equal(t, outcome{code: exit.No}, start(t, "lock", "-n", "--quiet", "--at-least", "1m", "kept/report", "--", "echo", "never").wait())

	shown := ask(t, "show", "kept/report")
	require.Contains(t, shown.out, "holder       nobody: the lock is kept for its minimum time\n")
	require.Regexp(t, `(?m)^last holder  \S+:\d+ `, shown.out)
	require.Regexp(t, `(?m)^left         \d\d\.?\d?s$`, shown.out)
	require.Contains(t, ask(t, "show", "kept/report", "--output", "json").out, `"kept":true`)
	require.Regexp(t, `kept/report  +`+token+` +kept `, ask(t, "list", "kept/").out)
	require.Equal(t, outcome{out: "valid\n"}, ask(t, "check", "kept/report", token))

	require.Equal(t, outcome{}, ask(t, "release", "kept/report", token))
	require.Equal(t, outcome{out: "now\n"}, start(t, "lock", "-n", "kept/report", "--", "echo", "now").wait())
}

// The line is run as cron does, on two machines.
func TestTheCrontabOfTheManualRunsAJobOnce(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/use/cron.md")
	require.NoError(t, err)
	line := regexp.MustCompile("(?m)^0 3 \\* \\* \\* (.*)\n```$").FindStringSubmatch(string(page))
	require.NotNil(t, line)
	programs := t.TempDir()
	self, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, os.Symlink(self, filepath.Join(programs, "lockd")))
	require.NoError(t, os.Symlink(script(t, 0o700, "echo the report"), filepath.Join(programs, "report")))
	mail := ""
	for range 2 {
		cron := exec.Command("/bin/sh", "-c", line[1])
		cron.Env = append(os.Environ(), asLockd, "PATH="+programs+":"+os.Getenv("PATH"), "LOCKD_ENDPOINTS="+strings.Join(sharedCluster(t), ","))
		output, _ := cron.CombinedOutput() // the second machine finds the lock taken
		mail += string(output)
	}
	require.Equal(t, "the report\n", mail)
}

// Another machine may have a program that works.
func TestALockIsNotKeptForACommandThatCanNotRun(t *testing.T) {
	t.Parallel()
	failed := start(t, "lock", "--at-least", "1m", "kept/foreign", "--", script(t, 0o700, "\x7fELF\x00\x00")).wait()
	require.Equal(t, exit.NotRunnable, failed.code)
	require.Equal(t, "lock    kept/foreign\nholder  nobody\n", ask(t, "show", "kept/foreign").out)
}

func TestAnInterruptedCommandLeavesTheQueue(t *testing.T) {
	t.Parallel()
	holder := start(t, "lock", "queue", "--", "sh", "-c", "echo held; exec tail -f /dev/null")
	require.Equal(t, "held", holder.Line())
	waiters := func() int {
		shown, err := connect(t).Show(within(t), api.Show{Name: "queue", Limit: 10})
		require.NoError(t, err)
		return shown.Lock.Waiters
	}
	for _, number := range []syscall.Signal{unix.SIGINT, unix.SIGALRM} { // perl -e 'alarm 5; exec @ARGV' lockd lock …
		waiter := start(t, "lock", "queue", "--", "echo", "never")
		await(t, func() bool { return waiters() == 1 })
		waiter.Send(number)
		require.Equal(t, exit.Signal+int(number), waiter.wait().code)
		require.Zero(t, waiters())
	}
}

func TestSignalsReachTheWholeGroup(t *testing.T) {
	t.Parallel()
	const script = `trap 'echo first $1; exit 0' %[1]s
		sh -c 'tail -f /dev/null & trap "kill -KILL $!; echo second; exit 0" %[1]s; echo ready; wait' &
		wait; wait; exit 0`
	for name, number := range map[string]syscall.Signal{"TERM": unix.SIGTERM, "HUP": unix.SIGHUP, "USR1": unix.SIGUSR1, "USR2": unix.SIGUSR2, "ALRM": unix.SIGALRM, "ABRT": unix.SIGABRT, "VTALRM": unix.SIGVTALRM} {
		if number == unix.SIGHUP && underNohup {
			t.Logf("SIG%s is ignored here, as under nohup, and so by every shell: not tried", name)
			continue
		}
		p := start(t, "lock", "signals/"+name, "--", "sh", "-c", fmt.Sprintf(script, name))
		require.Equal(t, "ready", p.Line())
		p.Send(number)
		got := p.wait()
		require.Zero(t, got.code, got.errors)
		require.Contains(t, got.out, "first")
		require.Contains(t, got.out, "second", "signal %s", name)
	}
}

// startWithInput starts a script whose background processes can read the test's input from descriptor 3.
func startWithInput(t *testing.T, script string, flags ...string) (*child, io.WriteCloser) {
	t.Helper()
	p := prepare(t, slices.Concat([]string{"lock", t.Name(), "--endpoints", strings.Join(sharedCluster(t), ",")}, flags,
		[]string{"--", "bash", "-c", "exec 3<&0; " + script})...)
	input, err := p.command.StdinPipe()
	require.NoError(t, err)
	return p.runWithErrorsAsOutput(), input
}

// leaveReader is startWithInput, and returns when lockd has said what it waits for.
func leaveReader(t *testing.T, script string, flags ...string) (p *child, input io.WriteCloser, notice string) {
	t.Helper()
	p, input = startWithInput(t, script, flags...)
	notice = p.Line()
	require.Contains(t, notice, "lockd: the command has exited; keeping the lock for up to 30s while waiting for ")
	return p, input, notice
}

// requireWriterFinishes runs a script that leaves behind a process which prints "whole" when its input is closed.
func requireWriterFinishes(t *testing.T, script string, code int) (notice string) {
	t.Helper()
	p, input, notice := leaveReader(t, script)
	require.Equal(t, exit.No, ask(t, "acquire", "-n", t.Name()).code)
	p.Send(unix.SIGUSR1) // it was meant for the command
	require.NoError(t, input.Close())
	require.Equal(t, outcome{code: code, out: "whole\n"}, p.wait())
	return notice
}

func TestTheLockIsKeptWhileBackgroundProcessesFinish(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script string
		code   int
	}{
		"substitution": {"echo whole > >(cat <&3; cat)", 0},
		"nested":       {"( ( (cat <&3; echo whole) & ) & ) &", 0},
		"failed":       {"(cat <&3; echo whole) & exit 5", 5},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireWriterFinishes(t, c.script, c.code)
		})
	}
}

// cleansUp is a job that reports each signal, and finishes when it gets a line from descriptor 3.
const cleansUp = `sh -c 'for s in TERM INT HUP; do trap "echo $s" $s; done; echo ready
	until read -r _ <&3; do :; done; echo clean'`

// interruptJob sends a signal to a script that runs cleansUp. It returns when the job has got the signal with that
// name, and the script has exited.
func interruptJob(t *testing.T, script string, number syscall.Signal, name string) (p *child, input io.WriteCloser) {
	t.Helper()
	p, input = startWithInput(t, script)
	require.Equal(t, "ready", p.Line())
	p.Send(number)
	require.Equal(t, name, p.Line())
	require.Contains(t, p.Line(), "keeping the lock for up to 30s")
	return p, input
}

// requireCleanupFinishes requires that cleansUp still has the lock, and gets no further signal.
func requireCleanupFinishes(t *testing.T, p *child, input io.Writer, code int) {
	t.Helper()
	require.Equal(t, exit.No, ask(t, "acquire", "-n", t.Name()).code)
	_, err := io.WriteString(input, "\n")
	require.NoError(t, err)
	require.Equal(t, outcome{code: code, out: "clean\n"}, p.wait())
}

func TestAJobGetsOneSignalAndFinishesItsCleanupUnderTheLock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		script string
		number syscall.Signal
		gets   string
		code   int
	}{
		"pipeline": {cleansUp + " >&2 | cat", unix.SIGTERM, "TERM", exit.Signal + 15},
		"trap":     {"trap 'exit 0' TERM; " + cleansUp + " & wait", unix.SIGTERM, "TERM", 0},
		"hangup":   {cleansUp + " >&2 | cat", unix.SIGHUP, "HUP", exit.Signal + 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if c.number == unix.SIGHUP && underNohup {
				t.Skip("SIGHUP is ignored here, as under nohup, and so by every shell")
			}
			p, input := interruptJob(t, c.script, c.number, c.gets)
			requireCleanupFinishes(t, p, input, c.code)
		})
	}
}

func TestAFurtherSignalKillsWhatIsLeftBeforeTheLockIsGivenBack(t *testing.T) {
	t.Parallel()
	p, _ := interruptJob(t, "trap 'exit 0' TERM; "+cleansUp+" & wait", unix.SIGTERM, "TERM")
	p.Send(unix.SIGTERM)
	got := p.wait()
	require.Equal(t, exit.System, got.code)
	require.Regexp(t, "^lockd: .* which were stopped before they had finished: .*\n$", got.out)
}

func TestASignalDuringTheWaitCutsOffBackgroundProcesses(t *testing.T) {
	t.Parallel()
	for script, code := range map[string]int{"cat <&3 &": exit.System, "cat <&3 & exit 5": 5} {
		p, _, _ := leaveReader(t, script)
		p.Send(unix.SIGTERM)
		got := p.wait()
		require.Equal(t, code, got.code)
		require.Contains(t, got.out, "which were stopped before they had finished")
	}
}

func TestALostLockEndsTheWaitForBackgroundProcesses(t *testing.T) {
	t.Parallel()
	p, _, _ := leaveReader(t, "trap '' TERM; cat <&3 &", "--ttl", abandonedTTL.String())
	require.Zero(t, ask(t, "revoke", t.Name(), "--reason", "a test").code)
	require.Equal(t, exit.Lost, p.wait().code)
}

func TestACommandThatCanNotRunIsFoundOutBeforeTheLockIsTaken(t *testing.T) {
	t.Parallel()
	nowhere := []string{"LOCKD_ENDPOINTS=127.0.0.1:1"}
	missing := lockd(nowhere, "lock", "x", "--", "no-such-program")
	require.Equal(t, exit.NotFound, missing.code)
	require.Contains(t, missing.errors, `lockd: exec: "no-such-program": executable file not found`)
	for says, c := range map[string]struct {
		mode os.FileMode
		text string
	}{
		"permission denied": {0o600, ""},
		"its first line names /no/such/shell to run it, which does not exist":                      {0o700, "#! /no/such/shell -e\n"},
		`its lines end as on Windows, and "/bin/sh\r" does not exist: save it with Unix line ends`: {0o700, "#!/bin/sh\r\necho\r\n"},
		"its first line names /no/such/shell to run it, which does not exist\n":                    {0o700, "#!/no/such/shell\r\n"},
	} {
		got := lockd(nowhere, "lock", "x", "--", script(t, c.mode, c.text))
		require.Equal(t, exit.NotRunnable, got.code)
		require.Contains(t, got.errors, says)
	}
	undashed := lockd(nowhere, "lock", "x", "--")
	require.Equal(t, exit.Usage, undashed.code)
	require.Contains(t, undashed.errors, "lockd lock NAME... -- COMMAND")
}

func script(t *testing.T, mode os.FileMode, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "script")
	// A process that is started meanwhile would have the file open for a moment, and a file that is open for writing
	// can't be run.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	require.NoError(t, os.WriteFile(path, []byte(text), mode))
	return path
}

// The system does not run a script that names no interpreter; shells and env do.
func TestAScriptWithoutAnInterpreterIsTheShells(t *testing.T) {
	t.Parallel()
	plain := script(t, 0o700, "echo $1 $LOCKD_NAME; exit 8\n")
	require.Equal(t, outcome{code: 8, out: "two words script/plain\n"}, start(t, "lock", "script/plain", "--", plain, "two words").wait())
	foreign := start(t, "lock", "script/foreign", "--", script(t, 0o700, "\x7fELF\x00\x00")).wait()
	require.Equal(t, exit.NotRunnable, foreign.code)
	require.Contains(t, foreign.errors, "exec format error")
}

func TestServersOutOfReachAreNoConflict(t *testing.T) {
	t.Parallel()
	got := lockd([]string{"LOCKD_ENDPOINTS=127.0.0.1:1"}, "lock", "-n", "--timeout", "0.2", "x", "--", "true")
	require.Equal(t, exit.Unavailable, got.code)
	require.Contains(t, got.errors, "no server is running")
}

func TestAWaitBoundsTheSearchForServersToo(t *testing.T) {
	t.Parallel()
	began := time.Now()
	got := lockd([]string{"LOCKD_ENDPOINTS=127.0.0.1:1"}, "lock", "-w", "0.5", "--timeout", "1m", "x", "--", "true")
	require.Less(t, time.Since(began), deadline)
	require.Equal(t, exit.Unavailable, got.code)
	require.Contains(t, got.errors, "no server is running")
	require.NotContains(t, got.errors, "--timeout waits longer")
}

// abandonedCommand is a command whose lockd is cut off from all servers, stopped or killed. The signal reaches none of
// the command's own processes.
type abandonedCommand struct {
	name, script string
	numbers      int            // of its processes, which it prints
	gentle       bool           // it obeys TERM
	strike       syscall.Signal // zero: lockd is cut off
}

const stubborn = `trap "" TERM HUP; echo $$; exec tail -f /dev/null`

var stubbornFamily = fmt.Sprintf(`sh -c '%[1]s' & (sh -c '%[1]s' &) ; %[1]s`, stubborn)

var abandonedCommands = []abandonedCommand{
	{name: "lost/gentle", script: `trap 'echo cleaned up; exit 3' TERM; echo $$; tail -f /dev/null & wait`, numbers: 1, gentle: true},
	{name: "lost/alone", script: stubborn, numbers: 1},
	{name: "lost/children", script: stubbornFamily, numbers: 3},
	{name: "stopped/children", script: stubbornFamily, numbers: 3, strike: unix.SIGSTOP},
	{name: "killed/children", script: stubbornFamily, numbers: 3, strike: unix.SIGKILL},
}

// abandonedTTL leaves a lockd enough time for its renewals on a machine that is busy with other tests.
const abandonedTTL = 4 * time.Second

// run starts the command under a lock, cuts off its lockd, and requires that all processes
// are dead when the next holder is granted the lock.
func (f abandonedCommand) run(t *testing.T, servers []string) {
	t.Helper()
	network := testbed.NewLink()
	var endpoints []string
	for _, server := range servers {
		way, err := testbed.StartProxy(testbed.ProxyConfig{To: []string{server}, Out: network, Back: network})
		require.NoError(t, err)
		t.Cleanup(way.Close)
		endpoints = append(endpoints, way.Address())
	}
	p := startAt(t, endpoints, "lock", "--ttl", abandonedTTL.String(), f.name, "--", "sh", "-c", f.script)
	var processes []int
	for range f.numbers {
		processes = append(processes, p.number())
	}
	rival, err := client.New(servers)
	require.NoError(t, err)
	defer rival.Close()
	session, err := rival.NewSession(within(t), 10*time.Second)
	require.NoError(t, err)
	mutex := session.Mutex(f.name)
	require.ErrorIs(t, mutex.TryLock(within(t)), client.ErrBusy)

	if f.strike == 0 {
		network.Impair(&testbed.Impairment{Dead: true})
	} else {
		p.Send(f.strike)
	}
	require.NoError(t, mutex.Lock(within(t)))
	for _, process := range processes {
		require.True(t, dead(process), "%s: process %d of %v", f.name, process, processes)
	}
	require.NoError(t, session.Close(within(t)))
	if f.strike == unix.SIGKILL {
		return
	}
	if f.strike == unix.SIGSTOP {
		p.Send(unix.SIGCONT)
	}
	got := p.wait()
	require.Equal(t, exit.Lost, got.code, got.errors)
	require.Equal(t, f.gentle, strings.Contains(got.out, "cleaned up\n"))
	why := "no server had acknowledged it"
	if f.strike == unix.SIGSTOP {
		why = "lockd itself did not run"
	}
	require.Contains(t, got.errors, fmt.Sprintf("lockd: the lock %q was lost: %s for most of its TTL of %v", f.name, why, abandonedTTL))
}

func TestTheCommandIsEndedWhenAnotherClientTakesTheLock(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		take func(token, session string) outcome
		says string
	}{
		"released": {func(token, _ string) outcome { return ask(t, "release", "taken/released", token) }, "another client has released the lock"},
		"closed":   {func(_, session string) outcome { return ask(t, "sessions", "close", session) }, "another client has closed the session, or the cluster was reinstalled or restored"},
	} {
		p := start(t, "lock", "taken/"+name, "--ttl", "3s", "--", "sh", "-c", "echo $LOCKD_TOKEN; "+stubborn)
		token, command := p.Line(), p.number()
		shown, err := connect(t).Show(within(t), api.Show{Name: "taken/" + name, Limit: 1})
		require.NoError(t, err)
		require.Zero(t, c.take(token, fmt.Sprint(shown.Lock.Session)).code)
		got := p.wait()
		require.Equal(t, exit.Lost, got.code)
		require.Equal(t, fmt.Sprintf("lockd: the lock %q was lost: %s; the command was ended\n", "taken/"+name, c.says), got.errors)
		require.True(t, dead(command))
	}
}

// All commands run at once, because each takes as long as its TTL. The servers advertise no address by which a client
// could get around its proxies.
func TestAllOfAnAbandonedCommandIsDeadBeforeTheNextGrant(t *testing.T) {
	t.Parallel()
	config := clitest.DevConfig()
	config.AdvertiseClient = "127.0.0.1:1"
	nodes, err := clitest.StartOnFreePorts(serve.StartDev, config, t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { _ = serve.StopAll(nodes) })
	require.NoError(t, serve.AwaitReady(nodes))
	var servers []string
	for _, node := range nodes {
		servers = append(servers, node.ClientAddress())
	}
	var running sync.WaitGroup
	for _, one := range abandonedCommands {
		running.Go(func() { t.Run(one.name, func(t *testing.T) { one.run(t, servers) }) })
	}
	running.Wait()
}
