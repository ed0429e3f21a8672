package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"lockd/cmd/lockd/internal/clitest"
	"lockd/cmd/lockd/internal/setup"
	"lockd/internal/companion"
)

// pointAt edits the endpoints in the configuration of a client with a certificate, and not in its companion.
func pointAt(t *testing.T, config string, endpoints ...string) {
	require.NoError(t, os.WriteFile(config, []byte(setup.ClientConfig(setup.StandardConnection(endpoints))), 0o600))
}

func companionOf(t *testing.T, config string) companion.Settings {
	written, err := companion.Read(companion.PathOf(config))
	require.NoError(t, err)
	return written
}

func TestSetupAndAccessAddWriteWhatExportWould(t *testing.T) {
	t.Chdir(t.TempDir())
	succeed(t, "setup a fd00::2 --base-port 8400 --into .")
	require.Empty(t, lockd(nil, "access", "add", "video", "--secret").errors)
	files := filesBelow(t, ".")
	require.JSONEq(t, `{"version": 1, "endpoints": ["a:8400", "[fd00::2]:8400"],
		"urls": ["https://a:8402", "https://[fd00::2]:8402"],
		"tls": true, "tls-ca": "member-ca.pem", "credential-file": "secret.key"}`, files["video/lockd.json"])
	for _, name := range []string{"admin", "app", "video"} {
		require.NoError(t, os.Remove(name+"/lockd.json"))
		require.Contains(t, lockd(nil, "access", "export", "--config", name+"/lockd.yaml").errors, "are inferred")
	}
	require.Equal(t, files, filesBelow(t, "."))
}

func TestATeamGetsTheURLsOfTheAdministratorOrANote(t *testing.T) {
	t.Chdir(t.TempDir())
	add := func(team, url string) (notes string) {
		got := lockd(nil, "access", "add", team)
		require.Zero(t, got.code, got.errors)
		require.Equal(t, []string{url}, companionOf(t, team+"/lockd.yaml").URLs)
		return got.errors
	}
	succeed(t, "setup a --into .")
	succeed(t, "access export --config admin/lockd.yaml --urls https://balancer")
	require.Empty(t, add("balanced", "https://balancer"))
	pointAt(t, "admin/lockd.yaml", "b:7400")
	require.Contains(t, add("edited", "https://b:7402"), "[https://b:7402] are inferred")
	require.NoError(t, os.Remove("admin/lockd.json"))
	require.Contains(t, add("old", "https://b:7402"), "[https://b:7402] are inferred")
}

func TestAnEditIsReportedUntilItIsExported(t *testing.T) {
	t.Parallel()
	config := clitest.Configuration(t, "endpoints: "+sharedCluster(t)[0])
	environment := []string{"LOCKD_CONFIG=" + config}
	require.Empty(t, lockd(environment, "list").errors, "the command line needs no companion")
	require.Zero(t, lockd(environment, "access", "export").code)
	require.NoError(t, os.WriteFile(config, []byte("endpoints: "+strings.Join(sharedCluster(t), ",")), 0o600))
	require.Contains(t, lockd(environment, "list").errors, "lockd.json, which has other endpoints")

	require.Regexp(t, `^lockd: the HTTP addresses \[.+\] are inferred`, lockd(environment, "access", "export").errors)
	require.Empty(t, lockd(environment, "list").errors)

	byHand := companion.Settings{URLs: []string{"http://balancer"}, CredentialFile: "secret.key"}
	require.NoError(t, os.WriteFile(companion.PathOf(config), byHand.Encode(), 0o600))
	require.Empty(t, lockd(environment, "list").errors, "a companion needs no endpoints")
}

func TestAFileThatMayLeadToAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	for content, isRefused := range map[string]bool{
		"": true, " \n# comment\n": true, "{}": true, "endpoints:\ntimeout: 5s": true, "endpoints: b:1": true,
		"timeout: 5s": true, "endpoints: a:1,b:1": false,
	} {
		config := clitest.Configuration(t, content)
		written := companion.Settings{Endpoints: []string{"a:1"}}
		require.NoError(t, os.WriteFile(companion.PathOf(config), written.Encode(), 0o600))
		// With its missing certificate, a command that accepts the file fails before it connects.
		accepts := func(words string, variables ...string) bool {
			got := lockd(variables, append(strings.Fields(words), "--config", config, "--tls-ca", "missing.pem")...)
			accepted := strings.Contains(got.errors, "missing.pem")
			require.True(t, accepted || strings.Contains(got.errors, "run lockd access export"), got.errors)
			return accepted
		}
		require.Equal(t, isRefused, !accepts("acquire a"), content)
		require.True(t, accepts("status"), content)
		require.True(t, accepts("acquire a --endpoints c:1"), content)
		require.True(t, accepts("acquire a", "LOCKD_ENDPOINTS=c:1"), content)
		require.NoError(t, os.Remove(companion.PathOf(config)))
		require.Equal(t, strings.HasPrefix(content, "endpoints: ") || content == "timeout: 5s", accepts("acquire a"), content)
	}
}

func TestExportKeepsURLsUntilTheyAreOutdated(t *testing.T) {
	t.Parallel()
	config := clitest.Configuration(t, "")
	export := func(content string, flags ...string) []string {
		require.NoError(t, os.WriteFile(config, []byte(content), 0o600))
		require.Zero(t, lockd(nil, append([]string{"access", "export", "--config", config}, flags...)...).code)
		return companionOf(t, config).URLs
	}
	balancer := export("endpoints: a:1,b:1", "--urls", "balancer:80")
	require.Equal(t, balancer, export("endpoints: b:1,a:1\ncredential-file: new.key"))
	require.Equal(t, []string{"http://c:3"}, export("endpoints: c:1"))
	require.Equal(t, []string{"https://c:3"}, export("endpoints: c:1\ntls: yes"))
}

func TestExportWritesTheFileAndNotTheVariables(t *testing.T) {
	working := t.TempDir()
	t.Chdir(working)
	config := clitest.Configuration(t, "endpoints: a:1\ntls-ca: ca.pem\ntls-cert: /c.pem\ntls-key: $CONFIG_DIR/c.key")
	environment := []string{"LOCKD_CONFIG=" + config, "LOCKD_ENDPOINTS=b:1", "LOCKD_CREDENTIAL_FILE=admin.key"}
	require.Zero(t, lockd(environment, "access", "export", "--urls", "a:2").code)
	require.Equal(t, companion.Settings{
		Endpoints: []string{"a:1"}, URLs: []string{"https://a:2"},
		TLS: true, CA: filepath.Join(working, "ca.pem"), Certificate: "/c.pem", Key: "c.key",
	}, companionOf(t, config))
}

func TestAnExportThatFailsChangesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{
		"empty.yaml": "", "app.yaml": "endpoints: a:1", "app.json": `{"name": "another program"}`,
		"typo.yaml": "endpoints: a:1\ntls: ture",
	}
	for name, content := range files {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	}
	for arguments, cause := range map[string]string{
		"":                                 "--config is missing",
		"--config empty.yaml":              "no list of endpoints",
		"--config app.yaml --urls ftp://a": "--urls",
		"--config app.yaml --urls a:port":  "--urls",
		"--config app.yaml --urls a:1":     "remove the file",
		"--config typo.yaml":               "line 2, tls",
	} {
		got := lockd(nil, strings.Fields("access export "+arguments)...)
		require.NotZero(t, got.code, arguments)
		require.Contains(t, got.errors, cause)
		require.Equal(t, files, filesBelow(t, "."))
	}
}
