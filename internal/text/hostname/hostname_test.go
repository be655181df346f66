package hostname_test

import (
	"net/url"
	"testing"

	"github.com/tesd/tesd/internal/text/hostname"
)

// TestIsSecure checks that plain HTTP counts as secure only if the host is certainly this machine.
func TestIsSecure(t *testing.T) {
	for address, want := range map[string]bool{
		"https://n1.example":          true,
		"http://localhost:8001":       true,
		"http://LOCALHOST":            true,
		"http://127.9.9.9":            true,
		"http://[::1]:8001":           true,
		"http://[::ffff:127.0.0.1]":   true,
		"http://n1.example":           false,
		"http://localhost.example":    false,
		"http://n1.localhost":         false,
		"http://127.0.0.1.example":    false,
		"http://localhost@n1.example": false,
		"http://0.0.0.0":              false,
		"http://":                     false,
		"ftp://localhost":             false,
	} {
		u, err := url.Parse(address)
		if err != nil {
			t.Fatal(err)
		}
		if got := hostname.IsSecure(u); got != want {
			t.Errorf("IsSecure(%s) = %t, want %t", address, got, want)
		}
	}
}
