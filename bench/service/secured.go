package service

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// Secured returns the system with TLS, between its members and for its clients. Clients check the servers' certificates
// and have none themselves.
func (s *System) Secured() *System {
	other := *s
	other.secured = true
	return &other
}

// identity is the certificate that all servers of a cluster use, and that they and the clients trust.
type identity struct {
	pair      string      // file with the key and its certificate
	authority string      // file with the certificate alone, which is its own CA
	trust     *tls.Config // for clients; nil: no TLS
}

// newIdentity creates a key and a certificate for 127.0.0.1, with ECDSA and P-256, as is usual today.
func newIdentity(folder string) (identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return identity{}, err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "bench"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(30 * 24 * time.Hour),
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		IsCA:        true, BasicConstraintsValid: true,
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return identity{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return identity{}, err
	}
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	pair := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), certificate...)
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(certificate)
	made := identity{filepath.Join(folder, "pair.pem"), filepath.Join(folder, "authority.pem"), &tls.Config{RootCAs: authorities}}
	return made, errors.Join(os.WriteFile(made.pair, pair, 0o600), os.WriteFile(made.authority, certificate, 0o600))
}

// dial connects to a server as a client does.
func (c *Cluster) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	plain := &net.Dialer{Timeout: timeout}
	if c.trust == nil {
		return plain.Dial(network, address)
	}
	return (&tls.Dialer{NetDialer: plain, Config: c.trust}).Dial(network, address)
}
