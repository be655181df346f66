package testenv

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

// Confine returns the whole environment for a program that must reach no host but 127.0.0.1, such as a package manager.
// It has none of the user's settings or credentials. Its proxy refuses each request and fails the test, so a program that
// falls back to a public server never reaches that server.
func Confine(t testing.TB, home string) []string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a program has tried to reach %s", r.Host)
		http.Error(w, "tests stay on loopback", http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)

	realHome, _ := os.UserHomeDir() // the managers of toolchains keep them there
	environ := []string{
		"HOME=" + home, "PATH=" + os.Getenv("PATH"), "DO_NOT_TRACK=1",
		"RUSTUP_HOME=" + cmp.Or(os.Getenv("RUSTUP_HOME"), filepath.Join(realHome, ".rustup")),
		"PYENV_ROOT=" + cmp.Or(os.Getenv("PYENV_ROOT"), filepath.Join(realHome, ".pyenv")),
	}
	for _, name := range []string{
		"http_proxy", "https_proxy", "all_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY",
		"npm_config_proxy", "npm_config_https_proxy", "pnpm_config_http_proxy", "pnpm_config_https_proxy",
		"YARN_HTTP_PROXY", "YARN_HTTPS_PROXY", "CARGO_HTTP_PROXY", "PIP_PROXY",
	} {
		environ = append(environ, name+"="+proxy.URL)
	}
	// Yarn has no such variable. It needs an exception in the networkSettings of .yarnrc.yml.
	for _, name := range []string{"no_proxy", "NO_PROXY", "npm_config_noproxy", "pnpm_config_no_proxy"} {
		environ = append(environ, name+"=127.0.0.1")
	}
	return environ
}
