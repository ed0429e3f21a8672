package hostnames

import (
	"context"
	"net"
)

// resolve asks the system's resolver. Before a name loses its addresses, it makes sure that the name is gone: Go's
// resolver asks for each search domain and address family, and one "no such host" can hide that the query which
// matters has failed.
func (d *Dialer) resolve(ctx context.Context, name string) ([]string, error) {
	addresses, err := net.DefaultResolver.LookupHost(ctx, name)
	if isNotFound(err) && d.hasAddresses(name) {
		return resolveStrictly(ctx, name)
	}
	return addresses, err
}

func (d *Dialer) hasAddresses(name string) bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	h := d.hosts[name]
	return h != nil && len(h.answer.addresses) > 0
}

// resolveStrictly fails at the first timeout, socket error or SERVFAIL. StrictErrors does not cover REFUSED, nor the C
// library's resolver. The families are asked in turn, because even with it one's error can replace the other's.
func resolveStrictly(ctx context.Context, name string) (addresses []string, err error) {
	strict := &net.Resolver{StrictErrors: true, PreferGo: net.DefaultResolver.PreferGo, Dial: net.DefaultResolver.Dial}
	ips, err := strict.LookupIP(ctx, "ip4", name)
	if isNotFound(err) {
		ips, err = strict.LookupIP(ctx, "ip6", name)
	}
	for _, ip := range ips {
		addresses = append(addresses, ip.String())
	}
	return addresses, err
}
