package upload_test

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

// TestNewPackageNeedsAccess checks that the first upload of a scoped package to the public index is
// refused unless something says who may see it.
func TestNewPackageNeedsAccess(t *testing.T) {
	useFakeManagers(t)
	const needsAccess = "cannot upload @co/a: a new package with a scope needs an access"
	isNew := []string{"SAYS=E404", "STATUS=1"}
	for name, c := range map[string]struct {
		checkoutCase
		isProposed bool
	}{
		"nothing says it":      {environ: isNew, wantRefusal: needsAccess},
		"in a proposal":        {environ: isNew, isProposed: true, wantRefusal: needsAccess},
		"after a merge":        {environ: isNew, isMerge: true, wantRefusal: needsAccess},
		"tagged, but unlisted": {environ: isNew, hasRelease: true, wantRefusal: needsAccess},

		"the manifest":                  {environ: isNew, files: files{"package.json": publishing("access", "restricted")}},
		"the variable":                  {environ: append(slices.Clip(isNew), "npm_config_access=restricted")},
		"the .npmrc":                    {environ: isNew, files: files{".npmrc": "access=public"}},
		"the user's .npmrc":             {environ: isNew, files: files{"~/.npmrc": "access=public"}},
		"the settings of pnpm":          {environ: isNew, files: files{"pnpm-workspace.yaml": "access: public"}},
		"a release that has begun":      {environ: isNew, isSpent: true, wantRefusal: "run the command again with npm_config_access=restricted"},
		"a private index":               {environ: isNew, files: files{"package.json": publishing("registry", house)}},
		"a listed package":              {environ: []string{`SAYS={"versions": ["0.9.0"]}`}},
		"hidden from the proposing job": {environ: isNew, hasRelease: true, isProposed: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.flags = []string{"public"}
			b := c.open(t, files{"package.json": packageJSON})
			b.Packages[0].HasRelease = c.hasRelease
			if c.isProposed {
				b.Phase = upload.Proposed
			}
			must(t, b.Locate(t.Context()))

			err := b.CheckRejections(t.Context())

			if c.wantRefusal == "" {
				must(t, err)
			} else {
				wantError(t, err, c.wantRefusal)
			}
		})
	}
}

// TestAccessOfNPMRC checks that a package manager which ignores that setting gets it as a flag, but
// not for a package that may be restricted on purpose.
func TestAccessOfNPMRC(t *testing.T) {
	useFakeManagers(t)
	for name, c := range map[string]struct {
		environ  []string
		wantFlag bool
	}{
		"a new package":    {environ: []string{"SAYS=E404", "STATUS=1"}, wantFlag: true},
		"a listed package": {environ: []string{`SAYS={"versions": ["0.9.0"]}`}},
	} {
		t.Run(name, func(t *testing.T) {
			given := checkoutCase{environ: c.environ, flags: []string{"public"}}
			b := given.open(t, files{"package.json": packageJSON, ".npmrc": "access=public", "pnpm-lock.yaml": ""})
			must(t, b.Locate(t.Context()))
			must(t, b.pack())
			var args []string
			b.execute = func(cmd *exec.Cmd) error {
				args = append(args, cmd.Args...)
				return nil
			}

			must(t, b.upload(upload.Options{}))

			if slices.Contains(args, "--access=public") != c.wantFlag {
				t.Errorf("got the arguments %q, want --access=public: %t", args, c.wantFlag)
			}
		})
	}
}
