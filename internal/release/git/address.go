package git

import (
	"net/url"
	"strings"

	"github.com/tesd/tesd/internal/text/lazyregexp"
)

// scpAddress matches the short form of an SSH address, such as git@git.example:acme/ui.git.
var scpAddress = lazyregexp.New(`^(?:[^/@]+@)?([^/:@]{2,}):([^/].*|/[^/].*)$`)

// WebAddress returns the address of a remote's web pages, without credentials. It returns "" for a local path.
func WebAddress(remote string) string {
	if m := scpAddress.FindStringSubmatch(remote); m != nil {
		remote = "ssh://" + m[1] + "/" + strings.TrimPrefix(m[2], "/")
	}
	u, err := url.Parse(remote)
	if err != nil || u.Host == "" || u.Scheme == "file" {
		return ""
	}
	web := url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(strings.TrimRight(u.Path, "/"), ".git")}
	if u.Scheme != "http" && u.Scheme != "https" { // the port is that of another protocol
		web.Scheme, web.Host = "https", strings.TrimSuffix(u.Host, ":"+u.Port())
	}
	return web.String()
}
