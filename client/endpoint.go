package client

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"lockd/internal/sys/addresslist"
	"lockd/internal/sys/secret"
)

// parseEndpoints returns the endpoints as they are dialled, without the blanks and empty items that lists from
// templates and variables may contain. With a dialer of the caller, hosts and ports may have any names.
func parseEndpoints(given []string, ownDialer bool) ([]string, error) {
	addresses, err := checkEndpoints(splitEndpoints(given, ownDialer), ownDialer)
	if err != nil || !ownDialer { // the items are joined, because a comma in a password splits it
		err = cmp.Or(secret.Check("client: endpoints", strings.Join(given, ",")), err)
	}
	return addresses, err
}

// checkEndpoints returns each address once, or an error that quotes the first invalid one.
func checkEndpoints(given []string, ownDialer bool) ([]string, error) {
	if len(given) == 0 {
		return nil, errors.New("client: no endpoint is given")
	}
	var addresses []string
	for i, text := range given {
		if slices.Contains(given[:i], text) {
			return nil, fmt.Errorf("client: endpoint %s is given twice", text)
		}
		address := strings.TrimSpace(text)
		_, port, err := net.SplitHostPort(address)
		isAddress := err == nil && port != ""
		if fault := faultOf(address, port, isAddress); fault != "" && !(ownDialer && isAddress) {
			return nil, fmt.Errorf("client: endpoint %q %s", text, fault)
		}
		if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

// splitEndpoints takes apart what a program that splits a variable at its commas leaves in one piece.
func splitEndpoints(given []string, ownDialer bool) (endpoints []string) {
	for _, text := range given {
		_, _, err := net.SplitHostPort(text)
		if items := addresslist.Split(text); len(items) == 1 || ownDialer && err == nil || strings.HasPrefix(text, "unix:") {
			endpoints = append(endpoints, text)
		} else {
			endpoints = append(endpoints, items...)
		}
	}
	return endpoints
}

// faultOf says what is wrong with an address and how to write it, or returns an empty string. isAddress tells whether
// it has the form host:port.
func faultOf(address, port string, isAddress bool) string {
	host, path, hasPath := strings.Cut(address, "/")
	switch {
	case strings.HasPrefix(address, "unix:"):
		return "" // a Unix socket whose listener forwards connections to a server
	case strings.Contains(address, "://"):
		return "is a URL: write host:port alone, with the port at which the server serves gRPC (7400 by default), not HTTP (7402)"
	case strings.ContainsAny(address, ",; \t\n"):
		return "is no single address: give each one as an endpoint of its own"
	case hasPath:
		return fmt.Sprintf("has a path, %q: write %s alone", "/"+path, host)
	case !isAddress && (net.ParseIP(address) != nil || !strings.Contains(address, ":")):
		return "is not host:port: write " + net.JoinHostPort(address, "7400") + ", or the port at which the server serves gRPC"
	case !isAddress:
		return "is not host:port"
	}
	if number, err := net.LookupPort("tcp", port); err != nil || number == 0 {
		return fmt.Sprintf("has no port: %q is none from 1 to 65535", port)
	}
	return ""
}
