package credentials

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"lockd/internal/sys/hostnames"
	"lockd/internal/sys/secret"
	"lockd/internal/sys/utf8text"
)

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

// withoutQuery returns an address for messages. The query of a signed URL is a secret.
func withoutQuery(address string) string {
	address, _, _ = strings.Cut(address, "?")
	return address
}

// throttledError says that an issuer asks for fewer requests.
type throttledError struct{ retryAfter time.Duration }

func (throttledError) Error() string { return "it answers 429 Too Many Requests" }

// retryAfter reads both forms of that header. Zero or less leaves the wait to the backoff.
func retryAfter(header string) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return time.Until(date)
	}
	seconds, _ := strconv.ParseUint(header, 10, 16)
	return time.Duration(seconds) * time.Second
}

// fetch returns the text at the address.
func (a keyAddress) fetch(ctx context.Context, names *hostnames.Dialer) (string, error) {
	response, err := a.get(ctx, names)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	switch code := response.StatusCode; {
	case code/100 == 3:
		return "", fmt.Errorf("it redirects to %.200q, and redirects are not followed",
			withoutQuery(response.Header.Get("Location")))
	case code == http.StatusTooManyRequests:
		return "", throttledError{retryAfter(response.Header.Get("Retry-After"))}
	case code != http.StatusOK:
		return "", fmt.Errorf("it answers %d %s", code, http.StatusText(code))
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxFileMiB<<20+1))
	if len(text) > maxFileMiB<<20 {
		return "", fmt.Errorf("its answer is larger than %d MiB", maxFileMiB)
	}
	return string(utf8text.From(text)), err
}

// get uses a transport without a client, which would follow redirects.
func (a keyAddress) get(ctx context.Context, names *hostnames.Dialer) (*http.Response, error) {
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
	proxy, err := secret.ProxyFor(request)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		Proxy: http.ProxyURL(proxy), DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
		// The transport's own context would outlast the request, and so would a handshake that gets no answer.
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return dial(ctx, names, address, proxy) },
	}
	response, err := transport.RoundTrip(request)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
		if unresolved := names.Unresolved(net.JoinHostPort(cmp.Or(proxy, request.URL).Hostname(), "")); unresolved != nil {
			err = fmt.Errorf("%w: %w", err, unresolved)
		}
	}
	return response, err
}

// dial returns a connection that ends with ctx, to the issuer or to the proxy if there is one.
func dial(ctx context.Context, names *hostnames.Dialer, address string, proxy *url.URL) (net.Conn, error) {
	confirm := hostnames.Later // by TLS
	if proxy != nil && proxy.User != nil {
		confirm = nil // the proxy's password is sent before that
	}
	names.Await(ctx, address, confirm)
	connection, _, err := names.Dial(ctx, address, confirm)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = connection.Close() }) // the transport may have closed it already
	}
	return connection, err
}

// roots returns nil for the CAs of the system.
func (a keyAddress) roots() (*x509.CertPool, error) {
	if a.caFile == "" {
		return nil, nil
	}
	text, err := utf8text.ReadPEM(a.caFile, maxFileMiB)
	roots := x509.NewCertPool()
	if err == nil && !roots.AppendCertsFromPEM(text) {
		err = fmt.Errorf("%s holds no certificate in PEM form", a.caFile)
	}
	return roots, err
}
