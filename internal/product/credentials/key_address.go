package credentials

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// fetchTimeout bounds one request for a key set.
const fetchTimeout = 10 * time.Second

// keyAddress says where an issuer publishes its keys. The files are read for each request, because Kubernetes
// replaces them.
type keyAddress struct {
	url                string // empty: the keys are in a file
	caFile, bearerFile string // optional
}

// checkURL does not quote the address, which may contain a password.
func checkURL(text string) error {
	switch address, err := url.Parse(text); {
	case err != nil || address.Scheme != "https" || address.Hostname() == "":
		return errors.New("keys must be a file, or an address that begins with https://")
	case address.User != nil:
		return errors.New("the address of the keys can't contain a user or a password; use keys-bearer-file")
	}
	return nil
}

// fetch returns the text at the address.
func (a keyAddress) fetch(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, fetchTimeout, fmt.Errorf("it has not answered within %v", fetchTimeout))
	defer cancel()
	response, err := a.get(ctx)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	switch code := response.StatusCode; {
	case code/100 == 3:
		return "", fmt.Errorf("it redirects to %.200q, and redirects are not followed", response.Header.Get("Location"))
	case code != http.StatusOK:
		return "", fmt.Errorf("it answers %d %s", code, http.StatusText(code))
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxFileMiB<<20+1))
	if len(text) > maxFileMiB<<20 {
		return "", fmt.Errorf("its answer is larger than %d MiB", maxFileMiB)
	}
	return decode(text), err
}

// get uses a transport without a client, which would follow redirects.
func (a keyAddress) get(ctx context.Context) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, a.url, nil)
	if err != nil {
		return nil, err
	}
	if a.bearerFile != "" {
		bearer, err := new(files).read(a.bearerFile)
		if err != nil {
			return nil, fmt.Errorf("keys-bearer-file: %w", err)
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(bearer))
	}
	roots, err := a.roots()
	if err != nil {
		return nil, fmt.Errorf("keys-ca: %w", err)
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: roots}, TLSHandshakeTimeout: fetchTimeout,
	}
	return transport.RoundTrip(request)
}

// roots returns nil for the CAs of the system.
func (a keyAddress) roots() (*x509.CertPool, error) {
	if a.caFile == "" {
		return nil, nil
	}
	text, err := new(files).read(a.caFile)
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM([]byte(text)) {
		err = fmt.Errorf("%s holds no certificate in PEM form", a.caFile)
	}
	return roots, err
}
