package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/cluster"
	"github.com/tesd/tesd/cmd/tesd/internal/cli"
)

// This file handles listen addresses and advertised addresses.

// advertise sets the default advertised raft address.
func (o *options) advertise() {
	if o.cluster.RaftAddress != "" {
		return
	}
	o.cluster.RaftAddress = o.cluster.RaftListen
	host, _, _ := net.SplitHostPort(o.cluster.RaftListen)
	for _, p := range o.cluster.Peers {
		if p.ID == o.cluster.NodeID && isEverywhere(host) {
			o.cluster.RaftAddress = p.Address
		}
	}
}

// withHost replaces a wildcard host in address with the host of other.
func withHost(address, other string) string {
	host, port, _ := net.SplitHostPort(address)
	if !isEverywhere(host) {
		return address
	}
	host, _, _ = net.SplitHostPort(other)
	return net.JoinHostPort(host, port)
}

// isEverywhere reports whether host is a wildcard.
func isEverywhere(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return host == "" || ip.IsUnspecified()
}

func advertisedRaft(s string) (string, error) {
	if err := cluster.CheckAddress(s); err != nil {
		return "", errors.New("not host:port, with a port from 1 to 65535")
	}
	if host, _, _ := net.SplitHostPort(s); isEverywhere(host) {
		return "", errors.New("is a wildcard address; give the address that the other nodes dial")
	}
	return s, cli.CheckValue(s)
}

// advertisedHTTP parses host:port or a URL without a path.
func advertisedHTTP(s string) (string, error) {
	if !strings.Contains(s, "://") {
		return advertisedRaft(s)
	}
	origin, err := parseOrigin(s)
	if err != nil {
		return "", err
	}
	_, err = advertisedRaft(hostPort(origin))
	return origin, err
}

func origins(s string) (all []string, err error) {
	if s == "none" { // an empty value would bring back the remembered one
		return nil, nil
	}
	for part := range strings.SplitSeq(s, ",") {
		origin, err := parseOrigin(strings.TrimSpace(part))
		if err != nil {
			return nil, fmt.Errorf("%q: %w", part, err)
		}
		all = append(all, origin)
	}
	return all, nil
}

// parseOrigin parses a URL that has no more than a scheme, a host and a port.
func parseOrigin(s string) (string, error) {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.TrimSuffix(s, "/") != u.Scheme+"://"+u.Host {
		return "", errors.New("not a URL such as https://n1.example or http://10.0.0.1:8001, without a path")
	}
	return u.Scheme + "://" + u.Host, nil
}

// hostPort returns the address to dial for an origin or an address.
func hostPort(s string) string {
	u, err := url.Parse(s)
	if err != nil || u.Host == "" {
		return s
	}
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return net.JoinHostPort(u.Hostname(), port)
}

// isLoopback reports whether a listen address resolves only to loopback addresses.
func isLoopback(ctx context.Context, address string, lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)) (bool, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return false, errors.New("not host:port")
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return false, errors.New("the port is not a number from 0 to 65535")
	}
	if host == "" {
		return false, nil
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().IsLoopback(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	found, err := lookup(ctx, "ip", host)
	if err != nil {
		return false, fmt.Errorf("looking up the host: %w", err)
	}
	isOther := func(ip netip.Addr) bool { return !ip.Unmap().IsLoopback() }
	return len(found) > 0 && !slices.ContainsFunc(found, isOther), nil
}
