package main

import (
	"fmt"
	"net"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockd/internal/product/addresslist"
	"lockd/internal/product/companion"
)

// connectionIn returns the connection settings of a configuration file as its companion has them, without the URLs.
// Flags and variables don't count, or an operator's identity could end up in a team's directory.
func connectionIn(command *cobra.Command, path string) (companion.Settings, error) {
	keys, err := readFile(path, settingNames(command.Root()))
	if err != nil {
		return companion.Settings{}, err
	}
	return (&source{file: path, keys: keys}).connection()
}

func (s *source) connection() (found companion.Settings, err error) {
	if found.Endpoints = addresslist.Split(s.text("endpoints")); len(found.Endpoints) == 0 {
		return found, usageError("%s has no list of endpoints", s.file)
	}
	for key, path := range found.Paths() {
		var beside bool
		if *path, beside = strings.CutPrefix(s.text(key), besideConfig); !beside && *path != "" && !filepath.IsAbs(*path) {
			if *path, err = filepath.Abs(*path); err != nil {
				return found, err
			}
		}
	}
	secure, _ := strconv.ParseBool(boolText(s.text("tls"))) // false without the key
	found.TLS = secure || found.CA != "" || found.Certificate != ""
	return found, nil
}

// outdatedCompanion returns a warning if the file was edited after its companion was written. The libraries can't
// notice that themselves.
func (s *source) outdatedCompanion() []string {
	current, err := s.connection()
	if err != nil {
		return nil
	}
	path := companion.PathOf(s.file)
	written, err := companion.Read(path)
	if written.URLs = nil; err != nil || reflect.DeepEqual(written, current) {
		return nil
	}
	return []string{fmt.Sprintf("the client libraries read %s, which differs from the configuration; "+
		"run lockd access export --config %s", path, shellWord(s.file))}
}

// urlsAt returns a URL for each endpoint, at the same host and the given distance from its port.
func urlsAt(connection companion.Settings, distance int) (urls []string) {
	for _, endpoint := range connection.Endpoints {
		if host, port := splitPort(endpoint); port != 0 {
			urls = append(urls, urlOf(connection, net.JoinHostPort(host, strconv.Itoa(port+distance))))
		}
	}
	return urls
}

func urlOf(connection companion.Settings, address string) string {
	switch {
	case strings.Contains(address, "://"):
		return address
	case connection.TLS:
		return "https://" + address
	}
	return "http://" + address
}

// splitPort returns the port 0 for an address without a port number.
func splitPort(address string) (host string, port int) {
	host, digits, _ := net.SplitHostPort(address)
	port, _ = strconv.Atoi(digits)
	return host, port
}

func sayAssumed(command *cobra.Command, config string, urls []string) {
	say(command, fmt.Sprintf("the HTTP addresses %v are inferred from the endpoints; if they are wrong, "+
		"run lockd access export --config %s --urls URL,...", urls, shellWord(config)))
}
