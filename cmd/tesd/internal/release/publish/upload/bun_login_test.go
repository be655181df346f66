package upload_test

import (
	"cmp"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestLoginOfOldBun checks when tesd expects Bun 1.3 to send the general registry's login to the
// host in publishConfig.
func TestLoginOfOldBun(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const (
		leak    = "Use Bun 1.5 or later"
		general = "registry=" + ofUser + "\n"
		token   = "//user.example/:_authToken=secret\n"
	)
	user := func(npmrc string) files { return files{"home/.npmrc": npmrc} }
	cases := map[string]choiceCase{
		"a token":             {wantRefusal: leak},
		"a login of its own":  {files: user(general + token + "//house.example/:_authToken=other"), wantRefusal: leak},
		"a password":          {files: user(general + "//user.example/:_auth=c2VjcmV0"), wantRefusal: leak},
		"in the address":      {files: user("registry=https://ada:secret@user.example/"), wantRefusal: leak},
		"the public registry": {files: user("//registry.npmjs.example/:_authToken=secret"), wantRefusal: leak},
		"in bunfig.toml": {
			files: files{"home/.npmrc": "", "bunfig.toml": "install.registry = {url = '" + mirror + "', token = 'secret'}"}, wantRefusal: leak,
		},
		"from .env": {files: files{".npmrc": "//user.example/:_authToken=${T}", "home/.npmrc": general, ".env": "T=secret"}, wantRefusal: leak},

		"a token without an address": {files: files{"home/.npmrc": "", "bunfig.toml": "install.registry = {token = 'secret'}"}, want: house},

		"no login":                 {files: user(general), want: house},
		"a login of a third host":  {files: user(general + "//mirror.example/:_authToken=secret"), want: house},
		"one token for both hosts": {files: user(general + token + "//house.example/:_authToken=secret"), want: house},
		"one host":                 {files: user("registry=" + house + "all/\n//house.example/all/:_authToken=secret"), want: house},
		"the project's registry":   {files: files{".npmrc": "registry=" + house}, want: house},
		"a scope's registry":       {files: files{".npmrc": "@co:registry=" + house}, want: house},
		"a token variable":         {environ: []string{"NPM_CONFIG_TOKEN=t"}, want: house},
		"a token variable in .env": {files: files{".env": "BUN_CONFIG_TOKEN=t"}, want: house},
		"a newer Bun":              {environ: []string{"BUN_VERSION=1.4.0"}, want: house},
		"the default, spelled out": {
			files:  user("//registry.npmjs.example/:_authToken=secret"),
			config: field("registry", "https://registry.npmjs.example"), want: "https://registry.npmjs.example",
		},
	}
	for name, c := range cases {
		c.config = cmp.Or(c.config, field("registry", house))
		c.environ = append([]string{"BUN_VERSION=1.3.14"}, c.environ...)
		cases[name] = c
	}
	runChoices(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`, "bun.lockb": "", "home/.npmrc": general + token}, cases)
}

// TestRealBunKeepsLoginsApart checks that the host in publishConfig never sees the login of the
// general registry, whichever step comes first. The version that the refusal advises uploads with
// the host's own login.
func TestRealBunKeepsLoginsApart(t *testing.T) {
	testenv.SkipUnlessLong(t)
	for program, isRefused := range map[string]bool{"bun1.2": true, "bun1.3": true, "bun": false} {
		t.Run(program, func(t *testing.T) {
			other := indextest.EmptyNPM(t)
			var uploads atomic.Int32
			other.Intercept(func(_ http.ResponseWriter, r *http.Request) (answered bool) {
				if login := r.Header.Get("Authorization"); login != "Bearer own" {
					t.Errorf("%s %s has the login %q", r.Method, r.URL, login)
				}
				if r.Method == http.MethodPut {
					uploads.Add(1)
				}
				return false
			})
			r := newRegistries(t, program, "a", strings.TrimPrefix(other.URL, "http:")+"/:_authToken=own\n")
			r.write(files{"package.json": `{"name": "a", "version": "1.0.0", "publishConfig": {` + field("registry", other.URL) + `}}`})
			r.sh("repo", r.setUp)
			b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)

			errs := []error{b.LookUp(t.Context())[0].Err, b.Check(t.Context()), b.pack(), b.upload(upload.Options{})}

			if isRefused {
				for _, err := range errs {
					wantError(t, err, "Use Bun 1.5 or later")
				}
			} else if err := cmp.Or(errs...); err != nil || uploads.Load() != 1 {
				t.Errorf("got %d uploads and the error %v; want one", uploads.Load(), err)
			}
		})
	}
}
