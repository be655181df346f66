package upload_test

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
)

const unstated = "no committed file names the index of these packages"

// TestOrderOfStatements checks that only the most specific statement counts. Unless a case says
// otherwise, npm would send @co/a to the public index.
func TestOrderOfStatements(t *testing.T) {
	const namesHouse = "but tesd.yaml names " + house + " for it"
	var (
		public  = []string{"public"}
		ofScope = files{".npmrc": "@co:registry=" + house}
		// This variable beats the committed file, and sends the scope to the public index.
		redirected = []string{"npm_config_@co:registry=" + npmsPublic}
	)
	runCases(t, files{"package.json": packageJSON, "~/.npmrc": "registry=" + npmsPublic}, map[string]checkoutCase{
		"no statement":            {wantRefusal: unstated},
		"the exact name":          {indexes: indexes{"public": {"@co/a"}}, want: npmsPublic},
		"only another package":    {indexes: indexes{"public": {"@co/ab", "a"}}, wantRefusal: unstated},
		"a star across the scope": {indexes: indexes{"public": {"*"}}, want: npmsPublic},
		"a star within the scope": {indexes: indexes{"public": {"@c*"}}, want: npmsPublic},
		"two patterns that tie":   {indexes: indexes{"public": {"@co*"}, house: {"*o/a"}}, wantRefusal: "names " + house},
		"two equal statements":    {indexes: indexes{"public": {"@co/a"}, house: {"@co/a"}}, want: npmsPublic},

		"the manifest alone": {files: files{"package.json": publishing("registry", house)}, want: house},
		"the manifest beats the name": {
			files:   files{"package.json": publishing("registry", house)},
			environ: redirected, indexes: indexes{"public": {"@co/a"}},
			wantRefusal: "npm would send @co/a to " + npmsPublic + ", but package.json names " + house,
		},
		"the manifest's scope beats its registry": {
			files: files{"package.json": packageWith(`"publishConfig": {"registry": "` + mirror + `", "@co:registry": "` + house + `"}`)},
			want:  house,
		},
		"the name beats a longer pattern": {indexes: indexes{house: {"@co/a"}, "public": {"@co/{a,b,c}"}}, wantRefusal: namesHouse},
		"the longer pattern refuses":      {indexes: indexes{house: {"@co/*"}, "public": {"*"}}, wantRefusal: namesHouse},
		"the longer pattern allows":       {indexes: indexes{house: {"*"}, "public": {"@co/*"}}, want: npmsPublic},

		"a scope in .npmrc": {files: ofScope, want: house},
		"that scope beats a shorter pattern": {
			files: ofScope, environ: redirected, indexes: indexes{"public": {"@co*"}}, wantRefusal: "but .npmrc names " + house,
		},
		"a longer pattern beats that scope": {
			files: ofScope, environ: redirected, indexes: indexes{"public": {"@co/a*"}}, want: npmsPublic,
		},
		"the nearest .npmrc with the scope": {
			files: files{
				"package.json": `{"private": true, "workspaces": ["a"]}`, ".npmrc": "@co:registry=" + mirror,
				"a/package.json": packageJSON, "a/.npmrc": "@co:registry=" + house,
			},
			wantRefusal: "would send @co/a to " + mirror + ", but a/.npmrc names " + house,
		},

		"--index for an uncovered package": {flags: []string{mirror, "public"}, want: npmsPublic},
		"--index with another index":       {flags: []string{house}, wantRefusal: unstated},
		"--index for a covered package":    {indexes: indexes{house: {"*"}}, flags: public, wantRefusal: namesHouse},
		"an address overrides no new release": {
			indexes: indexes{house: {"*"}}, flags: []string{npmsPublic}, wantRefusal: namesHouse,
		},
		"an address overrides a begun release": {
			indexes: indexes{house: {"*"}}, flags: []string{npmsPublic}, isSpent: true, want: npmsPublic,
		},
		"only a whole address overrides": {
			indexes: indexes{house: {"*"}}, flags: []string{"public", "public.example", mirror}, isSpent: true,
			wantRefusal: "pass its whole address with --index",
		},
	})
}

// TestWhatIsNoStatement checks that a setting which chooses an index does not thereby state it.
func TestWhatIsNoStatement(t *testing.T) {
	const scope = "@co:registry=" + house
	python := func(more string) files { return files{"pyproject.toml": pyproject + more} }
	runCases(t, nil, map[string]checkoutCase{
		"a general registry":  {files: files{"package.json": packageJSON, ".npmrc": "registry=" + house}, wantRefusal: unstated},
		"the user's .npmrc":   {files: files{"package.json": packageJSON, "~/.npmrc": scope}, wantRefusal: unstated},
		"a comment in .npmrc": {files: files{"package.json": packageJSON, ".npmrc": "# " + scope}, wantRefusal: unstated},
		"public access":       {files: files{"package.json": publishing("access", "public")}, wantRefusal: unstated},
		"an ignored .npmrc": {
			files: files{"package.json": packageJSON, ".gitignore": ".npmrc", ".npmrc": scope}, wantRefusal: unstated,
		},
		"an uncommitted .npmrc": {
			files: files{"package.json": packageJSON}, untracked: files{".npmrc": scope}, wantRefusal: unstated,
		},
		"an uncommitted uv.toml": {
			files: python(""), untracked: files{"uv.toml": "publish-url = '" + house + "'"}, wantRefusal: unstated,
		},
		"an entry of uv": {files: python(uvEntry("house", house)), wantRefusal: unstated},
		"a repository of Poetry": {
			files:       files{"pyproject.toml": withPoetry, "poetry.toml": "repositories.own.url = '" + house + "'"},
			wantRefusal: unstated,
		},
		"Cargo's default registry": {
			files: files{"Cargo.toml": cargoTOML, ".cargo/config.toml": "registry.default = 'own'"}, wantRefusal: unstated,
		},
	})
}

// TestStatementsOfCargoAndPython checks that the manifests of those ecosystems beat a pattern, and
// that every spelling of a Python name is covered.
func TestStatementsOfCargoAndPython(t *testing.T) {
	const (
		toHouse = "publish-url = '" + house + "'\n"
		members = "[tool.uv]\nworkspace.members = ['a']\n"
	)
	var (
		toMirror  = []string{"UV_PUBLISH_URL=" + mirror}
		inRoot    = files{"pyproject.toml": members + toHouse, "a/pyproject.toml": pyproject}
		deepReef  = files{"pyproject.toml": "[project]\nname = 'Deep_Reef'\nversion = '1.0.0'\n"}
		allPublic = indexes{"public": {"*"}}
	)
	runCases(t, nil, map[string]checkoutCase{
		"Cargo's publish": {files: files{"Cargo.toml": cargoTOML + "publish = ['own']"}, want: "own"},
		"one of two registries": {
			files: files{"Cargo.toml": cargoTOML + "publish = ['own', 'lab']"}, environ: []string{"CARGO_REGISTRY_DEFAULT=lab"}, want: "lab",
		},
		"neither of two registries": {
			files: files{"Cargo.toml": cargoTOML + "publish = ['own', 'lab']"}, indexes: allPublic,
			wantRefusal: "cargo would send a to crates-io, but Cargo.toml names lab or own",
		},
		"a registry named public": {files: files{"Cargo.toml": cargoTOML + "publish = ['public']"}, want: "public"},
		"that name does not state the public index": {
			files: files{"Cargo.toml": cargoTOML + "publish = ['public', 'own']"}, wantRefusal: "would send a to crates-io",
		},
		"public does not state the registry of that name": {
			files: files{"Cargo.toml": cargoTOML}, environ: []string{"CARGO_REGISTRY_DEFAULT=public"}, indexes: allPublic,
			wantRefusal: "but tesd.yaml names public",
		},

		"uv's address":   {files: files{"pyproject.toml": pyproject + "[tool.uv]\n" + toHouse}, want: house},
		"one in uv.toml": {files: files{"pyproject.toml": pyproject, "uv.toml": toHouse}, want: house},
		"an address that uv.toml hides": {
			files:   files{"pyproject.toml": pyproject + "[tool.uv]\n" + toHouse, "uv.toml": ""},
			indexes: indexes{"public": {"a"}}, wantRefusal: "uv would send a to PyPI, but pyproject.toml names " + house,
		},
		"a member's address, which uv ignores": {
			files:   files{"pyproject.toml": members, "a/pyproject.toml": pyproject + "[tool.uv]\n" + toHouse},
			indexes: allPublic, wantRefusal: "uv would send a to PyPI, but a/pyproject.toml names " + house,
		},
		"uv's root covers a member": {files: inRoot, want: house},
		"uv's root beats a star": {
			files: inRoot, environ: toMirror, indexes: indexes{mirror: {"*"}}, wantRefusal: "but pyproject.toml names " + house,
		},
		"a name beats uv's root": {files: inRoot, environ: toMirror, indexes: indexes{mirror: {"a"}}, want: mirror},

		"another spelling of a name":    {files: deepReef, indexes: indexes{"public": {"deep.-reef"}, house: {"deep-ree*"}}, want: "PyPI"},
		"another spelling of a pattern": {files: deepReef, indexes: indexes{"public": {"*"}, house: {"DEEP.*"}}, wantRefusal: house},
		"npm has only one spelling": {
			files: files{"package.json": `{"name": "a_b", "version": "1.0.0"}`}, indexes: indexes{"public": {"a-b"}}, wantRefusal: unstated,
		},
	})
}

// TestWhatAnIndexMatches checks that a stated index allows no other one, however alike they look.
func TestWhatAnIndexMatches(t *testing.T) {
	cases := make(map[string]checkoutCase)
	for name, c := range map[string]struct {
		stated, actual string
		matches        bool
	}{
		"the same address":       {stated: house + "npm/", actual: house + "npm/", matches: true},
		"another spelling":       {stated: house + "npm", actual: "https://ada:pw@HOUSE.example:443/a/../n%70m/", matches: true},
		"a longer path":          {stated: house + "npm/", actual: house + "npm/owner/"},
		"a shorter path":         {stated: house + "npm/", actual: house},
		"half a segment":         {stated: house + "own", actual: house + "owner"},
		"another query":          {stated: house + "?repo=a", actual: house + "?repo=b"},
		"another scheme":         {stated: house, actual: "http://house.example/"},
		"another port":           {stated: house, actual: "https://house.example:8443/"},
		"a bare host":            {stated: "House.example", actual: "http://house.example:8080/npm/", matches: true},
		"a host with its port":   {stated: "house.example:8443", actual: "https://house.example:8443/npm/", matches: true},
		"a host at another port": {stated: "house.example:8443", actual: "https://house.example:9443/"},
		"a subdomain":            {stated: "house.example", actual: "https://npm.house.example/"},
		"a longer host":          {stated: "house.example", actual: "https://house.example.test/"},
		"a host as a user":       {stated: "house.example", actual: "https://house.example@mirror.example/"},

		"public":                       {stated: "public", actual: "https://public.example", matches: true},
		"public by its address":        {stated: npmsPublic, actual: npmsPublic, matches: true},
		"a host that resembles public": {stated: "public", actual: "https://registry.npmjs.example/"},
		"a path on the public host":    {stated: "public", actual: npmsPublic + "house/"},
		"a host named public":          {stated: "public", actual: "https://public/"},

		"a variable":          {stated: "https://${HOST}/npm/", actual: house + "npm/", matches: true},
		"only a variable":     {stated: "${HOST}", actual: house, matches: true},
		"another value":       {stated: "https://${HOST}/", actual: mirror},
		"an unset variable":   {stated: house + "${UNSET}", actual: house},
		"only an unset one":   {stated: "${UNSET}", actual: npmsPublic},
		"no name in settings": {stated: "house", actual: house},
	} {
		one := checkoutCase{indexes: indexes{c.stated: {"*"}}, environ: []string{"npm_config_registry=" + c.actual, "HOST=house.example"}}
		if !c.matches {
			one.wantRefusal = "but tesd.yaml names " + c.stated + " for it"
		}
		cases[name] = one
	}
	runCases(t, files{"package.json": packageJSON}, cases)
}

// TestBuildCannotStateAnIndex checks that an archive only goes to an index that was stated before
// the build, whatever the build or a hook does to the settings and to the manifest.
func TestBuildCannotStateAnIndex(t *testing.T) {
	const (
		lost  = "would send @co/a to " + npmsPublic + ", but package.json names " + house
		added = "would send @co/a to " + house + ", but tesd.yaml names public"
	)
	var (
		plain     = files{"package.json": packageJSON}
		own       = files{"package.json": publishing("registry", house)}
		allPublic = indexes{"public": {"*"}}
	)
	runCases(t, files{"package.json": packageJSON, "~/.npmrc": "registry=" + npmsPublic}, map[string]checkoutCase{
		"nothing changes":                {files: own, inArchive: own, want: house},
		"the archive loses its registry": {files: own, inArchive: plain, wantRefusal: lost},
		"the archive loses its scope":    {files: files{"package.json": publishing("@co:registry", house)}, inArchive: plain, wantRefusal: lost},
		"the settings name it too": {
			files: own, untracked: files{".npmrc": "registry=" + house}, unpacked: []string{".npmrc"}, inArchive: plain, want: house,
		},
		"the archive gains a registry":   {indexes: allPublic, inArchive: own, wantRefusal: added},
		"the build edits the manifest":   {indexes: allPublic, built: own, wantRefusal: added},
		"the build writes a scope":       {indexes: allPublic, built: files{".npmrc": "@co:registry=" + house}, wantRefusal: added},
		"--index does not cover that":    {flags: []string{"public"}, built: own, wantRefusal: unstated},
		"the build chooses a stated one": {indexes: indexes{"public": {"@co/a"}, house: {"@co/a"}}, built: own, want: house},
		"Yarn reads what the hooks have left": {
			files: files{".yarnrc.yml": ""}, indexes: allPublic, built: own, inArchive: plain, wantRefusal: added,
		},
		"Bun gets the source's registry as a flag": {
			files: files{"package.json": own["package.json"], "bun.lockb": ""}, environ: []string{"ANSWER="}, inArchive: plain, want: house,
		},
		"npm stages for Bun": {files: files{"bun.lockb": ""}, stages: true, indexes: allPublic, inArchive: own, wantRefusal: added},
		"the build hides an index of uv": {
			files:   files{"package.json": `{"private": true}`, "pyproject.toml": pyproject + uvEntry("house", house)},
			indexes: indexes{"house": {"*"}}, built: files{"uv.toml": ""}, wantRefusal: "uv would send a to PyPI",
		},
	})
}

// TestUnconfirmedIndex checks that if tesd cannot ask pnpm or Bun, a private index must be in a
// setting that every version obeys. The user's .npmrc names the stated index, house.
func TestUnconfirmedIndex(t *testing.T) {
	const cannotAsk = "where it would send @co/a, because it may be a wrapper"
	for tool, lockFile := range map[string]string{"pnpm": "pnpm-lock.yaml", "bun": "bun.lockb"} {
		t.Run(tool, func(t *testing.T) {
			writeFile(t, useFakeManagers(t), tool, "#!/bin/sh\n[ $1 != --version ] || echo 12.0.0\n")
			base := files{"package.json": packageJSON, lockFile: "", "~/.npmrc": "registry=" + house}
			stated := indexes{house: {"*"}}
			for name, c := range map[string]checkoutCase{
				"the user's registry":    {indexes: stated, wantRefusal: "tesd cannot ask this " + tool + " " + cannotAsk},
				"the user's scope":       {files: files{"~/.npmrc": "@co:registry=" + house}, indexes: stated, wantRefusal: cannotAsk},
				"the project's registry": {files: files{".npmrc": "registry=" + house}, indexes: stated, wantRefusal: cannotAsk},
				"the manifest's scope":   {files: files{"package.json": publishing("@co:registry", house)}, wantRefusal: cannotAsk},
				"publishConfig.registry": {files: files{"package.json": publishing("registry", house)}, want: house},
				"the project's scope":    {files: files{".npmrc": "@co:registry=" + house}, want: house},
				"a begun release":        {indexes: stated, isSpent: true, want: house},
				"a public package":       {files: files{"~/.npmrc": "registry=" + npmsPublic}, flags: []string{"public"}, want: npmsPublic},
				"a begun release to an unstated index": {
					indexes: indexes{mirror: {"*"}}, isSpent: true, wantRefusal: "but tesd.yaml names " + mirror,
				},
			} {
				t.Run(name, func(t *testing.T) { c.check(t, c.open(t, base)) })
			}
		})
	}
}

// TestPublicWithoutNPM checks that pnpm or Bun says which index is public if the machine lacks npm.
func TestPublicWithoutNPM(t *testing.T) {
	must(t, os.Remove(filepath.Join(useFakeManagers(t), "npm")))
	for tool, lockFile := range map[string]string{"pnpm": "pnpm-lock.yaml", "bun": "bun.lockb"} {
		for name, c := range map[string]checkoutCase{
			"its default":   {want: npmsPublic},
			"another index": {environ: []string{"ANSWER=" + house}, wantRefusal: "but tesd.yaml names public"},
		} {
			t.Run(tool+"/"+name, func(t *testing.T) {
				c.indexes = indexes{"public": {"*"}}
				c.check(t, c.open(t, files{"package.json": packageJSON, lockFile: ""}))
			})
		}
	}
}

// TestNoRequestBeforeAcceptance checks that no package manager asks an index or uploads to it
// before Locate has accepted that index.
func TestNoRequestBeforeAcceptance(t *testing.T) {
	useFakeManagers(t)
	for tool, base := range map[string]files{
		"npm":    {"package.json": packageJSON},
		"pnpm":   {"package.json": packageJSON, "pnpm-lock.yaml": ""},
		"yarn":   {"package.json": packageJSON, ".yarnrc.yml": ""},
		"bun":    {"package.json": packageJSON, "bun.lockb": ""},
		"cargo":  {"Cargo.toml": cargoTOML},
		"uv":     {"pyproject.toml": pyproject},
		"poetry": {"pyproject.toml": withPoetry},
	} {
		wantSilence := func(t *testing.T, b *batch, reason string) {
			wantError(t, b.LookUp(t.Context())[0].Err, reason)
			wantError(t, b.upload(upload.Options{}), reason)
			wantError(t, b.upload(upload.Options{Rerun: true}), reason)
			if got := b.requests(); got != "" {
				t.Errorf("got the calls\n%swant none", got)
			}
		}
		t.Run(tool+"/not located", func(t *testing.T) {
			b := checkoutCase{flags: []string{"public"}}.open(t, base)

			wantError(t, b.LookUp(t.Context())[0].Err, "has not checked its index")
			if got := b.requests(); got != "" {
				t.Errorf("got the calls\n%swant none", got)
			}

			must(t, b.Locate(t.Context()))
			if l := b.LookUp(t.Context())[0]; l.Err != nil || b.requests() == "" {
				t.Errorf("after Locate, got the error %v and the calls %q; want a look-up", l.Err, b.requests())
			}
		})
		t.Run(tool+"/refused", func(t *testing.T) {
			b := checkoutCase{indexes: indexes{house: {"*"}}, isSpent: true}.open(t, base)

			wantError(t, b.check(), "but tesd.yaml names "+house)
			wantError(t, b.pack(), "but tesd.yaml names "+house)
			wantSilence(t, b, "names another index")
		})
		t.Run(tool+"/already uploaded", func(t *testing.T) {
			b := checkoutCase{isSpent: true}.open(t, base)
			b.Packages[0].SkipsUpload = true

			must(t, errors.Join(b.check(), b.pack()))
			wantSilence(t, b, "no committed file names its index")
		})
	}
}

// TestAdviceForUnstatedIndex checks that the refusal names the index which the package manager
// would use, and advises a commit only if that can still reach the release.
func TestAdviceForUnstatedIndex(t *testing.T) {
	const byFlag = "add --index public to the command, or add public to the variable TESD_INDEX"
	registry := func(address string) []string { return []string{"npm_config_registry=" + address} }
	runCases(t, files{"package.json": packageJSON}, map[string]checkoutCase{
		"the public index":              {wantRefusal: `and everybody may see @co/a, run "tesd init --index public"`},
		"a private index":               {environ: registry(house), wantRefusal: `are right, run "tesd init --index ` + house + `"`},
		"a private path":                {environ: registry(house + "secret/"), wantRefusal: `run "tesd init --index house.example"`},
		"a begun release":               {isSpent: true, wantRefusal: byFlag},
		"a flag that overrides nothing": {environ: registry(house), isSpent: true, wantRefusal: "add --index house.example to"},
		"a merge":                       {isMerge: true, wantRefusal: byFlag},
		"two indexes": {
			files:   files{"Cargo.toml": cargoTOML},
			environ: []string{"CARGO_REGISTRY_DEFAULT=own"}, indexes: indexes{"public": {"old"}},
			wantRefusal: `indexes: {"own": ["a"], "public": ["old", "@co/a"]}`,
		},
	})
}

// TestList checks which packages "tesd init" may list under an index: those that no file covers,
// but as public none whose own settings choose another index. It names the others.
func TestList(t *testing.T) {
	useFakeManagers(t)
	b := checkoutCase{indexes: indexes{"public": {"listed"}}, flags: []string{"public"}}.open(t, files{
		"~/.npmrc":       "registry=" + mirror + "\n@lab:registry=" + house,
		"package.json":   `{"private": true, "workspaces": ["*"]}`,
		"a/package.json": publishing("registry", house),
		"b/package.json": `{"name": "listed", "version": "1.0.0"}`,
		"c/package.json": `{"name": "new", "version": "1.0.0"}`,
		"d/package.json": `{"name": "@lab/new", "version": "1.0.0"}`,
	})
	for index, want := range map[string]upload.Coverage{
		"public": {Names: []string{"new"}, IsInUse: true, Elsewhere: []string{
			"@co/a: publishConfig.registry in a/package.json names " + house, "@lab/new: its settings may choose another index",
		}},
		house: {Names: []string{"new", "@lab/new"}, IsInUse: true, Elsewhere: []string{"listed: publish.indexes in tesd.yaml names public"}},
	} {
		got, err := b.checkout.List(t.Context(), index)

		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("for %s: got %+v and the error %v; want %+v", index, got, err, want)
		}
	}
}

// TestUnknownIndexIsNotListedAsPublic checks that a project with two indexes for uploads is not
// listed as public, which would send it to neither. Nor is its namesake, whose entry would cover
// it.
func TestUnknownIndexIsNotListedAsPublic(t *testing.T) {
	useFakeManagers(t)
	b := checkoutCase{}.open(t, files{
		"pyproject.toml": pyproject + uvEntry("lab", mirror) + uvEntry("own", house),
		"package.json":   `{"name": "a", "version": "1.0.0"}`,
	})

	got, err := b.checkout.List(t.Context(), "public")

	if err != nil || len(got.Names) != 0 || len(got.Elsewhere) != 2 {
		t.Errorf("got %+v and the error %v; want both packages to be left out", got, err)
	}
}
