// Package dial connects to a host that may have several addresses. The client and the nodes share it.
//
// A [net.Dialer] has one timeout for the lookup and all addresses together. A short one fails
// behind a slow name server, and a long one is spent on the first silent address. So this package
// separates the lookup from the connections, and leaves each connection to a net.Dialer.
package dial

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// headStart is how long an address is tried before the next one joins it. Package net gives IPv6
// the same head start over IPv4.
const headStart = 300 * time.Millisecond

// A Dialer looks up a host and races its addresses, as RFC 8305 describes.
type Dialer struct {
	// Lookup returns the IP addresses of a host in order of preference.
	Lookup func(ctx context.Context, host string) ([]string, error)

	// Connect connects to one IP address and port, within a time limit of its own.
	Connect func(ctx context.Context, address string) (net.Conn, error)
}

// Dial connects to an address of the form host:port. Its errors are like those of a [net.Dialer].
func (d Dialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !IsName(host) {
		return d.Connect(ctx, address)
	}
	ips, err := d.Lookup(ctx, host)
	if err == nil && len(ips) == 0 {
		err = &net.AddrError{Err: "no suitable address found", Addr: host}
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return d.race(ctx, alternateFamilies(ips), port)
}

// IsName reports whether a host needs a lookup, unlike an IP address.
func IsName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

// alternateFamilies returns the addresses with IPv6 and IPv4 taking turns, so that a family that
// does not work costs only one head start. Each family keeps its order.
func alternateFamilies(ips []string) []string {
	isV6 := func(ip string) bool { return strings.Contains(ip, ":") }
	var ordered, others []string
	for _, ip := range ips {
		if isV6(ip) == isV6(ips[0]) {
			ordered = append(ordered, ip)
		} else {
			others = append(others, ip)
		}
	}
	for i, ip := range others {
		ordered = slices.Insert(ordered, min(2*i+1, len(ordered)), ip)
	}
	return ordered
}

// An outcome is the result of connecting to the address at an index.
type outcome struct {
	index int
	conn  net.Conn
	err   error
}

// race returns the first connection that succeeds, or the error of the first address. It tries the
// next address whenever one has failed or has had its head start.
func (d Dialer) race(ctx context.Context, ips []string, port string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	returned := make(chan struct{})
	defer close(returned)

	outcomes := make(chan outcome)
	try := func(index int) {
		conn, err := d.Connect(ctx, net.JoinHostPort(ips[index], port))
		select {
		case outcomes <- outcome{index: index, conn: conn, err: err}:
		case <-returned:
			if err == nil {
				conn.Close()
			}
		}
	}
	errs := make([]error, len(ips))
	for started := 0; slices.Contains(errs, nil); {
		if started < len(ips) {
			go try(started)
			started++
		}
		select {
		case o := <-outcomes:
			if o.err == nil {
				return o.conn, nil
			}
			errs[o.index] = o.err
		case <-time.After(headStart):
		}
	}
	return nil, errs[0]
}
