package tryout

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func tryStore(t *testing.T, bug string, proxied bool) Result {
	system := &storeSystem{bug: bug, keys: map[string]key{}}
	result := runRepeatably(t, Config{System: system, Clients: 24, Proxied: proxied, TTL: ttl, Progress: func(string) {}})
	require.Less(t, result.Log.Event(result.Log.Last()).At, 3*time.Minute)
	return result
}

func TestBugsBetweenTwoCommandsAreFound(t *testing.T) {
	for bug, want := range map[string]struct{ no, words string }{
		"none":                            {"unguarded", ""},
		"asks the server":                 {"unguarded", ""},
		"exits after an error":            {"unguarded", ""},
		"sets after a check":              {"exclusion unguarded", notExclusive},
		"sets the expiry later":           {"crash", noExpiry},
		"draws its token later":           {"tokens", fallingToken},
		"counts from the grant's arrival": {"network", trustsMessages},
		"counts from a renewal's answer":  {"network", trustsMessages},
		"takes an error for a renewal":    {"network", trustsMessages},
		"renews without a check":          {"network", trustsMessages},
		"renews after a failed unlock":    {"network", `within 30s.*\nA client hangs`},
		"deletes by name after a check":   {"late-unlock", releasedByName},
	} {
		t.Run(bug, func(t *testing.T) {
			t.Parallel()
			result := tryStore(t, bug, true)
			require.Contains(t, with(result, "no"), want.no, remarks(result))
			require.Regexp(t, want.words, remarks(result))
			if want.words == "" {
				require.Equal(t, want.no, with(result, "no"), remarks(result))
				require.Equal(t, "outage recovery", with(result, "not tested"))
				require.Zero(t, result.Skipped)
				require.GreaterOrEqual(t, result.Answers.of(pause).Yes, 12)
			}
		})
	}
}

func TestALossWithoutAnotherHolderIsNoBreachOfExclusion(t *testing.T) {
	result := tryStore(t, "doubts some grants", false)
	require.Equal(t, "yes", result.Answers.of(exclusion).Word(), remarks(result))
	require.Equal(t, "no", result.Answers.of(renewal).Word())
}

func TestOnlyTheNetworkGoesUntestedWithoutAProxy(t *testing.T) {
	for proxied, words := range map[bool]string{false: "with --proxy", true: bypassed} {
		result := tryStore(t, "bypasses the proxy", proxied)
		require.Equal(t, "unguarded", with(result, "no"), remarks(result))
		require.Equal(t, "network outage recovery", with(result, "not tested"))
		require.Contains(t, remarks(result), words)
	}
}
