//go:build unix

package python_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/fence/objectfence"
)

// resource is a document that workers add lines to.
type resource struct {
	name    string
	moments []string // at which a worker that holds the lock waits for the trial
	create  func(*testing.T, *services)
	read    func(*testing.T, *services) string
}

var resources = []resource{
	{name: "object", moments: []string{"locked", "read"}, create: createObject, read: readObject},
	{name: "row", moments: []string{"locked", "read", "uncommitted"}, create: createRow, read: readRow},
}

func TestNoAcknowledgedUpdateIsLostOrDoubled(t *testing.T) {
	onEachResource(t, func(t *testing.T, r resource) {
		updates, document := runTrial(t, r, time.Minute)
		require.Empty(t, updates.lost(document), "acknowledged updates are lost")
		for line, count := range document {
			require.Equal(t, 1, count, "the update %s is doubled", line)
		}
		for _, language := range languages {
			require.NotEmpty(t, updates[outcome{language, "acknowledged"}], "no worker in %s has written", language)
			stale := updates[outcome{language, "stale"}]
			require.NotEmpty(t, stale, "no worker in %s was refused, so its guard was not tested", language)
			for _, line := range append(stale, updates[outcome{language, "failed"}]...) {
				require.NotContains(t, document, line, "an update in %s was refused, and has taken effect", language)
			}
		}
	})
}

func TestUpdatesAreLostWithoutThePythonGuard(t *testing.T) {
	onEachResource(t, func(t *testing.T, r resource) {
		updates, document := runTrial(t, r, 0, "--unguarded")
		require.NotEmpty(t, updates.lost(document))
	})
}

func onEachResource(t *testing.T, test func(*testing.T, resource)) {
	for _, r := range resources {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			test(t, r)
		})
	}
}

// runTrial runs workers for at least duration, and until every fault has struck. It returns what they have reported,
// and how often each line is in the document.
func runTrial(t *testing.T, r resource, duration time.Duration, pythonFlags ...string) (updates, map[string]int) {
	s := startServices(t)
	r.create(t, s)
	f := startFleet(t, s, r.name, pythonFlags)
	stops, kills := 0, 0
	for began := time.Now(); stops == 0 || time.Since(began) < duration; {
		for _, fault := range faults(r.moments) {
			f.inject(fault)
			if fault.kill {
				kills++
			} else {
				stops++
			}
		}
	}
	f.end()

	document := map[string]int{}
	for _, line := range strings.Fields(r.read(t, s)) {
		document[line]++
	}
	t.Logf("%d holders stopped, %d killed; %v; %d lost", stops, kills, f.updates, len(f.updates.lost(document)))
	return f.updates, document
}

func createObject(t *testing.T, s *services) {
	guard, err := objectfence.Open(t.Context(), s.bucket)
	require.NoError(t, err)
	require.NoError(t, guard.Create(t.Context(), key, 1, nil))
}

func readObject(t *testing.T, s *services) string {
	document, err := objectfence.Peek(t.Context(), s.bucket, key)
	require.NoError(t, err)
	return string(document)
}

// createRow also sets the timeout that frees the mark's row when its holder is stopped in a transaction.
func createRow(t *testing.T, s *services) {
	_, err := s.database.Exec(`
		CREATE TABLE fence (name VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL);
		CREATE TABLE shared AS SELECT '' AS body;
		DO $$ BEGIN
			EXECUTE format('ALTER DATABASE %I SET idle_in_transaction_session_timeout = 1500', current_database());
		END $$`)
	require.NoError(t, err)
}

func readRow(t *testing.T, s *services) (document string) {
	require.NoError(t, s.database.QueryRow("SELECT body FROM shared").Scan(&document))
	return document
}
