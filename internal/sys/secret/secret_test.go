package secret

import (
	"net/http"
	"net/url"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExistingFilesAndUnixSocketsAreNoSecrets(t *testing.T) {
	t.Chdir(t.TempDir())
	const name = "0123456789abcdef0123456789abcdef"
	require.True(t, In(name))
	require.NoError(t, os.WriteFile(name, nil, 0o600))
	require.False(t, In(name))
	require.False(t, In("a:1,unix:/run/lockd@1.sock"))
}

func TestAPartOfAPasswordIsNotTakenForTheProxy(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://user:a@hush/b@proxy.example:3128")
	proxy, err := ProxyFor(&http.Request{URL: &url.URL{Scheme: "https", Host: "lockd.example"}})
	require.NoError(t, err)
	require.Nil(t, proxy)
}
