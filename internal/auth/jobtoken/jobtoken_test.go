package jobtoken_test

import (
	"testing"

	"github.com/tesd/tesd/internal/auth/jobtoken"
)

// TestSource checks that there is no source that would send the job's secret over the network in
// cleartext, or ask for a token without an audience. The test calls none of the sources.
func TestSource(t *testing.T) {
	for name, c := range map[string]struct {
		identity, url string
		want          bool
	}{
		"HTTPS":                      {identity: "github", url: "https://ci.example", want: true},
		"HTTP on loopback":           {identity: "github", url: "http://127.0.0.1", want: true},
		"HTTP to a name":             {identity: "github", url: "http://ci.example"},
		"HTTP to an address":         {identity: "github", url: "http://192.0.2.1"},
		"another scheme on loopback": {identity: "github", url: "ftp://localhost"},
		"an empty audience":          {identity: "github:", url: "https://ci.example"},
	} {
		env := map[string]string{"ACTIONS_ID_TOKEN_REQUEST_URL": c.url, "ACTIONS_ID_TOKEN_REQUEST_TOKEN": "secret"}
		_, err := jobtoken.Source("--identity", c.identity, func(name string) string { return env[name] })
		if (err == nil) != c.want {
			t.Errorf("%s: accepted %t (%v), want %t", name, err == nil, err, c.want)
		}
	}
}
