package upload_test

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLoginOfOldBun checks that Bun 1.3, which keeps the login of the general registry, is given
// the token of the package's own registry, or is not started. The manifest names house.
func TestLoginOfOldBun(t *testing.T) {
	const (
		general = "registry=" + mirror + "\n//mirror.example/:_authToken=general\n"
		refusal = "would go to " + house + " with the login of another registry"
	)
	useFakeManagers(t)
	for name, c := range map[string]struct {
		files       files
		environ     []string
		wantToken   string // in BUN_CONFIG_TOKEN
		wantRefusal string
	}{
		"no token of its own":      {wantRefusal: refusal},
		"an unknown version":       {environ: []string{"BUN_VERSION=hello"}, wantRefusal: refusal},
		"a token of another path":  {files: files{".npmrc": "//house.example/lab/:_authToken=lab"}, wantRefusal: refusal},
		"an unset variable":        {files: files{".npmrc": "//house.example/:_authToken=${T}"}, wantRefusal: refusal},
		".npmrc beats bunfig.toml": {files: files{"bunfig.toml": "install.registry = '" + house + "'"}, wantRefusal: refusal},
		"a token of its own":       {files: files{"~/.npmrc": general + "//house.example/:_authToken=own"}, wantToken: "own"},
		"one in a variable":        {files: files{".npmrc": "//house.example/:_authToken=${T}"}, environ: []string{"T=own"}, wantToken: "own"},

		"the general registry":      {files: files{".npmrc": "registry=" + house}},
		"the same in bunfig.toml":   {files: files{"~/.npmrc": "", "bunfig.toml": "install.registry = '" + house + "'"}},
		"the registry of the scope": {files: files{".npmrc": "@co:registry=" + house}},
		"the user's token variable": {environ: []string{"NPM_CONFIG_TOKEN=t"}},
		"a newer Bun":               {environ: []string{"BUN_VERSION=1.4.0"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := checkoutCase{files: c.files, environ: append([]string{"BUN_VERSION=1.3.14", "ANSWER=" + house}, c.environ...)}.
				open(t, files{"package.json": publishing("registry", house), "bun.lockb": "", "~/.npmrc": general})

			errs := []error{b.check(), b.LookUp(t.Context())[0].Err, b.pack(), b.upload(upload.Options{})}

			if c.wantRefusal != "" {
				for _, err := range errs {
					wantError(t, err, c.wantRefusal)
				}
				if got := b.requests(); got != "" {
					t.Errorf("got the calls\n%swant none", got)
				}
				return
			}
			must(t, cmp.Or(errs...))
			token := ""
			if i := slices.IndexFunc(b.lastEnv, func(pair string) bool { return strings.HasPrefix(pair, "BUN_CONFIG_TOKEN=") }); i >= 0 {
				_, token, _ = strings.Cut(b.lastEnv[i], "=")
			}
			if token != c.wantToken {
				t.Errorf("the upload gets the token %q, want %q", token, c.wantToken)
			}
		})
	}
}

// TestRealBunKeepsLoginsApart checks that the package's registry never sees the login of the
// general one, whichever step comes first. With a token of its own, it gets the upload.
func TestRealBunKeepsLoginsApart(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for name, c := range map[string]struct {
		program                        string
		byVariable, sameHost, hasToken bool
	}{
		"Bun 1.2":                              {program: "bun1.2", hasToken: true},
		"Bun 1.3":                              {program: "bun1.3", hasToken: true},
		"Bun 1.3 without a token":              {program: "bun1.3"},
		"Bun 1.3 with a variable":              {program: "bun1.3", byVariable: true, hasToken: true},
		"Bun 1.3 with a variable and no token": {program: "bun1.3", byVariable: true},
		"Bun 1.3 with another path":            {program: "bun1.3", sameHost: true, hasToken: true},
		"Bun 1.3 with a path and no token":     {program: "bun1.3", sameHost: true},
		"the current Bun":                      {program: "bun", hasToken: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRegistries(t, c.program, "a", "")
			server := r.index
			if !c.sameHost {
				server = indextest.EmptyNPM(t)
			}
			var uploads atomic.Int32
			server.Intercept(func(_ http.ResponseWriter, request *http.Request) (answered bool) {
				if login := request.Header.Get("Authorization"); login != "Bearer own" {
					t.Errorf("%s %s has the login %q", request.Method, request.URL, login)
				}
				if request.Method == http.MethodPut {
					uploads.Add(1)
				}
				return false
			})
			address, config := server.URL+"/own/", ""
			if c.byVariable {
				r.index.Environ = append(r.index.Environ, "NPM_CONFIG_REGISTRY="+address)
			} else {
				config = field("registry", address)
			}
			if c.hasToken {
				r.sh(".", "echo "+strings.TrimPrefix(address, "http:")+":_authToken=own >> ~/.npmrc")
			}
			r.write(files{"package.json": `{"name": "a", "version": "1.0.0", "publishConfig": {` + config + `}}`})
			r.sh("repo", r.setUp)
			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)

			errs := []error{b.LookUp(t.Context())[0].Err, b.check(), b.pack(), b.upload(upload.Options{})}

			if !c.hasToken {
				for _, err := range errs {
					wantError(t, err, "with the login of another registry")
				}
			} else if err := cmp.Or(errs...); err != nil || uploads.Load() != 1 {
				t.Errorf("got %d uploads and the error %v; want one", uploads.Load(), err)
			}
		})
	}
}
