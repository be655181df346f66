package memnet

import (
	"context"
	"net"
	"time"
)

// DNS describes how the name server of a network behaves. With the zero value, it answers at once
// that the address of each name is the host of that name.
type DNS struct {
	Delay   time.Duration       // how long a lookup takes
	Down    bool                // a lookup times out after Delay
	Records map[string][]string // other hosts for a name; with none, the name does not exist
}

// SetDNS changes the name server for the lookups that begin from now on.
func (n *Network) SetDNS(dns DNS) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dns = dns
}

// Lookup returns the hosts that a name stands for.
func (n *Network) Lookup(ctx context.Context, name string) ([]string, error) {
	n.mu.Lock()
	dns := n.dns
	n.mu.Unlock()
	select {
	case <-time.After(dns.Delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	hosts, hasRecord := dns.Records[name]
	switch {
	case dns.Down:
		return nil, &net.DNSError{Name: name, Err: "i/o timeout", IsTimeout: true}
	case !hasRecord:
		return []string{name}, nil
	case len(hosts) == 0:
		return nil, &net.DNSError{Name: name, Err: "no such host", IsNotFound: true}
	}
	return hosts, nil
}
