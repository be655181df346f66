package upload

import (
	"net/url"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// Some indexes take a token in the path of their address, so tesd prints no path that it has not
// found in a committed file.

// addressWithPath matches an address that goes on after its host. npm also prints addresses without
// a scheme, as in //npm.example/house/:_authToken.
var addressWithPath = lazyregexp.New(`([^/]|^)//(?:[^/\s]*@)?([\w.:\[\]-]+)(?:/[^\s"'<>)` + "`" + `]|\?)[^\s"'<>)` + "`" + `]*`)

// withoutPaths cuts each address in a text after its host: https://npm.example/TOKEN/npm/ becomes
// https://npm.example/….
func withoutPaths(text string) string {
	return addressWithPath.ReplaceAllString(text, "$1//$2/…")
}

// notePath makes [Checkout.printable] hide the path of an address even if it appears without its
// host, as it does in the errors of Poetry.
func (c *Checkout) notePath(address string) {
	u, err := url.Parse(address)
	if err != nil || strings.Trim(u.Path, "/") == "" {
		return
	}
	c.paths.Store(strings.TrimSuffix(u.EscapedPath(), "/"), true)
}

// printable returns the output of a package manager without the paths of addresses.
func (c *Checkout) printable(output string) string {
	output = withoutPaths(output)
	for path := range c.paths.Range {
		output = strings.ReplaceAll(output, path.(string), "/…")
	}
	return output
}
