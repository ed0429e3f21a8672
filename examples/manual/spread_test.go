//go:build unix

package pages_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"lockd/client"
	"lockd/internal/testkit/fixture"
	"lockd/internal/testkit/testbed"
)

func (p *program) save(t *testing.T, name, source string) {
	require.NoError(t, os.WriteFile(filepath.Join(p.directory, name), []byte(source), 0o644))
}

func setUpShards(t *testing.T) *program {
	return setUp(t, cluster{localize: strings.Clone}, "spread.md")
}

func TestSpreadUnderSimulatedFaults(t *testing.T) {
	p := setUpShards(t)
	p.save(t, "main_test.go", readPage(t, "examples/manual/testdata/spread_test.go"))
	p.last = "go get modernc.org/sqlite@v1.64.0 && go mod tidy && go test . >&2"
	p.output(t)

	// If no write times out, the token alone must protect the position.
	guarded := firstBlock(t, readPage(t, "docs/use/spread.md"), "go")
	guarded = strings.NewReplacer(" AND position < $3", "", "5*time.Second", "time.Hour").Replace(guarded)
	p.save(t, "main.go", guarded)
	p.last = "go test . >&2"
	p.output(t)

	p.save(t, "main.go", strings.NewReplacer("AND token <= $2", "", "AND token = $2", "AND $2 > 0").Replace(guarded))
	output, err := p.command("go test .").Output()
	require.Error(t, err)
	require.Regexp(t, `[1-9]\d* updates are lost`, string(output))
}

// countWrites makes each row count its writes, which its position must equal.
const countWrites = `
ALTER TABLE shard ADD writes BIGINT NOT NULL DEFAULT 0;
CREATE FUNCTION count_write() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.writes = old.writes + 1; RETURN new; END';
CREATE TRIGGER count BEFORE UPDATE OF position ON shard FOR EACH ROW EXECUTE FUNCTION count_write()`

// shardWorkers runs the page's programs as one group, on a cluster with TLS and access rules.
type shardWorkers struct {
	t       *testing.T
	members *setupMembers
	db      *sql.DB
	program *program
	running []*testbed.Process // those that must have a share
}

// shardKinds has the commands that start the page's programs.
var shardKinds = []string{"./shards", "/usr/bin/python3 -B threads.py", "/usr/bin/python3 -B tasks.py", "node main.mjs"}

func TestSpreadAmongRealWorkers(t *testing.T) {
	const needs = "npm -v && jq -V && /usr/bin/python3 -c 'import asyncpg, psycopg_pool'"
	if runtime.GOOS != "linux" || exec.Command("sh", "-c", needs).Run() != nil {
		t.Skip("SKIPPED: it needs Linux, npm, jq, and Debian's python3-asyncpg, python3-psycopg and python3-psycopg-pool")
	}
	w := prepareShardWorkers(t)
	token := strings.TrimSpace(string(w.members.admin("acquire", "--quiet", "--ttl", "1h", "app/shards/parts/17")))
	require.Len(t, w.unowned(), 255)
	require.NotContains(t, w.unowned(), "17")
	require.Regexp(t, `^app/shards/parts/17 \S+:\d+ .*\n$`, w.young())
	w.members.admin("release", "app/shards/parts/17", token)
	for _, kind := range shardKinds {
		w.step("join of "+kind, func() { w.start(kind) })
	}
	for _, kind := range shardKinds {
		w.step("SIGTERM for "+kind+", and a join", func() {
			w.terminateOldest()
			w.start(kind)
		})
	}
	require.Empty(t, w.unowned())
	w.requireNoRepeatedStep()
	paused := w.running
	w.step("SIGSTOP for all kinds", func() {
		w.running = nil
		for _, worker := range paused {
			require.True(t, worker.Suspend())
		}
		for _, kind := range shardKinds {
			w.start(kind)
		}
	})
	w.step("SIGCONT", func() {
		for _, worker := range paused {
			worker.Resume()
		}
		w.running = append(w.running, paused...)
	})
	w.step("SIGKILL for all kinds", func() {
		for _, worker := range w.running[:len(shardKinds)] {
			worker.Kill()
		}
		w.running = w.running[len(shardKinds):]
	})
	w.step("an outage longer than the TTL", w.outage)
	w.step("a failure of all work", w.failWork)
	w.addShard()
}

// printSteps makes the page's programs print the shard and the position of each step that they begin.
var printSteps = strings.NewReplacer(
	"position int64) {", `position int64) { log.New(os.Stdout, "", 0).Println(shard, position);`,
	"time.sleep(1)  #", `os.write(1, f"{shard} {position}\n".encode()); time.sleep(1)  #`,
	"await asyncio.sleep(1)  #", `os.write(1, f"{shard} {position}\n".encode()); await asyncio.sleep(1)  #`,
	"await sleep(1000); //", "console.log(`${shard} ${position}`); await sleep(1000); //",
)

// requireNoRepeatedStep holds as long as all handovers were orderly.
func (w *shardWorkers) requireNoRepeatedStep() {
	written := w.count("shard, generate_series(1, position)")
	printed, err := os.ReadFile(filepath.Join(w.program.directory, "steps"))
	require.NoError(w.t, err)
	begun := map[string]bool{}
	for step := range strings.Lines(string(printed)) {
		require.False(w.t, begun[step], "a step was repeated: %s", step)
		begun[step] = true
	}
	require.GreaterOrEqual(w.t, len(begun), written, "a program does not print its steps")
}

// unowned runs the page's command that lists the parts without an owner.
func (w *shardWorkers) unowned() []string {
	w.program.save(w.t, "unowned.sh", firstBlock(w.t, readPage(w.t, "docs/use/spread.md"), "bash"))
	w.program.last = "bash unowned.sh"
	return strings.Fields(w.program.output(w.t))
}

// young runs the page's command that lists the parts which may be failing.
func (w *shardWorkers) young() string {
	_, section, _ := strings.Cut(readPage(w.t, "docs/use/spread.md"), "is never held for three minutes")
	w.program.last = firstBlock(w.t, section, "bash")
	return w.program.output(w.t)
}

// refuseWrites counts in a sequence, because the exception would roll back any other change.
const refuseWrites = `
CREATE SEQUENCE refusals;
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql
	AS $$BEGIN PERFORM nextval('refusals'); RAISE 'refused'; END$$;
CREATE TRIGGER refuse BEFORE UPDATE OF position ON shard FOR EACH ROW EXECUTE FUNCTION refuse()`

// failWork refuses as many writes as there are shards.
func (w *shardWorkers) failWork() {
	_, err := w.db.Exec(refuseWrites)
	require.NoError(w.t, err)
	require.Eventually(w.t, func() bool { return w.count("refusals WHERE last_value >= 256") == 1 },
		time.Minute, 250*time.Millisecond)
	_, err = w.db.Exec("DROP TRIGGER refuse ON shard")
	require.NoError(w.t, err)
}

// addShard starts a worker with the page's function in place of its list, and then adds a shard that only it lists.
func (w *shardWorkers) addShard() {
	w.step("join of a worker with a function", func() { w.start("/usr/bin/python3 -B listing.py") })
	_, err := w.db.Exec("INSERT INTO shard (name) VALUES ('new')")
	require.NoError(w.t, err)
	require.Eventually(w.t, func() bool { return w.count("shard WHERE name = 'new' AND position > 0") == 1 },
		time.Minute, 250*time.Millisecond)
}

func prepareShardWorkers(t *testing.T) *shardWorkers {
	page := printSteps.Replace(readPage(t, "docs/use/spread.md"))
	database := fixture.PostgreSQL.Source(fixture.PostgreSQL.Address(t))
	db, err := sql.Open("pgx", database)
	require.NoError(t, err)
	t.Cleanup(func() { db.Close() })
	_, err = db.Exec(firstBlock(t, page, "sql") + countWrites)
	require.NoError(t, err)

	p := setUpShards(t)
	_, withTasks, _ := strings.Cut(page, "\n## Python with asyncio\n")
	_, changing, _ := strings.Cut(page, "\n## Change the parts while the workers run\n")
	threads := firstBlock(t, page, "python")
	listing := firstBlock(t, changing, "python") + strings.Replace(threads, "[str(i) for i in range(256)]", "shards", 1)
	p.save(t, "main.go", firstBlock(t, page, "go"))
	p.save(t, "threads.py", threads)
	p.save(t, "listing.py", listing)
	p.save(t, "tasks.py", firstBlock(t, withTasks, "python"))
	p.save(t, "main.mjs", firstBlock(t, page, "js"))
	p.environment = []string{"TREE=" + tree, "PYTHONPATH=" + tree + "/clients/python", "DATABASE_URL=" + database}
	p.last += ` && "$TREE/clients/build" npm && npm install --prefix . --no-audit "$TREE"/clients/dist/*.tgz pg@8.23.1`
	p.output(t)
	members := startMembers(t)
	p.environment = append(p.environment, "LOCKD_CONFIG="+members.into+"/app/lockd.yaml")
	return &shardWorkers{t: t, members: members, db: db, program: p}
}

func (w *shardWorkers) start(kind string) {
	worker := &testbed.Process{}
	require.NoError(w.t, worker.Start(w.program.command("exec "+kind+" >>steps")))
	w.t.Cleanup(worker.Kill)
	w.running = append(w.running, worker)
}

// terminateOldest requires that a worker has released its parts by the time it has exited.
func (w *shardWorkers) terminateOldest() {
	worker := w.running[0]
	w.running = w.running[1:]
	require.NoError(w.t, worker.Signal(syscall.SIGTERM))
	select {
	case <-worker.Ended():
	case <-time.After(time.Minute):
		require.Fail(w.t, "the worker does not exit")
	}
	require.Zero(w.t, worker.Wait().ExitCode())
	require.Zero(w.t, w.shares()[worker.PID()])
}

// outage stops all members until the workers have stopped all parts, which they do when their leases end.
func (w *shardWorkers) outage() {
	for _, member := range w.members.running {
		member.Kill()
	}
	before := -1
	require.Eventually(w.t, func() bool {
		earlier := before
		assert.NoError(w.t, w.db.QueryRow("SELECT sum(writes) FROM shard").Scan(&before))
		return before == earlier
	}, 6*client.DefaultTTL, 3*time.Second)
	for id := 1; id <= len(w.members.running); id++ {
		w.members.start(id)
	}
}

// shares returns the number of parts of each process. The default owner of all clients has the process ID.
func (w *shardWorkers) shares() map[int]int {
	var listed struct{ Locks []struct{ Owner string } }
	require.NoError(w.t, json.Unmarshal(w.members.admin("list", "app/shards/parts/", "--timeout", "1m", "--output", "json"), &listed))
	shares := map[int]int{}
	for _, lock := range listed.Locks {
		var pid int
		_, afterHost, _ := strings.Cut(lock.Owner, ":")
		_, err := fmt.Sscanf(afterHost, "%d", &pid)
		require.NoError(w.t, err, lock.Owner)
		shares[pid]++
	}
	return shares
}

// step makes a change, and waits until the shares are even and each shard has moved on. No update may be lost.
func (w *shardWorkers) step(what string, change func()) {
	begin := time.Now()
	change()
	_, err := w.db.Exec("CREATE TABLE before AS SELECT name, position FROM shard")
	require.NoError(w.t, err)
	require.EventuallyWithT(w.t, func(t *assert.CollectT) {
		shares, sum := w.shares(), 0
		for _, worker := range w.running {
			sum += shares[worker.PID()]
		}
		require.Len(t, shares, len(w.running))
		require.Equal(t, 256, sum)
		counts := slices.Sorted(maps.Values(shares))
		require.InDelta(t, counts[0], counts[len(counts)-1], 1, "%v", shares)
		require.Zero(t, w.count("shard JOIN before USING (name) WHERE shard.position <= before.position"), "idle shards")
	}, 2*time.Minute, 250*time.Millisecond, what)
	require.Zero(w.t, w.count("shard WHERE position <> writes"), "shards that have lost an update after %s", what)
	_, err = w.db.Exec("DROP TABLE before")
	require.NoError(w.t, err)
	w.t.Logf("%s: even after %.1f s", what, time.Since(begin).Seconds())
}

func (w *shardWorkers) count(rows string) (count int) {
	require.NoError(w.t, w.db.QueryRow("SELECT count(*) FROM "+rows).Scan(&count))
	return count
}
