package upload_test

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// The two parts of the refusal of untracked files. Each is followed by its files.
const (
	readyLine   = "\n  generated: "
	mayBeSecret = "move them out of the package: "
)

// runBuilds is [runCases] for cases that may go to the public index, and are all packed.
func runBuilds(t *testing.T, base files, cases map[string]checkoutCase) {
	for name, c := range cases {
		c.flags = []string{"public"}
		if c.built == nil {
			c.built = files{}
		}
		cases[name] = c
	}
	runCases(t, base, cases)
}

// TestManifestNamesIgnoredFiles checks that an archive may have an ignored file if package.json
// points at it, or into its ignored folder.
func TestManifestNamesIgnoredFiles(t *testing.T) {
	dist := files{"dist/a.js": "1", "dist/deep/b.js": "2"}
	with := func(fields string) files { return files{"package.json": packageWith(fields)} }
	cases := map[string]checkoutCase{
		"nothing names them": {built: dist, wantRefusal: readyLine + `["dist"]`},
		"a tracked file":     {files: files{"a.js": ""}},
		"an unpacked file":   {built: files{"a.log": "1"}, unpacked: []string{"a.log"}},

		"the folder in files":         {files: with(`"files": ["dist"]`), built: dist},
		"a pattern in it":             {files: with(`"files": ["./dist/**/*.js"]`), built: dist},
		"the file in files":           {files: with(`"files": ["a.log"]`), built: files{"a.log": "1"}},
		"nested exports":              {files: with(`"exports": {".": {"import": ["./dist/a.js"]}}`), built: dist},
		"a map of programs":           {files: with(`"bin": {"a": "dist/a.js"}`), built: dist},
		"module in publishConfig":     {files: with(`"publishConfig": {"module": "dist/a.js"}`), built: dist},
		"a wildcard":                  {files: with(`"files": ["*", "*.log"]`), built: files{"a.log": "1"}, wantRefusal: readyLine + `["**/*.log"]`},
		"a folder with a longer name": {files: with(`"files": ["distant"]`), built: dist, wantRefusal: readyLine},
		"a tracked parent": {
			files: files{"package.json": packageWith(`"files": ["src"]`), "src/a.js": ""},
			built: files{"src/a.log": "1"}, wantRefusal: readyLine + `["src/a.log"]`,
		},
		"a member": {
			files: files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": packageWith(`"files": ["dist"]`)},
			built: files{"a/dist/a.js": "1", "a/a.log": "2"}, wantRefusal: readyLine + `["a/a.log"]`,
		},

		"a bundled dependency": {built: files{"node_modules/b/index.js": "1"}},
	}
	for _, name := range []string{"main", "module", "types", "typings", "browser", "bin", "man", "exports"} {
		cases["the field "+name] = checkoutCase{files: with(field(name, "./dist/a.js")), built: dist}
	}
	runBuilds(t, files{"package.json": packageJSON, ".gitignore": "dist\n*.log\nnode_modules"}, cases)
}

// TestUntrackedFilesNeedNames checks that a file needs a name even if git does not ignore it, and
// that a folder without tracked files counts like an ignored one.
func TestUntrackedFilesNeedNames(t *testing.T) {
	npm := func(fields string) files { return files{"package.json": packageWith(fields), "lib/a.js": "0"} }
	crate, python := files{"Cargo.toml": cargoTOML}, files{"pyproject.toml": pyproject}
	out := files{"out/a.js": "1", "out/deep/b.js": "2"}
	runBuilds(t, nil, map[string]checkoutCase{
		"a .env file":          {files: npm(`"main": "lib/a.js"`), built: files{".env": "1"}, wantRefusal: mayBeSecret + ".env\n"},
		"a named folder":       {files: npm(`"main": "out/a.js"`), built: out},
		"an unnamed folder":    {files: npm(`"main": "lib/a.js"`), built: out, wantRefusal: readyLine + `["out"]`},
		"the advice works":     {files: npm(`"main": "lib/a.js"`), built: out, generated: []string{"out"}},
		"beside tracked files": {files: npm(`"files": ["lib"]`), built: files{"lib/b.js": "1"}, wantRefusal: readyLine + `["lib/b.js"]`},
		"a changed file":       {files: npm(`"files": ["lib"]`), built: files{"lib/a.js": "1"}},
		"a new changelog":      {files: npm(`"files": ["lib"]`), built: files{"NEWS.md": "1"}, prepared: []string{"NEWS.md"}},
		"in a crate":           {files: crate, built: files{"login.toml": "1"}, wantRefusal: readyLine + `["login.toml"]`},
		"modules in a crate":   {files: crate, built: files{"node_modules/b/a.js": "1"}, wantRefusal: readyLine + `["node_modules"]`},
		"what Cargo writes":    {files: crate, built: files{"Cargo.lock": "1"}, inArchive: files{"Cargo.toml.orig": "2"}},
		"in a source archive":  {files: python, built: files{"login.toml": "1"}, wantRefusal: readyLine + `["login.toml"]`},
		"what uv writes":       {files: python, built: files{"uv.lock": "1", "a.egg-info/PKG-INFO": "2"}},
	})
}

// TestRemovedFilesNeedNames checks that a file which only the archive has is judged as if a hook
// had left it in the work tree, unless the package manager may have added it.
func TestRemovedFilesNeedNames(t *testing.T) {
	const hook = "[tool.hatch.build.hooks.custom]\n"
	npm, login := files{"package.json": packageWith(`"files": ["dist"]`), "a.js": "text"}, files{"login.json": "1"}
	runBuilds(t, files{".gitignore": "dist\n*.log"}, map[string]checkoutCase{
		"an ignored file":         {files: npm, inArchive: files{"a.log": "1"}, wantRefusal: readyLine + `["a.log"]`},
		"another file":            {files: npm, inArchive: login, wantRefusal: readyLine + `["login.json"]`},
		"a named folder":          {files: npm, inArchive: files{"dist/a.js": "1"}},
		"a copy":                  {files: npm, inArchive: files{"b.js": "text"}},
		"a README and a license":  {files: npm, inArchive: files{"README.md": "1", "LICENSE.BSD": "2"}},
		"a hoisted dependency":    {files: npm, inArchive: files{"node_modules/b/index.js": "1"}},
		"by the packed manifest":  {files: npm, inArchive: files{"package.json": packageWith(`"main": "out/a.js"`), "out/a.js": "1"}},
		"a hook of Python":        {files: files{"pyproject.toml": pyproject + hook}, inArchive: login, wantRefusal: readyLine + `["login.json"]`},
		"the files of a backend":  {files: files{"pyproject.toml": pyproject + hook}, inArchive: files{"setup.cfg": "1", ".gitignore": "2"}},
		"a backend without hooks": {files: files{"pyproject.toml": pyproject}, inArchive: files{"moved/a.py": "1"}},
	})
}

// TestLinksAreFollowed checks that a file behind a tracked link is judged by what the link leads to.
func TestLinksAreFollowed(t *testing.T) {
	useFakeManagers(t)
	c := checkoutCase{flags: []string{"public"}, unpacked: []string{"shared"}, inArchive: files{"shared/a.rs": "1"}}
	b := c.open(t, files{"a/Cargo.toml": cargoTOML + "include = ['shared/**']", "shared/a.rs": "1", ".gitignore": "*.log", "Cargo.toml": "[workspace]\nmembers = ['a']"})
	must(t, os.Symlink("../shared", filepath.Join(b.root, "a/shared")))
	b.commit(".")
	b.write(files{"shared/old.log": "2"})
	b.open(b.Packages)

	must(t, b.pack())

	c.inArchive["shared/old.log"] = "2"
	wantError(t, b.pack(), mayBeSecret+"a/shared/old.log\n")
}

// TestPrivateKeysNeedTheirPaths checks that only a tracked file with the same key, or an exact path
// in publish.generated, admits a private key.
func TestPrivateKeysNeedTheirPaths(t *testing.T) {
	const refusal = "have a private key that no tracked file has: "
	key := func(end string) string {
		return "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat("M", 64) + "\n" + end + "\n-----END PRIVATE KEY-----\n"
	}
	inDist := files{"dist/a.pem": key("one")}
	runBuilds(t, files{"package.json": packageWith(`"files": ["dist", "dist/a.pem"]`), ".gitignore": "dist"}, map[string]checkoutCase{
		"the manifest names it":   {built: inDist, wantRefusal: refusal + "dist/a.pem. "},
		"generated has a pattern": {built: inDist, generated: []string{"dist", "*.pem"}, wantRefusal: refusal},
		"generated has its path":  {built: inDist, generated: []string{"./dist/a.pem"}},
		"a begun release":         {built: inDist, isSpent: true, isAccepted: true, environ: []string{"STATUS=1"}, wantRefusal: "with --generated"},
		"a bundle of a tracked key": {
			files: files{"test/a.pem": key("one")}, unpacked: []string{"test/a.pem"}, built: files{"dist/a.js": strconv.Quote(key("one"))},
		},
		"another key that starts alike": {files: files{"a.pem": key("two")}, built: inDist, wantRefusal: refusal + "dist/a.pem. "},
		"written into a tracked file":   {files: files{"a.js": ""}, built: files{"a.js": key("one")}, wantRefusal: refusal + "a.js. "},
	})
}

// TestReadyLineAllowsNoKey checks that the advice for unnamed files does not have the path of a key.
func TestReadyLineAllowsNoKey(t *testing.T) {
	useFakeManagers(t)
	b := checkoutCase{flags: []string{"public"}}.open(t, files{"package.json": packageJSON})
	must(t, b.Locate(t.Context()))
	b.write(files{"a.pem": "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat("M", 64)})

	err := b.pack()

	if wantError(t, err, "a private key"); err != nil && strings.Contains(err.Error(), readyLine) {
		t.Errorf("got a ready line in %v", err)
	}
}

// TestOtherManifestsNameIgnoredFiles checks the same for Cargo and for Python's build backends.
func TestOtherManifestsNameIgnoredFiles(t *testing.T) {
	const hatch = "[build-system]\nbuild-backend = 'hatchling.build'\n"
	version := files{"a/_version.py": "1"}
	python := func(more string) files { return files{"pyproject.toml": pyproject + more, "a/__init__.py": ""} }
	cases := map[string]checkoutCase{
		"a crate":          {files: files{"Cargo.toml": cargoTOML}, built: files{"gen/a.rs": "1"}, wantRefusal: readyLine + `["gen"]`},
		"Cargo's include":  {files: files{"Cargo.toml": cargoTOML + "include = ['/gen']"}, built: files{"gen/a.rs": "1"}},
		"Cargo's own file": {files: files{"Cargo.toml": cargoTOML}, built: files{"Cargo.lock": "1"}},

		"a version file":            {files: python(""), built: version, wantRefusal: readyLine + `["a/_version.py"]`},
		"an ignored import package": {files: python(""), built: files{"gen/__init__.py": "1"}, wantRefusal: readyLine + `["gen"]`},
		"the files of setuptools":   {files: python(""), built: files{"a.egg-info/SOURCES.txt": "1"}},
		"MANIFEST.in":               {files: files{"pyproject.toml": pyproject, "MANIFEST.in": "graft gen"}, built: files{"gen/a.c": "1"}},
	}
	for name, settings := range map[string]string{
		"hatch-vcs":           hatch + "[tool.hatch.build.hooks.vcs]\nversion-file = 'a/_version.py'",
		"Hatch's artifacts":   hatch + "[tool.hatch.build]\nartifacts = ['a/_version.py']",
		"Hatch's include":     hatch + "[tool.hatch.build.targets.sdist]\ninclude = ['/a/_version.py']",
		"setuptools-scm":      "[tool.setuptools_scm]\nversion_file = 'a/_version.py'",
		"its older key":       "[tool.setuptools_scm]\nwrite_to = 'a/_version.py'",
		"Poetry's include":    "[tool.poetry]\ninclude = [{path = 'a/_version.py'}]",
		"uv's source-include": "[tool.uv.build-backend]\nsource-include = ['a/_version.py']",
		"Flit's include":      "[tool.flit.sdist]\ninclude = ['a/_version.py']",
		"maturin's include":   "[tool.maturin]\ninclude = [{path = 'a/_version.py', format = 'sdist'}]",
		"the includes of PDM": "[tool.pdm.build]\nincludes = ['a/_version.py']",
	} {
		cases[name] = checkoutCase{files: python(settings), built: version}
	}
	runBuilds(t, files{".gitignore": "gen\n_version.py\nCargo.lock\n*.egg-info"}, cases)
}

// TestGeneratedNamesIgnoredFiles checks which files an entry of publish.generated admits.
func TestGeneratedNamesIgnoredFiles(t *testing.T) {
	deep := files{"src/deep/a.map": "1"}
	runBuilds(t, files{"package.json": packageJSON, ".gitignore": "*.map"}, map[string]checkoutCase{
		"the path":                   {built: deep, generated: []string{"./src/deep/a.map"}},
		"a folder":                   {built: deep, generated: []string{"src"}},
		"a pattern from the root":    {built: deep, generated: []string{"src/*/*.map"}},
		"a wildcard without a slash": {built: deep, generated: []string{"*.map"}},
		"a path with brackets":       {built: files{"[id].map": "1"}, generated: []string{"[id].map"}},
		"a plain name":               {built: deep, generated: []string{"a.map"}, wantRefusal: readyLine + `["a.map", "src/deep/a.map"]`},
		"a pattern at another depth": {built: deep, generated: []string{"deep/*.map"}, wantRefusal: readyLine},
	})
}

// TestEnvFileNeedsItsPath checks that only its exact path admits an ignored .env file, and that no
// ready line offers it.
func TestEnvFileNeedsItsPath(t *testing.T) {
	env := files{"dist/.env.local": "1"}
	const refusal = mayBeSecret + "dist/.env.local\n"
	runBuilds(t, files{"package.json": packageWith(`"files": ["dist"]`), ".gitignore": "dist\n.env\nnode_modules"}, map[string]checkoutCase{
		"in a named folder":           {built: env, wantRefusal: refusal},
		"under patterns":              {built: env, generated: []string{"dist", "*", "dist/.env*", ".env.local"}, wantRefusal: refusal},
		"in a bundled dependency":     {built: files{"node_modules/b/.env": "1"}, wantRefusal: mayBeSecret + "node_modules/b/.env\n"},
		"a copy of a tracked file":    {files: files{"example": "1"}, built: files{".env": "1"}, wantRefusal: mayBeSecret + ".env\n"},
		"one that a hook has removed": {inArchive: env, wantRefusal: refusal},
		"its path in generated":       {built: env, generated: []string{"dist/.env.local"}},
		"its path in the manifest":    {files: files{"package.json": packageWith(`"files": ["dist/.env.local"]`)}, built: env},
		"a tracked one":               {files: files{".env.example": "1"}},
		"a name that only starts so":  {built: files{"dist/.environment.js": "1"}},
	})
}

// TestHarmlessFilesNeedNoName checks that an ignored file is accepted if it can hold no secret of
// its own, and only then.
func TestHarmlessFilesNeedNoName(t *testing.T) {
	cases := map[string]checkoutCase{
		"declarations and their map":     {files: files{"a.js": ""}, built: files{"a.d.ts": "1", "a.d.ts.map": "2"}},
		"declarations of modules":        {files: files{"a.mjs": "", "b.cjs": ""}, built: files{"a.d.mts": "1", "b.d.cts": "2"}},
		"those of another kind":          {files: files{"a.js": ""}, built: files{"a.d.mts": "1"}, wantRefusal: readyLine},
		"those in another folder":        {files: files{"a.js": ""}, built: files{"gen/a.d.ts": "1"}, wantRefusal: readyLine},
		"those of an untracked file":     {built: files{"a.js": "", "a.d.ts": "1"}, wantRefusal: readyLine + `["a.d.ts", "a.js"]`},
		"those of an unpacked file":      {files: files{"a.js": ""}, unpacked: []string{"a.js"}, built: files{"a.d.ts": "1"}, wantRefusal: readyLine},
		"a map of the JavaScript itself": {files: files{"a.js": ""}, built: files{"a.js.map": "1"}, wantRefusal: readyLine},

		"a copy of a packed file":     {files: files{"a.js": "text"}, built: files{"gen/b.js": "text"}},
		"another text of that size":   {files: files{"a.js": "text"}, built: files{"gen/a.js": "next"}, wantRefusal: readyLine},
		"a copy of an untracked file": {built: files{"README.md": "text", "gen/README.md": "text"}, wantRefusal: readyLine},
		"a copy of an unpacked file": {
			files: files{"notes.md": "text"}, unpacked: []string{"notes.md"}, built: files{"gen/README.md": "text"}, wantRefusal: readyLine,
		},
	}
	for _, name := range []string{"README.md", "docs/readme.rst", "LICENSE", "LICENCE.txt", "LICENSE-MIT", "NOTICE", "CHANGELOG.md"} {
		cases["a copy of "+name] = checkoutCase{files: files{name: "text"}, unpacked: []string{name}, built: files{"gen/copy": "text"}}
	}
	runBuilds(t, files{"package.json": packageJSON, ".gitignore": "gen\n*.d.*\n*.map"}, cases)
}

// TestAdviceForIgnoredFiles checks that the ready line has only what this run has built, and that a
// rerun does not refuse what the index already has.
func TestAdviceForIgnoredFiles(t *testing.T) {
	const byFlag = "TESD_GENERATED:\n  --generated 'a b.log' --generated new.log"
	old, built := files{"old.log": "1"}, files{"new.log": "2", "a b.log": "3"}
	listed := []string{`SAYS=["1.0.0"]`}
	runBuilds(t, files{"package.json": packageJSON, ".gitignore": "*.log\ngen"}, map[string]checkoutCase{
		"an old file is to be moved":      {untracked: old, built: built, wantRefusal: mayBeSecret + "old.log\n"},
		"the line has only the new files": {untracked: old, built: built, wantRefusal: readyLine + `["a b.log", "new.log"]`},
		"the line keeps the setting":      {built: built, generated: []string{"a*"}, wantRefusal: readyLine + `["a*", "new.log"]`},
		"a rewritten file is built":       {untracked: old, built: files{"old.log": "2"}, wantRefusal: readyLine + `["old.log"]`},
		"a file in an old folder":         {untracked: files{"gen/key": "1"}, wantRefusal: mayBeSecret + "gen/key\n"},
		"a begun release":                 {built: built, isSpent: true, wantRefusal: byFlag},
		"a merge":                         {built: built, isMerge: true, wantRefusal: byFlag},
		"a rerun of a listed version":     {untracked: old, environ: listed, isSpent: true, isAccepted: true},
		"a first run of a listed version": {untracked: old, environ: listed, wantRefusal: mayBeSecret},
		"a rerun that cannot ask":         {untracked: old, environ: []string{"STATUS=1"}, isSpent: true, wantRefusal: mayBeSecret},
	})
}

// TestAdviceLastsButAdmitsNoSecret checks that the ready line has a folder or a pattern, so that it
// covers the next build, unless that would also cover a file that this build has not written.
func TestAdviceLastsButAdmitsNoSecret(t *testing.T) {
	chunks := files{"gen/a-1f.js": "1", "gen/deep/b.js": "2"}
	const eachChunk = readyLine + `["gen/a-1f.js", "gen/deep/b.js"]`
	texts := files{"locale/de/a.mo": "1", "locale/fr/a.mo": "2"}
	const eachText = readyLine + `["locale/de/a.mo", "locale/fr/a.mo"]`
	asking := func(entry string) files {
		return files{"package.json": packageWith(`"files": ["` + entry + `"]`), "locale/de/a.po": "", "locale/fr/a.po": ""}
	}
	key := files{"gen/key": "secret"}
	manyAndKey := files{"gen/z.pem": "secret"}
	for _, name := range "abcdefghijkl" {
		manyAndKey["gen/"+string(name)+".js"] = "1"
	}
	ignoring := func(rules, entry string) files {
		return files{".gitignore": rules, "package.json": packageWith(`"files": ["` + entry + `"]`), "conf/README": ""}
	}
	runBuilds(t, files{"package.json": packageJSON, ".gitignore": "gen\n*.mo\n*.key\n.venv\nlocal.json"}, map[string]checkoutCase{
		"a new folder":            {built: chunks, wantRefusal: readyLine + `["gen"]`},
		"its files are shown":     {built: chunks, wantRefusal: "has written gen/a-1f.js, gen/deep/b.js."},
		"a folder as a flag":      {built: chunks, isSpent: true, wantRefusal: "  --generated gen"},
		"a rebuilt folder":        {untracked: chunks, built: chunks, wantRefusal: readyLine + `["gen"]`},
		"a key beside the folder": {untracked: files{"a.key": "secret"}, built: chunks, wantRefusal: readyLine + `["gen"]`},
		"a key in the folder":     {untracked: key, built: chunks, wantRefusal: eachChunk},
		"an unpacked key in it":   {untracked: key, unpacked: []string{"gen/key"}, built: chunks, wantRefusal: eachChunk},
		"a key in a rebuilt one":  {untracked: files{"gen/key": "secret", "gen/a-1f.js": "1"}, built: chunks, wantRefusal: eachChunk},
		"a built .env file in it": {built: files{"gen/.env": "secret", "gen/a.js": "1"}, wantRefusal: readyLine + `["gen/a.js"]`},
		"all files of a folder":   {files: files{".gitignore": "/gen/*"}, built: chunks, wantRefusal: readyLine + `["gen"]`},
		"a tracked file in it": {
			files: files{".gitignore": "gen/*\n!gen/.gitkeep", "gen/.gitkeep": ""}, built: chunks, wantRefusal: readyLine + `["gen"]`,
		},
		"a tracked file and a key in it": {
			files: files{".gitignore": "gen/*\n!gen/.gitkeep", "gen/.gitkeep": ""}, untracked: key, built: files{"gen/a.js": "1"},
			wantRefusal: readyLine + `["gen/a.js"]`,
		},
		"a folder that git allows": {built: texts, wantRefusal: eachText},
		"a folder in such a one":   {built: files{"out/gen/a.js": "1"}, wantRefusal: readyLine + `["out/gen"]`},
		"a folder with a wildcard": {files: files{".gitignore": "*]"}, built: files{"[id]/a.js": "1"}, wantRefusal: readyLine + `["./\\[id\\]"]`},
		"a name with a wildcard": {
			untracked: files{"gen/d.js": "secret"}, built: files{"gen/[id].js": "1"}, wantRefusal: readyLine + `["./gen/\\[id\\].js"]`,
		},
		"an escaped name works":           {built: files{"gen/[id].js": "1"}, generated: []string{`./gen/\[id\].js`}},
		"a key among many files is shown": {built: manyAndKey, wantRefusal: "more; gen/z.pem."},

		"a pattern":                {files: asking("*.mo"), built: texts, wantRefusal: readyLine + `["**/*.mo"]`},
		"a pattern with folders":   {files: asking("locale/*/*.mo"), built: texts, wantRefusal: readyLine + `["locale/*/*.mo"]`},
		"a rebuilt pattern":        {files: asking("*.mo"), untracked: texts, built: texts, wantRefusal: readyLine + `["**/*.mo"]`},
		"an old match elsewhere":   {files: asking("*.mo"), untracked: files{".venv/b.mo": "3"}, built: texts, wantRefusal: readyLine + `["locale/**/*.mo"]`},
		"an old match among them":  {files: asking("*.mo"), untracked: files{"locale/b.mo": "3"}, built: texts, wantRefusal: eachText},
		"only git has the pattern": {files: asking("locale"), built: texts, wantRefusal: eachText},
		"only the manifest has it": {files: asking("*.json"), built: files{"local.json": "1"}, wantRefusal: readyLine + `["local.json"]`},
		"a pattern for all files":  {files: asking("*"), built: texts, wantRefusal: eachText},
		"a pattern for the top folder": {
			files: ignoring("*.json\n!package.json", "./*.json"), untracked: files{"conf/key.json": "secret"},
			built: files{"schema.json": "1"}, wantRefusal: readyLine + `["./*.json"]`,
		},
		"git has the pattern for other files": {
			files: ignoring("schema.json\nsecrets/*.json", "**/*.json"), built: files{"schema.json": "1"}, wantRefusal: readyLine + `["schema.json"]`,
		},
		"git has a narrower pattern": {
			files: ignoring("conf/*.json", "**/*.json"), built: files{"conf/a.json": "1"}, wantRefusal: readyLine + `["conf/*.json"]`,
		},
		"git has the pattern for one depth": {
			files: ignoring("conf/*/*.json", "conf/**/*.json"), built: files{"conf/a/b.json": "1"}, wantRefusal: readyLine + `["conf/*/*.json"]`,
		},
		"a folder that ignores itself": {
			files: files{".gitignore": ""}, built: files{"gen/.gitignore": "*", "gen/a-1f.js": "1"}, wantRefusal: readyLine + `["gen"]`,
		},
		"a pattern of one member": {
			files: files{"package.json": `{"private": true, "workspaces": ["a"]}`, "a/package.json": packageWith(`"files": ["*.mo"]`)},
			built: files{"a/de.mo": "1"}, wantRefusal: readyLine + `["a/**/*.mo"]`,
		},
	})
}

// TestFileFromTheFutureIsNotBuilt checks that a wrong clock puts no secret into the ready line.
func TestFileFromTheFutureIsNotBuilt(t *testing.T) {
	useFakeManagers(t)
	c := checkoutCase{flags: []string{"public"}, untracked: files{"gen/key": "secret"}}
	b := c.open(t, files{"package.json": packageJSON, ".gitignore": "gen"})
	must(t, b.Locate(t.Context()))
	must(t, os.Chtimes(filepath.Join(b.root, "gen/key"), time.Time{}, time.Now().Add(time.Hour)))
	b.write(files{"gen/a.js": "1"})

	err := b.pack()

	wantError(t, err, readyLine+`["gen/a.js"]`)
}

// TestIgnoredFileInSubmodule checks that a file needs a name if a submodule ignores it.
func TestIgnoredFileInSubmodule(t *testing.T) {
	useFakeManagers(t)
	b := checkoutCase{flags: []string{"public"}}.open(t, files{"package.json": packageJSON})
	b.write(files{".gitmodules": "", "vendor/.gitignore": "*.key", "vendor/a.js": "", "vendor/old.key": "1"})
	b.commit("vendor")
	b.commit(".")
	b.open(b.Packages)

	err := b.pack()

	wantError(t, err, mayBeSecret+"vendor/old.key\n")
	if err != nil && strings.Contains(err.Error(), readyLine) {
		t.Errorf("got %v, want no ready line", err)
	}

	b.checkout.Generated = []string{"vendor/old.key"}
	must(t, b.pack())
}
