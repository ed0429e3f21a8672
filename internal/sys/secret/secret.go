// Package secret recognises a secret that was given in place of a path or an address. Errors and logs quote such
// values, often in pieces, so they are refused where they enter. The clients for Python and TypeScript have the same
// rule, and clients/vectors-config.json has its cases.
package secret

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"
)

var forms = regexp.MustCompile(strings.Join([]string{
	`-----BEGIN|PRIVATE KEY`,                       // PEM
	`\b(M[A-I]|LS0t)[A-Za-z0-9+/]{60}`,             // DER or PEM in base64
	`\beyJ[\w-]{8,}\.`,                             // a JWT
	`^[\w+=-]*[A-Z0-9][A-Za-z0-9]{23}[\w+=-]*\s*$`, // a random word
	`^[A-Za-z0-9+/]{42,}=+\s*$`,                    // random bytes in base64
	`^[^/\\]*(:([^\\][\s\S]*)?@|@.*:\d)|\?`,        // a user, a password or a query
}, "|"))

// unixSocket matches an endpoint in which an @ is part of a name.
var unixSocket = regexp.MustCompile(`\bunix:[^,\n]*`)

// In reports whether a path or a list of addresses seems to contain a secret. The name of an existing file does not.
func In(value string) bool {
	if !forms.MatchString(unixSocket.ReplaceAllString(value, "")) {
		return false
	}
	_, err := os.Lstat(value)
	return err != nil
}

// Check returns an error that names only the setting if a secret is In one of its values.
func Check(setting string, values ...string) error {
	for _, value := range values {
		if In(value) {
			return fmt.Errorf("%s: the value is not shown, because it seems to be a secret; give a key or a token "+
				"as the path of its file, and an address without a user, a password or a query", setting)
		}
	}
	return nil
}

// ProxyFor is http.ProxyFromEnvironment, but also ignores a proxy whose password has an unescaped /, ? or #. A part of
// that password would be taken for the host, and appear in errors.
func ProxyFor(request *http.Request) (*url.URL, error) {
	proxy, err := http.ProxyFromEnvironment(request)
	if proxy != nil && strings.Contains(proxy.Path+proxy.RawQuery+proxy.Fragment, "@") {
		return nil, nil
	}
	return proxy, err
}
