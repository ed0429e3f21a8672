package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/internal/harness/campaign"
	"lockd/internal/harness/tryout"
)

// localLock returns a driver whose lock excludes nobody. It runs a shell command to answer "lock".
func localLock(grant string) string {
	return fmt.Sprintf(`held=false; while read -r line; do case $line in
		*'"lock"'*) held=true; %s;; *unlock*) held=false; echo {};; *use*) sleep 0.3; echo '{"held":true}';;
		*) printf '{"held":%%s}\r\n' $held;; esac; done`, grant)
}

func TestALocalLockFailsItsTrial(t *testing.T) {
	page := filepath.Join(t.TempDir(), "run.html")
	code, output := executeAndCapture(t, "try", "--ttl", "1m", "--html", page, "--", localLock(`echo '{"held":true}'`))
	require.Equal(t, campaign.ExitUnsafe, code, output)
	require.Regexp(t, `(?s)exclusion: no.*is granted the lock.*is granted the lock.*\ncrash .*\? +not tested\n.*verdict: fail`, output)
	require.FileExists(t, page)
}

func TestAWrongDriverIsToldItsMistake(t *testing.T) {
	for driver, mistake := range map[string]string{
		"./missing":                    "(?s)ended its output.*missing",
		"echo connecting; cat":         "belongs on standard error",
		`echo '{"held":"no"}'; cat`:    `"held" must be of type bool`,
		`echo '{"held":true}'; cat`:    "with true before its first lock",
		`echo '{"error":"oops"}'; cat`: `with the error "oops" before`,
		strings.Replace(localLock(`echo '{"held":true}'`), "0.3", "0", 1): "before its busy_ms were over",
		localLock("echo {}"):                          `"held" if the lock has no tokens`,
		localLock(`echo '{"token":35}'`):              "in quotes",
		localLock(`echo '{"token":"3f-a"}'`):          "a random ID is not a token",
		localLock("echo Traceback >&2; exit 1"):       `(?s)answer a failure with "error".*\nTraceback`,
		localLock(`held=false; echo '{"token":"1"}'`): "with false just after a grant",
	} {
		code, output := executeAndCapture(t, "try", "--ttl", "1m", "--", "sh", "-c", driver)
		require.Equal(t, campaign.ExitUsage, code, output)
		require.Regexp(t, mistake, output)
		require.NotContains(t, output, "exclusion")
	}
}

func TestTryRefusesWrongFlags(t *testing.T) {
	for line, problem := range map[string]string{
		"try": "name the command", "try --ttl 3ms x": "from 1s", "try --fault= x": "needs a command",
		"try --require outage x": "need --fault",
		"try --duration -1s x":   "from 0", "try --require safe x": `no question "safe"; choose from exclusion`,
	} {
		code, output := executeAndCapture(t, strings.Fields(line)...)
		require.Equal(t, campaign.ExitUsage, code)
		require.Contains(t, output, problem)
	}
}

func TestOnlyRequiredAnswersDecideTheExitCode(t *testing.T) {
	answers := []tryout.Answer{
		{Question: &tryout.Question{Name: "yes"}, Yes: 1}, {Question: &tryout.Question{Name: "unsafe"}, Yes: 1, No: 1},
		{Question: &tryout.Question{Name: "stuck", Liveness: true}, No: 1}, {Question: &tryout.Question{Name: "untested"}},
	}
	for required, code := range map[string]int{"": 0, "yes": 0, "yes untested": 4, "stuck untested": 2, "stuck unsafe": 1} {
		require.Equal(t, code, (&lockTrial{required: strings.Fields(required)}).conclude(answers, true), required)
	}
	require.Equal(t, campaign.ExitUnknown, new(lockTrial).conclude(answers, false))
}

func TestTheManualShowsTheDriverThatIsTested(t *testing.T) {
	page, err := os.ReadFile("../../docs/chaos/try.md")
	require.NoError(t, err)
	driver, err := os.ReadFile("../../examples/try/redis_lock.py")
	require.NoError(t, err)
	_, code, _ := strings.Cut(string(driver), "\n\n")
	require.Contains(t, string(page), code)
}
