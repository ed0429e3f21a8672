package credentials

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"lockd/internal/sys/hostnames"
	"lockd/internal/sys/socket"
)

func TestATokenInPlaceOfItsFileIsNotShown(t *testing.T) {
	const token = "eyJhbGciOiJFUzI1NiJ9.e30.hush"
	for _, keys := range []string{token, "'https://a', keys-ca: " + token, "'https://a', keys-bearer-file: " + token} {
		_, err := Load(writeRules(t, strings.Replace(oneRule, "a.json", keys, 1)))
		require.ErrorContains(t, err, "seems to be a secret")
		require.NotContains(t, err.Error(), "hush")
	}
}

func TestOnlyTheAddressInTheRulesIsFetchedWithItsCAAndItsBearer(t *testing.T) {
	routes := http.NewServeMux()
	routes.HandleFunc("/keys", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Header.Get("Authorization")) })
	routes.HandleFunc("/huge", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, strings.Repeat(" ", 2<<20)) })
	routes.Handle("/moved", http.RedirectHandler("/keys?signature=hush", http.StatusFound))
	routes.HandleFunc("/busy", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "30")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	server := httptest.NewTLSServer(routes)
	defer server.Close()
	path := writeRules(t, strings.Replace(oneRule, "a.json", "'"+server.URL+"/keys', keys-ca: ca.pem, keys-bearer-file: token", 1))
	names := hostnames.NewDialer(t.Context(), socket.NetworkOf(nil).Dial)
	good := must(Load(path)).issuers[0].address
	write(t, beside(path, "ca.pem"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	for _, token := range []string{"first", "second"} {
		write(t, beside(path, "token"), "\ufeff"+token+"\r\n")
		require.Equal(t, "Bearer "+token, must(good.fetch(t.Context(), names)))
	}
	for cause, address := range map[string]keyAddress{
		`"/keys", and redirects are`: {url: server.URL + "/moved", caFile: good.caFile},
		"larger than 1 MiB":          {url: server.URL + "/huge", caFile: good.caFile},
		"404 Not Found":              {url: server.URL + "/other", caFile: good.caFile},
		"verify certificate":         {url: good.url},
		"holds no certificate":       {url: good.url, caFile: path},
		"keys-bearer-file":           {url: good.url, caFile: good.caFile, bearerFile: path + ".missing"},
	} {
		_, err := address.fetch(t.Context(), names)
		require.ErrorContains(t, err, cause)
	}
	_, err := keyAddress{url: server.URL + "/busy", caFile: good.caFile}.fetch(t.Context(), names)
	require.Equal(t, throttledError{30 * time.Second}, err)
	require.InDelta(t, 60, retryAfter(time.Now().Add(time.Hour).UTC().Format(http.TimeFormat)).Minutes(), 1)
}

func TestAProxyWithAPasswordIsReachedOnlyAtAFreshAddressHoweverSlowTheLookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proxy := &url.URL{Host: "proxy.example:3128", User: url.UserPassword("ann", "secret")}
		names := hostnames.NewDialer(t.Context(), func(_ context.Context, target string) (net.Conn, error) {
			return nil, errors.New(target)
		})
		lookups := 0
		names.Lookup = func(context.Context, string) ([]string, error) {
			<-time.After(2 * time.Second)
			lookups++
			return []string{fmt.Sprint("127.0.0.", lookups)}, nil
		}
		for _, want := range []string{"127.0.0.1:3128", "127.0.0.3:3128"} { // each dial leaves a lookup behind
			_, err := dial(t.Context(), names, proxy.Host, proxy)
			<-time.After(fetchPause + maxBackoff)
			require.EqualError(t, err, want)
		}
	})
}

func TestAnAddressOfKeysNeedsHTTPSAndNoPassword(t *testing.T) {
	for _, keys := range []string{"'http://a.example'", "'https://me:hidden@a.example'", "'https:///keys'", "a.json, keys-ca: ca.pem"} {
		_, err := Load(writeRules(t, strings.Replace(oneRule, "a.json", keys, 1)))
		require.ErrorContains(t, err, "line 2: ", keys)
		require.NotContains(t, err.Error(), "hidden")
	}
}
