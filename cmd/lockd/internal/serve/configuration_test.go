package serve

import (
	"crypto/tls"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/setup"
	"lockd/internal/testkit/fixture"
	"lockd/raft"
)

const sampleConfiguration = `# Öffentlich
id: 2
data: "/var/lib/lockd"
peers: [1=10.0.0.1:7401, 2=10.0.0.2:7401]
insecure: true
heartbeat: 77ms
log-level: warn
`

func TestConfigurationFilesOfAllEditorsAreRead(t *testing.T) {
	replaced := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(sampleConfiguration) }
	texts := fixture.Saved(sampleConfiguration)
	maps.Copy(texts, map[string]string{
		"CR":                     replaced("\n", "\r"),
		"Latin-1 in a comment":   replaced("Ö", "\xd6"),
		"a mark, and Latin-1":    "\ufeff" + replaced("Ö", "\xd6\x85"),
		"keys in capitals":       replaced("heartbeat", "HEARTBEAT", "log-level", "Log_Level"),
		"values in capitals":     replaced("warn", "WARN", "true", "Yes"),
		"tabs after a colon":     replaced("data: ", "data:\t"),
		"no-break spaces":        replaced("77ms", "77ms\u00a0", "warn", "warn\u202f"),
		"a comma at the end":     replaced("7401]", "7401,]"),
		"peers as text":          replaced("[", "", "]", ","),
		"peers as an alias":      replaced("peers: [1=10.0.0.1:7401, 2=10.0.0.2:7401]", "peers: &all [1=10.0.0.1:7401, 2=10.0.0.2:7401]\nendpoints: *all"),
		"marks of a document":    "---\n" + sampleConfiguration + "...\n",
		"keys without a value":   sampleConfiguration + "advertise:\nscrub-interval: ~\n",
		"blank lines at the end": sampleConfiguration + "\n \n",
	})
	for name, text := range texts {
		s, err := served(nil, "--config", clitest.Configuration(t, text))
		require.NoError(t, err, name)
		require.EqualValues(t, 2, s.id, name)
		require.Equal(t, "/var/lib/lockd", s.data, name)
		members, err := s.members()
		require.NoError(t, err, name)
		require.Equal(t, "10.0.0.2:7401", members[2], name)
		require.True(t, s.insecure, name)
		require.Equal(t, 77*time.Millisecond, time.Duration(*s.heartbeat), name)
		require.Equal(t, "warn", s.logging.Level.String(), name)
	}
}

func TestSetupConfiguresNamesAndAddressesInDirectoriesThatCanMove(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, execute(strings.Fields("setup Lock1.example 10.0.0.2 fd00::3 --base-port 8400 --extra-hosts lockd")...).err)
	for directory, want := range map[string]struct{ host, listen, peerListen, advertise string }{
		"member-1": {"lock1.example", ":8400", ":8401", "lock1.example:8400"},
		"member-2": {"10.0.0.2", "10.0.0.2:8400", "10.0.0.2:8401", ""},
		"member-3": {"fd00::3", "[fd00::3]:8400", "[fd00::3]:8401", ""},
	} {
		moved := filepath.Join(t.TempDir(), "with space")
		require.NoError(t, os.Rename(filepath.Join("lockd-cluster", directory), moved))
		s, err := served(nil, "--config", filepath.Join(moved, setup.ConfigName))
		require.NoError(t, err)
		c, err := s.config(slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		require.Equal(t, map[raft.ID]string{1: "lock1.example:8401", 2: "10.0.0.2:8401", 3: "[fd00::3]:8401"}, c.Members)
		require.Equal(t, []string{want.listen, want.peerListen, want.advertise}, []string{c.ClientAddress, c.PeerAddress, c.AdvertiseClient})
		require.Equal(t, filepath.Join(moved, setup.RulesName), c.AccessRules)
		require.Equal(t, tls.RequireAndVerifyClientCert, c.ClientTLS.ClientAuth)
		for _, host := range []string{want.host, "lockd"} {
			require.NoError(t, c.PeerTLS.Certificates[0].Leaf.VerifyHostname(host))
		}
	}
}

func TestSetupMakesMembersAwaitInitByDefault(t *testing.T) {
	for flag, awaits := range map[string]bool{"--days=9": true, "--await-init": true, "--await-init=false": false} {
		t.Chdir(t.TempDir())
		got := execute("setup", "a", "b", "c", flag)
		require.Equal(t, awaits, strings.Contains(got.out, "lockd init --config"), got)
		s, err := served(nil, "--config", filepath.Join("lockd-cluster", "member-1", setup.ConfigName))
		require.NoError(t, err)
		c, err := s.config(slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		require.Equal(t, awaits, c.AwaitInit)
	}
}
