package upload_test

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestRegistryOfTheArchive checks that an archive goes to the announced registry, or with a warning
// to one that it names itself.
func TestRegistryOfTheArchive(t *testing.T) {
	const (
		none = `"access": "public"`
		lost = "would go to " + ofUser + " instead of " + house
	)
	own := field("registry", house)
	runChoices(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`}, map[string]choiceCase{
		"a lost registry": {config: own, packed: none, wantRefusal: lost},
		"a lost registry with a $ in its password": {
			config: field("registry", "https://ada:pa$word@house.example/"), packed: none, wantRefusal: "would go to " + ofUser,
		},
		"a lost scope": {config: field("@co:registry", house), packed: none, wantRefusal: lost},
		"a root that npm misses for pnpm": {
			files:  files{"pnpm-lock.yaml": "", ".npmrc": "registry=" + house, "packages/a/.npmrc": ""},
			config: own, packed: none, wantRefusal: lost,
		},

		"an added registry":  {packed: own, want: house, wantWarning: "Give packages/a/package.json"},
		"another registry":   {config: field("registry", mirror), packed: own, want: house, wantWarning: "instead of " + mirror},
		"npm stages for Bun": {files: files{"bun.lockb": "", "home/.npmrc": ""}, stages: true, packed: own, want: house},
		"an unknown default": {files: files{"home/.npmrc": ""}, config: own, packed: none, want: "the default registry", wantWarning: "Keep"},

		"the settings name it too": {files: files{".npmrc": "registry=" + house}, config: own, packed: none, want: house},
		"a scope beats it":         {files: files{".npmrc": "@co:registry=" + mirror}, packed: own, want: mirror},
		"Bun gets a flag":          {files: files{"bun.lockb": ""}, config: own, packed: none, want: house},
		"the source has chosen against Lerna": {
			files: files{"lerna.json": "{" + own + "}"}, config: field("registry", ofUser), packed: none, want: ofUser,
		},
	})
}

// unchanged is a publishConfig that names no registry.
const unchanged = `"access": "public"`

// TestAnswerThatDiffers checks what tesd does if Bun or pnpm names another registry than predicted.
// It refuses only if the repository has chosen the predicted one, or if the package would become
// public.
func TestAnswerThatDiffers(t *testing.T) {
	testenv.SkipUnlessWide(t)
	bun := func(answer string, more ...string) []string {
		return append(more, "BUN_VERSION=1.5.0", "ANSWER="+answer)
	}
	const differs = "Bun reads its settings differently"
	chosen := files{".npmrc": "registry=" + house}
	cases := map[string]choiceCase{
		"no answer":        {files: chosen, environ: bun(""), want: house},
		"a masked answer":  {files: chosen, environ: bun(mirror + "***/"), want: house},
		"another spelling": {files: chosen, environ: bun("https://ada:pw@HOUSE.example:443/a/%2E%2E"), want: house},
		"a login at the end": {
			files: files{"bunfig.toml": "install.scopes.co = '" + house + ":_authToken=secret'"}, environ: bun(house), want: house,
		},
		"two public addresses": {files: files{".npmrc": "registry=" + yarnsPublic}, environ: bun(npmsPublic), want: yarnsPublic},

		"an unknown default":        {files: files{"home/.npmrc": ""}, environ: bun(house), want: house},
		"a variable in bunfig.toml": {files: files{"bunfig.toml": "install.registry = '$HOUSE'"}, environ: bun(house), want: house},
		"a variable in .npmrc":      {files: files{".npmrc": "registry=https://${HOST}/npm"}, environ: bun(house), want: house},

		"the archive names it": {files: chosen, packed: field("registry", mirror), environ: bun(mirror), want: mirror, wantWarning: "Give"},
		"a longer path":        {files: chosen, environ: bun(house + "owner"), want: house + "owner", wantWarning: differs},
		"half a segment":       {files: files{".npmrc": "registry=" + house + "own"}, environ: bun(house + "owner"), wantRefusal: differs},

		"chosen in .npmrc":      {files: chosen, environ: bun(mirror), wantRefusal: "would go to " + mirror + " instead of " + house},
		"chosen in bunfig.toml": {files: files{"bunfig.toml": "install.scopes.co = '" + house + "'"}, environ: bun(mirror), wantRefusal: differs},
		"chosen in lerna.json":  {files: files{"lerna.json": "{" + field("registry", ofUser) + "}"}, environ: bun(mirror), wantRefusal: differs},
		"chosen in pnpm-workspace.yaml": {
			files:   files{"package.json": `{"private": true}`, "pnpm-workspace.yaml": "packages: [packages/*]\nregistry: " + house},
			environ: []string{"PNPM_VERSION=12.0.0", "ANSWER=" + mirror}, wantRefusal: `set "@co:registry" in .npmrc`,
		},
		"the public registry":  {environ: bun(npmsPublic), wantRefusal: differs},
		"public, without npm":  {environ: bun("https://registry.npmjs.example/", "NPM_DEFAULT="), wantRefusal: differs},
		"chosen by the user":   {environ: bun(mirror), want: mirror, wantWarning: differs},
		"named for other uses": {files: files{".npmrc": "# registry=" + ofUser + "\n@x:registry=" + ofUser}, environ: bun(mirror), want: mirror, wantWarning: differs},

		"a rerun": {files: chosen, isSpent: true, environ: bun(mirror), wantRefusal: "without a commit, put @co:registry=" + house},
		"a rerun with the job's file": {
			files: chosen, isSpent: true, environ: bun(mirror, "NPM_CONFIG_USERCONFIG=job.npmrc"), wantRefusal: "its login into job.npmrc",
		},
		"a rerun whose checkout names the answer": {
			files: files{".npmrc": "@co:registry=" + mirror}, config: field("@co:registry", house), packed: field("@co:registry", house),
			isSpent: true, environ: bun(mirror), wantRefusal: "without a commit, pack the packages yourself",
		},
		"a listed version": {files: chosen, isSpent: true, environ: bun(mirror, `LISTED="1.0.0"`), want: house},
	}
	for _, version := range []string{"10.34.0", "11.0.0-rc.1", "13.0.0-rc.1", "13.0.0"} {
		cases["pnpm "+version+" is not asked"] = choiceCase{
			files: files{"pnpm-lock.yaml": ""}, environ: []string{"PNPM_VERSION=" + version, "ANSWER=" + npmsPublic}, want: ofUser,
		}
	}
	for _, version := range []string{"1.1.0", "2.0.0", ""} {
		cases["Bun "+version+" is not asked"] = choiceCase{environ: []string{"BUN_VERSION=" + version, "ANSWER=" + npmsPublic}, want: ofUser}
	}
	for name, c := range cases {
		c.packed = cmp.Or(c.packed, unchanged)
		cases[name] = c
	}
	runChoices(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`, "bun.lockb": ""}, cases)
}

// TestSettingScope checks that tesd follows npm's setting "scope", which selects the registry of
// every package whose own scope has none.
func TestSettingScope(t *testing.T) {
	testenv.SkipUnlessWide(t)
	const setting = "scope=@town\n@town:registry=" + mirror + "\n"
	own := field("registry", house)
	runChoices(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`, ".npmrc": setting}, map[string]choiceCase{
		"the user's default":   {packed: unchanged, want: mirror, wantWarning: "In every package that it covers, set publishConfig.registry"},
		"publishConfig":        {config: own, packed: own, wantRefusal: `setting "scope"`},
		"a rerun":              {config: own, packed: own, isSpent: true, wantRefusal: "npm_config_scope=@none"},
		"the package's scope":  {files: files{".npmrc": setting + "@co:registry=" + house}, packed: unchanged, want: house},
		"a scope without one":  {files: files{".npmrc": "scope=@town"}, packed: unchanged, want: ofUser},
		"pnpm 12 needs no npm": {files: files{"pnpm-lock.yaml": ""}, environ: []string{"PNPM_VERSION=12.0.0"}, packed: unchanged, want: ofUser},
	})
}

// TestFinishingWithoutCommit checks, with the real tools, that the advice for a refused rerun
// brings the package to the announced registry.
func TestFinishingWithoutCommit(t *testing.T) {
	testenv.SkipUnlessLong(t)
	manifest := func(config, more string) string {
		return fmt.Sprintf(`{"name": "NAME", "version": "1.0.0", "publishConfig": {%s}%s}`, config, more)
	}
	own := field("registry", "URL/house/")
	stripped := files{"a/plain.json": manifest("", ""), "a/package.json": manifest(own, `, "scripts": {"prepack": "cp plain.json package.json"}`)}
	ofScope := files{"a/package.json": manifest(field("@co:registry", "URL/house/"), "")}
	for _, c := range []struct {
		situation, tool, name string
		files                 files
	}{
		{situation: "a lost registry", tool: "npm", name: "@co/a", files: stripped},
		{situation: "a lost registry", tool: "pnpm", name: "a", files: stripped},
		{situation: "a lost registry", tool: "pnpm10", name: "a", files: stripped},
		{situation: "a lost registry", tool: "yarn", name: "a", files: stripped},
		{
			situation: "the setting scope", tool: "npm", name: "a",
			files: files{"a/package.json": manifest(own, ""), ".npmrc": "scope=co\n@co:registry=URL/user/"},
		},
		{
			situation: ".env", tool: "bun", name: "a",
			files: files{"a/package.json": manifest("", ""), ".npmrc": "registry=URL/house/", ".env": "NPM_CONFIG_REGISTRY=URL/user/"},
		},
		{situation: "a scope in publishConfig", tool: "pnpm11.22", name: "@co/a", files: ofScope},
		{situation: "a scope in publishConfig", tool: "bun1.3", name: "@co/a", files: ofScope},
	} {
		t.Run(c.situation+" with "+c.tool, func(t *testing.T) {
			r := newRegistries(t, c.tool, c.name, "")
			r.write(files{"package.json": `{"private": true, "workspaces": ["a"]}`})
			r.write(c.files)
			r.sh("repo", r.setUp)
			rerun := func() error {
				r.write(c.files)
				b := r.batch(r.index.Environ, artifactsOf(t, r.dir+"/repo")...)
				b.IsSpent = true
				if err := cmp.Or(b.Check(t.Context()), b.pack()); err != nil {
					return err
				}
				return b.upload(upload.Options{Rerun: true})
			}

			refusal := rerun()
			wantError(t, refusal, "without a commit")
			setting := strings.TrimSuffix(regexp.MustCompile(`\S+=\S+`).FindString(refusal.Error()), ".")
			if strings.Contains(refusal.Error(), "into ~/.npmrc") {
				r.sh(".", "echo "+setting+" >> ~/.npmrc")
			} else {
				r.index.Environ = append(r.index.Environ, setting)
			}
			r.wantRequest("PUT house", rerun())
		})
	}
}
