package indextest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/loopback"
	"github.com/tesd/tesd/internal/test/testenv"
)

// verdaccioConfig has no uplinks, so that no request leaves the machine.
const verdaccioConfig = `storage: ./storage
auth: {htpasswd: {file: ./htpasswd}}
packages: {"**": {access: $all, publish: $authenticated}}
max_body_size: 100mb
web: {enable: false}
log: {type: stdout, format: pretty, level: warn}
`

// NPM starts verdaccio, an npm registry, for npm, pnpm, Yarn and Bun.
func NPM(t testing.TB) *Index { return SharedNPM(t)(t) }

// SharedNPM is like [NPM] for several subtests, because verdaccio is slow to start. The indexes that the function returns
// have the same packages, but each has its own address, interceptor and home folders.
func SharedNPM(t testing.TB) func(testing.TB) *Index {
	testenv.Need(t, "verdaccio")
	backend := &url.URL{Scheme: "http", Host: startVerdaccio(t)}
	token := addUser(t, backend.String())
	return func(t testing.TB) *Index { return npmIndex(t, token, httputil.NewSingleHostReverseProxy(backend)) }
}

// EmptyNPM starts an npm registry that accepts every upload and keeps none. It needs no verdaccio.
func EmptyNPM(t testing.TB) *Index {
	return npmIndex(t, "npm-token-of-the-test", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		if r.Method != http.MethodPut {
			w.WriteHeader(http.StatusNotFound)
		}
		io.WriteString(w, "{}")
	}))
}

// ReleasedNPM starts an npm registry that has version 1.0.0 of every package. It lists the versions
// that are uploaded to it, but keeps no archives, so it needs almost no CPU time.
func ReleasedNPM(t testing.TB) *Index {
	var mu sync.Mutex
	uploads := make(map[string][]string)
	return npmIndex(t, "npm-token-of-the-test", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := strings.TrimPrefix(r.URL.Path, "/")
		var upload struct{ Versions map[string]any }
		json.NewDecoder(r.Body).Decode(&upload) // a look-up has no body
		mu.Lock()
		uploads[name] = slices.AppendSeq(uploads[name], maps.Keys(upload.Versions))
		listed := append([]string{"1.0.0"}, uploads[name]...)
		mu.Unlock()

		versions := make(map[string]any)
		for _, v := range listed {
			versions[v] = map[string]any{"name": name, "version": v, "dist": map[string]string{"tarball": "http://" + r.Host + "/none.tgz"}}
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(map[string]any{
			"name": name, "versions": versions, "dist-tags": map[string]string{"latest": listed[len(listed)-1]},
			"username": "ada", // for /-/whoami
		})
	}))
}

func npmIndex(t testing.TB, token string, registry http.Handler) *Index {
	x := serve(t, token, registry)
	npmrc := fmt.Sprintf("registry=%s/\nupdate-notifier=false\naudit=false\nfund=false\n", x.URL)
	yarnrc := fmt.Sprintf("npmRegistryServer: %s\nunsafeHttpWhitelist: [127.0.0.1]\nenableTelemetry: false\nnodeLinker: node-modules\n", x.URL) +
		"networkSettings: {127.0.0.1: {httpProxy: ''}}\n"
	environ := func(npmrc, yarnrc string) []string {
		return append(newHome(t, map[string]string{".npmrc": npmrc, ".yarnrc.yml": yarnrc}),
			"npm_config_registry="+x.URL+"/", "pnpm_config_registry="+x.URL+"/", "pnpm_config_update_notifier=false", "YARN_NPM_REGISTRY_SERVER="+x.URL)
	}
	x.LoggedOut = environ(npmrc, yarnrc)
	x.Environ = environ(npmrc+strings.TrimPrefix(x.URL, "http:")+"/:_authToken="+token+"\n", yarnrc+"npmAuthToken: '"+token+"'\n")
	return x
}

// startVerdaccio returns the address of a new server once it listens.
func startVerdaccio(t testing.TB) string {
	config := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(config, []byte(verdaccioConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	ports, err := loopback.Claim(1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ports.Release)
	address := ports.Addresses[0]
	cmd := exec.Command("verdaccio", "--config", config, "--listen", address)
	cmd.Env = testenv.Confine(t, filepath.Dir(config))
	testenv.Serve(t, cmd, address)
	return address
}

// addUser returns the token of a new user.
func addUser(t testing.TB, registry string) string {
	req, err := http.NewRequest(http.MethodPut, registry+"/-/user/org.couchdb.user:ada", strings.NewReader(`{"name": "ada", "password": "for the test"}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var user struct{ Token string }
	if err := json.NewDecoder(resp.Body).Decode(&user); err != nil || user.Token == "" {
		t.Fatalf("verdaccio gave no token: %s, %v", resp.Status, err)
	}
	return user.Token
}
