package client

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"google.golang.org/grpc/credentials"

	"lockd/internal/product/certificates"
)

// TLSFiles are PEM files for connections to the servers. Empty fields are not used.
type TLSFiles struct {
	// Authorities contains the certificates with which those of servers are verified, instead of the system's.
	Authorities string
	// Certificate is presented to servers that request one, and Key is its key. Set both or neither.
	Certificate, Key string
}

// WithTLSFiles makes every connection a TLS connection, with certificates from files. The client reads them again
// within ten seconds after a change, so that it may run for longer than its certificate is valid. Existing connections
// are not changed. If the new files can't be used, the old certificates stay in use, and the logger is told: see
// WithLogger.
func WithTLSFiles(files TLSFiles) Option {
	return func(s *settings) { s.tlsFiles = &files }
}

// openCertificates reads the files for the first time, if there are any.
func (s *settings) openCertificates() (err error) {
	if s.tlsFiles == nil {
		return nil
	}
	files := certificates.Files{Prefix: "client: TLS ", Certificate: s.tlsFiles.Certificate, Key: s.tlsFiles.Key, Authorities: s.tlsFiles.Authorities}
	s.certificates, err = certificates.Open(files, &tls.Config{MinVersion: tls.VersionTLS12}, s.logger)
	return err
}

// renewCertificates checks the files for changes until the client is closed.
func (c *Client) renewCertificates() {
	ticker := time.NewTicker(certificates.PollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-c.closing:
			return
		case <-ticker.C:
			c.settings.certificates.Poll()
		}
	}
}

// reloadedTLS is TLS with the certificates that are current when a connection begins.
type reloadedTLS struct {
	credentials.TransportCredentials // of the first certificates, for all that does not depend on them
	certificates                     *certificates.Reloader
}

// ClientHandshake is called with each new connection.
func (r reloadedTLS) ClientHandshake(ctx context.Context, authority string, connection net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(r.certificates.Current()).ClientHandshake(ctx, authority, connection)
}

// Clone is renewed as well.
func (r reloadedTLS) Clone() credentials.TransportCredentials {
	return reloadedTLS{r.TransportCredentials.Clone(), r.certificates}
}
