package client

import (
	"crypto/tls"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// useEnvironment leaves only the given variables of lockd set. It returns a new working directory with two companions.
func useEnvironment(t *testing.T, variables ...string) (directory string) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "LOCKD_") {
			t.Setenv(name, "")
		}
	}
	for _, entry := range variables {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv(name, value)
	}
	directory = t.TempDir()
	t.Chdir(directory)
	require.NoError(t, os.Mkdir("team", 0o700))
	require.NoError(t, os.WriteFile("empty.json", []byte(`{"version": 1}`), 0o600))
	require.NoError(t, os.WriteFile("team/lockd.json", []byte(`{"version": 1, "endpoints": ["file:1"],
		"tls-ca": "ca", "tls-cert": "cert", "tls-key": "key", "credential-file": "secret"}`), 0o600))
	return directory
}

func settingsFromEnvironment(t *testing.T, options ...Option) ([]string, settings) {
	found, err := readEnvironment()
	require.NoError(t, err)
	return found.Endpoints, newSettings(append(options, withDefaults(found)))
}

func TestAnEmptyEnvironmentMeansLockdDev(t *testing.T) {
	useEnvironment(t)
	endpoints, s := settingsFromEnvironment(t)
	require.Equal(t, []string{"127.0.0.1:7400", "127.0.0.1:7410", "127.0.0.1:7420"}, endpoints)
	require.Nil(t, s.tlsFiles)
	require.Nil(t, s.credentialPath)

	t.Setenv("LOCKD_TLS", "Yes")
	_, s = settingsFromEnvironment(t)
	require.Equal(t, &TLSFiles{}, s.tlsFiles)
}

func TestOptionsOverrideTheEnvironmentAndThatTheFile(t *testing.T) {
	directory := useEnvironment(t, "LOCKD_CONFIG=team/lockd.yaml", "LOCKD_TLS_CERT=variable", "LOCKD_TLS_KEY=variable")
	endpoints, s := settingsFromEnvironment(t, WithTLSFiles(TLSFiles{Key: "option"}))
	require.Equal(t, []string{"file:1"}, endpoints)
	require.Equal(t, &TLSFiles{filepath.Join(directory, "team", "ca"), "variable", "option"}, s.tlsFiles)
	require.Equal(t, filepath.Join(directory, "team", "secret"), *s.credentialPath)

	t.Setenv("LOCKD_ENDPOINTS", "a:1, b:1")
	t.Setenv("LOCKD_TLS_CA", "variable")
	t.Setenv("LOCKD_CREDENTIAL_FILE", "variable")
	endpoints, s = settingsFromEnvironment(t)
	require.Equal(t, []string{"a:1", "b:1"}, endpoints)
	require.Equal(t, &TLSFiles{"variable", "variable", "variable"}, s.tlsFiles)
	require.Equal(t, "variable", *s.credentialPath)

	_, s = settingsFromEnvironment(t, WithTLS(&tls.Config{}), WithCredentialFile("option"))
	require.Nil(t, s.tlsFiles)
	require.Equal(t, "option", *s.credentialPath)
}

func TestAnUnusableEnvironmentNeverMeansLockdDev(t *testing.T) {
	for variable, cause := range map[string]string{
		"LOCKD_CONFIG=old.yaml":   "old.json: .*lockd access export",
		"LOCKD_CONFIG=empty.yaml": `empty.json has no "endpoints"`,
		"LOCKD_CONFIG=team":       "is a directory.*team.lockd.yaml",
		"LOCKD_URLS=a:7402":       "LOCKD_URLS has HTTP addresses",
		"LOCKD_ENDPOINTS=,":       "LOCKD_ENDPOINTS.* no address",
		"LOCKD_TLS=maybe":         "LOCKD_TLS.*maybe",
	} {
		useEnvironment(t, variable)
		_, err := FromEnvironment()
		require.Error(t, err, variable)
		require.Regexp(t, cause, err.Error())
	}
}

func TestTheFilesThatOtherClientsRefuseAreRefused(t *testing.T) {
	text, err := os.ReadFile("../clients/vectors-config.json")
	require.NoError(t, err)
	swapped := strings.NewReplacer("urls", "endpoints", "endpoints", "urls").Replace(string(text))
	var vectors struct{ Refused [][2]any }
	require.NoError(t, json.Unmarshal([]byte(swapped), &vectors))
	require.NotEmpty(t, vectors.Refused)
	useEnvironment(t, "LOCKD_CONFIG=lockd.yaml")
	for _, vector := range vectors.Refused {
		content, _ := json.Marshal(vector[0])
		if verbatim, is := vector[0].(string); is {
			content = []byte(verbatim)
		}
		t.Run(string(content), func(t *testing.T) {
			require.NoError(t, os.WriteFile("lockd.json", content, 0o600))
			_, err := FromEnvironment()
			require.ErrorContains(t, err, vector[1].(string))
		})
	}
}

func TestAnErrorShowsAMistypedPathButNoSecret(t *testing.T) {
	text, err := os.ReadFile("../clients/vectors-config.json")
	require.NoError(t, err)
	var vectors struct{ Secrets, Paths []string }
	require.NoError(t, json.Unmarshal(text, &vectors))
	for _, value := range vectors.Secrets {
		for _, name := range []string{"CONFIG", "ENDPOINTS", "TLS", "TLS_CA", "TLS_CERT", "TLS_KEY", "CREDENTIAL_FILE"} {
			useEnvironment(t, "LOCKD_TLS_CERT=cert", "LOCKD_TLS_KEY=key", "LOCKD_"+name+"="+value)
			_, err := FromEnvironment()
			require.NotContains(t, strings.ToLower(err.Error()), "hush", name)
		}
	}
	for _, path := range vectors.Paths {
		_, err := New([]string{"a:1"}, WithTLSFiles(TLSFiles{Authorities: path}))
		require.ErrorContains(t, err, path)
	}
}
