// Package hostname tells from the text of a host whether it is this machine. It never asks DNS, whose
// answer could change before the connection is made.
package hostname

import (
	"net/netip"
	"net/url"
	"strings"
)

// IsLoopback reports whether a host, without a port or brackets, is localhost or a loopback address.
func IsLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero address, which is not loopback
	return ip.IsLoopback() || strings.ToLower(host) == "localhost"
}

// IsSecure reports whether nobody on the network can read or change a request to a URL.
func IsSecure(u *url.URL) bool {
	return u.Scheme == "https" || u.Scheme == "http" && IsLoopback(u.Hostname())
}
