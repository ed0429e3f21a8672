package client

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/url"

	"lockd/internal/sys/secret"
)

// proxyFor returns the proxy that HTTPS_PROXY and NO_PROXY name for an address, or nil.
func proxyFor(address string) (*url.URL, error) {
	return secret.ProxyFor(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
}

// tunnel is a connection through a proxy.
type tunnel struct {
	net.Conn
	reader *bufio.Reader // may hold data that the server sent right after the proxy's answer
}

func (t *tunnel) Read(data []byte) (int, error) { return t.reader.Read(data) }

// RemoteAddr is no TCP address, so that a proxy on this machine does not pass as a server on it.
func (t *tunnel) RemoteAddr() net.Addr { return beyondProxy{t.Conn.RemoteAddr()} }

// beyondProxy stands for the unknown address to which a proxy has connected.
type beyondProxy struct{ net.Addr }

// dialThrough connects to the address through an HTTP proxy.
func (d *dialer) dialThrough(ctx context.Context, proxy *url.URL, address string, check serverCheck) (net.Conn, error) {
	host := proxy.Host
	if proxy.Port() == "" {
		host = net.JoinHostPort(proxy.Hostname(), "443")
	}
	if proxy.User != nil {
		check = nil // the password is sent before anything can be confirmed
	}
	confirm := check.over(func(ctx context.Context, target string) (net.Conn, error) {
		connection, err := d.connectTCP(ctx, target)
		if err != nil {
			return nil, err
		}
		return openTunnel(ctx, connection, proxy, address)
	})
	d.names.Await(ctx, host, confirm)
	connection, _, err := d.names.Dial(ctx, host, confirm)
	if err != nil {
		return nil, err
	}
	return openTunnel(ctx, connection, proxy, address)
}

// openTunnel turns a connection to a proxy into one to the address. If that fails, it closes the connection.
func openTunnel(ctx context.Context, connection net.Conn, proxy *url.URL, address string) (net.Conn, error) {
	through := &tunnel{Conn: connection, reader: bufio.NewReader(connection)}
	interrupted := context.AfterFunc(ctx, func() { interrupt(connection) })
	err := through.open(proxy.User, address)
	if !interrupted() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = connection.Close()
		return nil, err
	}
	return through, nil
}

// open asks the proxy to connect to the address.
func (t *tunnel) open(user *url.Userinfo, address string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Host: address}, Host: address, Header: http.Header{}}
	if user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := request.Write(t.Conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(t.reader, request)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return errors.New("it answered " + response.Status)
	}
	return nil
}
