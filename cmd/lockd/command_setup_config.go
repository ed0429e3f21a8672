package main

import (
	_ "embed"
	"fmt"
	"net"
	"strconv"
	"strings"
)

// configName is the name of the configuration files that lockd setup writes.
const configName = "lockd.yaml"

// The names of the directory that lockd setup writes by default, and of that of the CAs in it.
const (
	clusterName   = "lockd-cluster"
	authorityName = "ca"
)

// rulesName is the name of a member's access rules.
const rulesName = "access.yaml"

// The clients to which initialRules gives rights. Their directories have the same names.
const (
	administrator      = "admin"
	exampleApplication = "app"
)

//go:embed command_setup_access.yaml
var initialRules []byte

// The ports of a member, relative to its base port.
const (
	grpcPortOffset = iota
	peerPortOffset
	httpPortOffset
)

func (p clusterPlan) address(host string, offset int) string {
	return net.JoinHostPort(host, strconv.Itoa(p.basePort+offset))
}

// memberConfig quotes all addresses, because YAML would read the brackets of an IPv6 address as a list.
func (p clusterPlan) memberConfig(id int) string {
	var peers strings.Builder
	for i, host := range p.hosts {
		fmt.Fprintf(&peers, "  - \"%d=%s\"\n", i+1, p.address(host, peerPortOffset))
	}
	if p.awaitInit {
		peers.WriteString("await-init: true\n")
	}
	return fmt.Sprintf(`# Member %[1]d. lockd serve --help describes the settings.
id: %[1]d
data: /var/lib/lockd
peers:
%[2]s
%[3]s
# TLS between members
peer-cert: $CONFIG_DIR/member.pem
peer-key: $CONFIG_DIR/member.key
peer-ca: $CONFIG_DIR/member-ca.pem

# TLS for clients. A certificate from client-ca gives a client its identity.
client-cert: $CONFIG_DIR/member.pem
client-key: $CONFIG_DIR/member.key
client-ca: $CONFIG_DIR/client-ca.pem

# Who may do what
access-rules: $CONFIG_DIR/%[5]s

%[4]s`, id, &peers, p.listenConfig(p.hosts[id-1]), p.clientConfig(), rulesName)
}

// listenConfig binds a member with a host name to all interfaces. On its own machine the name often resolves to a
// loopback address, such as Debian's 127.0.1.1, at which nobody else could reach it.
func (p clusterPlan) listenConfig(host string) string {
	bound, advertised := host, ""
	if net.ParseIP(host) == nil && !isLoopback(host) {
		bound = ""
		advertised = fmt.Sprintf("advertise: %q\nadvertise-http: %q\n", p.address(host, grpcPortOffset), p.address(host, httpPortOffset))
	}
	return fmt.Sprintf("listen: %q\npeer-listen: %q\nhttp-listen: %q\n%s",
		p.address(bound, grpcPortOffset), p.address(bound, peerPortOffset), p.address(bound, httpPortOffset), advertised)
}

func (p clusterPlan) clientConfig() string {
	var endpoints []string
	for _, host := range p.hosts {
		endpoints = append(endpoints, p.address(host, grpcPortOffset))
	}
	return clientConfig(endpoints, certificateConfig)
}

const certificateConfig = "tls-cert: $CONFIG_DIR/client.pem\ntls-key: $CONFIG_DIR/client.key\n"

// clientConfig returns the settings of a client, which end with those for its identity.
func clientConfig(endpoints []string, identity string) string {
	var list strings.Builder
	for _, endpoint := range endpoints {
		fmt.Fprintf(&list, "  - %q\n", endpoint)
	}
	return fmt.Sprintf(`# How commands such as lockd lock and lockd status reach the cluster. $CONFIG_DIR is the directory of this file.
endpoints:
%stls-ca: $CONFIG_DIR/member-ca.pem
%s`, &list, identity)
}
