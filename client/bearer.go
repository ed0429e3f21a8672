package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"lockd/wire"
)

// errNeedsTLS is the error of a connection on which others could read the credential.
var errNeedsTLS = errors.New("without TLS, a credential is sent only to a loopback address")

// checkEndpointsForCredential finds the endpoints that will never get the credential. If there are gRPC options, which
// may bring TLS, they are judged by their connections instead.
func (s *settings) checkEndpointsForCredential(endpoints []string) error {
	if s.credential == nil || s.tlsNow() != nil || len(s.dialing) > 0 {
		return nil
	}
	for _, address := range endpoints {
		if !namesThisMachine(address) {
			return fmt.Errorf("client: endpoint %s: %w", address, errNeedsTLS)
		}
	}
	return nil
}

// namesThisMachine reports whether an address is a Unix socket, localhost or a loopback address. Connections to the
// unspecified address go to loopback.
func namesThisMachine(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback() || ip.Unmap().IsUnspecified()
	}
	return strings.HasPrefix(address, "unix:") || strings.EqualFold(host, "localhost")
}

// staysLocal reports whether a connection that was dialled to address, and has reached remote, stays on this machine.
// The address counts too, because the caller's dialer may reach it through a proxy on this machine.
func staysLocal(address string, remote net.Addr) bool {
	switch remote := remote.(type) {
	case *net.TCPAddr:
		return remote.IP.IsLoopback() && namesThisMachine(address)
	case *net.UnixAddr:
		return namesThisMachine(address)
	}
	return false
}

// preface returns the first bytes of a framed connection, up to the greeting.
func (l *link) preface(connection net.Conn) ([]byte, error) {
	settings, preface := &l.client.settings, []byte(wire.FramedPreface)
	switch {
	case settings.credential == nil:
		return preface, nil
	case settings.tlsNow() == nil && !staysLocal(l.address, connection.RemoteAddr()):
		return nil, errNeedsTLS
	}
	return wire.AppendFrame(preface, wire.EncodeCredential(nil, settings.credential.shownAt(l.address))), nil
}

// bearer adds the credential to each call and stream of gRPC at an address.
type bearer struct {
	file    *credentialFile
	address string
}

// GetRequestMetadata is called when gRPC has chosen the connection. It judges that connection and not the client's
// settings, because gRPC options can replace both the dialer and TLS.
func (b bearer) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	to, known := peer.FromContext(ctx)
	if !known || !isEncrypted(to.AuthInfo) && !staysLocal(b.address, to.Addr) {
		return nil, status.Error(codes.Unavailable, errNeedsTLS.Error())
	}
	return map[string]string{"authorization": "Bearer " + b.file.present(b.address)}, nil
}

// RequireTransportSecurity leaves the decision to GetRequestMetadata, which allows loopback addresses.
func (bearer) RequireTransportSecurity() bool { return false }

func isEncrypted(info credentials.AuthInfo) bool {
	_, is := info.(credentials.TLSInfo)
	return is
}
