package archive_test

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

const pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a214614ab2935c943f9e0ff69d22eadbb8f32b1258daaa5e2ca24d17e2393\nsize 12345\n"

// pack returns an archive of the kind that the name implies. files alternates between names and contents.
func pack(t testing.TB, name string, files ...string) []byte {
	var data bytes.Buffer
	var errs []error
	if strings.HasSuffix(name, ".whl") {
		w := zip.NewWriter(&data)
		for i := 0; i < len(files); i += 2 {
			content, err := w.Create(files[i])
			if err == nil {
				_, err = io.WriteString(content, files[i+1])
			}
			errs = append(errs, err)
		}
		errs = append(errs, w.Close())
	} else {
		zipped, _ := gzip.NewWriterLevel(&data, gzip.BestSpeed)
		w := tar.NewWriter(zipped)
		for i := 0; i < len(files); i += 2 {
			errs = append(errs, w.WriteHeader(&tar.Header{Name: "top/" + files[i], Size: int64(len(files[i+1]))}))
			_, err := io.WriteString(w, files[i+1])
			errs = append(errs, err)
		}
		errs = append(errs, w.Close(), zipped.Close())
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

func read(t *testing.T, name string, data []byte) (*archive.Archive, error) {
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, data, 0o666); err != nil {
		t.Fatal(err)
	}
	return archive.Read(t.Context(), file)
}

const noFindings = ""

// wantFindings inspects an archive of kelp 1.0.0. want matches all findings, each after its kind,
// such as "refusal: ". The project has the Python module tools.age and the script locales/de/a.js,
// and its user vouches for the packages Coral_Kit and host.
func wantFindings(t *testing.T, want, name string, files ...string) {
	t.Helper()
	a, err := read(t, name, pack(t, name, files...))
	if err != nil {
		t.Fatal(err)
	}
	a.Project = fstest.MapFS{"src/tools/age.py": {}, "locales/de/a.js": {}, "node_modules/a/a.mjs": {}}
	a.Unchecked = []string{"Coral_Kit", "host"}
	findings := a.Inspect("kelp", "1.0.0")
	var lines []string
	for _, text := range findings.Refusals {
		lines = append(lines, "refusal: "+text)
	}
	for _, text := range findings.Defects {
		lines = append(lines, "defect: "+text)
	}
	if want != "" {
		want += ".*"
	}
	if got := strings.Join(lines, "\n"); !regexp.MustCompile("^" + want + "$").MatchString(got) {
		t.Errorf("%s with %q:\ngot  %s\nwant %s", name, files, got, want)
	}
}

// TestNodePackages checks the findings for an npm archive of kelp 1.0.0. A case has further fields of package.json, the
// other files in the archive, and a regular expression for the findings.
func TestNodePackages(t *testing.T) {
	const good, noCode, partial = "", "refusal: the archive has no code.*: ", "defect: the archive lacks these files.*: "
	const noTypes = "defect: the archive lacks these declarations.*: "
	for _, c := range []struct{ fields, files, want string }{
		{`"version": "0.9.0"`, "", `refusal: .*"0.9.0", but the release is kelp 1.0.0`},
		{`"name": "reef"`, "", `refusal: .*"reef"`},
		{`"version": "1.0.0+7"`, "", good},

		// An archive without any of its entry points is refused. So is one without a file that
		// Node.js loads.
		{`"main": "dist/a.js"`, "src/a.ts", noCode + "dist/a.js"},
		{`"main": "./dist/a"`, "dist/a.js", good},
		{`"exports": {"import": "./a.mjs", "require": "./a.cjs"}`, "a.mjs", "defect: .*: a.cjs"},
		{`"exports": {".": {"source": "./a.ts", "default": "./a.js"}, "./b": "./b.js"}`, "a.js", `defect: .*: b.js\.`},
		{`"exports": {".": "./a.js", "./b": {"source": "./b.js", "types": "./b.d.ts", "node": {"import": "./b.mjs"}}}`, "a.js", `defect: .*: b.mjs\.`},
		{`"exports": {".": "./a.js", "./b": "./b.js", "./c": "./c.ts", "./d/*": "./d/*.js"}`, "a.js b.ts", good},
		{`"main": "a.ts", "publishConfig": {"main": "a.js"}`, "a.ts a.js", "defect: .* has ignored publishConfig.main"},
		{`"main": "a.js", "publishConfig": {"main": "a.js"}`, "a.js", good},
		{`"dependencies": {"reef": "1"}, "bundleDependencies": ["reef"]`, "", "defect: the archive lacks reef"},
		{`"dependencies": {"reef": "1"}, "bundledDependencies": true`, "", "defect: the archive lacks reef"},
		{`"dependencies": {"reef": "1"}, "bundleDependencies": true`, "node_modules/reef/index.js", good},
		{`"main": "dist/"`, "dist/index.json", good},
		{`"main": "dist"`, "dist/a.js", noCode + "dist"},
		{`"main": "."`, "index.js", good},
		{`"main": "../a.js"`, "a.js", noCode},
		{`"main": "dist/a.js"`, "index.js", partial + "dist/a.js"},
		{`"main": "dist/a.js", "exports": "./dist/a.js"`, "index.js", noCode + "dist/a.js"},
		{`"main": "./index.js"`, "", good},
		{`"main": "index.js"`, "index.d.ts a.css", good},
		{`"main": "index.js"`, "index.ts", partial + "index.js"},
		{`"main": "index.js"`, "lib/a.js", partial + "index.js"},
		{`"main": "index.js", "files": ["index.js"]`, "", partial + "index.js"},
		{`"main": "index.js", "bin": "cli.js"`, "cli.js", good},
		{`"main": "index.js", "bin": "cli.js"`, "", noCode + "cli.js"},
		{`"exports": {".": "./a.js", "./l/*": "./locales/*.js"}`, "a.js", partial + `locales/\*.js`},
		{`"exports": {".": "./a.js", "./l/*": "./locales/*.js"}`, "a.js locales/fr.js", good},
		{`"exports": {".": "./a.js", "./l/*": {"source": "./locales/*.js"}}`, "a.js", good},
		{`"exports": {".": "./a.js", "./*": "./*.mjs"}`, "a.js", good},
		{`"main": "", "bin": {}, "exports": null`, "", good},
		{`"main": false, "scripts": [], "dependencies": []`, "", good},
		{`"main": "a.js", "scripts": {"postinstall": "make"}`, "", partial + "a.js"},
		{`"main": "lib", "scripts": {"postinstall": "make"}`, "", partial + "lib"},
		{`"main": "build/a.node"`, "binding.gyp", good},
		{`"main": "build/Release/a"`, "binding.gyp", good},
		{`"main": "build/a.node"`, "", noCode},
		{`"bin": "./bin/a.js", "scripts": {"install": "fetch"}`, "", good},
		{`"bin": "bin/a", "exports": "./a.js", "scripts": {"install": "fetch"}`, "", partial + `a.js\.`},
		{`"bin": "cli.js", "main": "a.js"`, "cli.js", partial + "a.js"},
		{`"main": "a.js", "scripts": {"prepack": "make"}`, "", noCode},

		// Declarations that are named must be where TypeScript looks.
		{`"main": "a.js", "types": "types/a.d.ts"`, "a.js", noTypes + "types/a.d.ts"},
		{`"main": "a.js", "typings": "b.d.ts", "types": "c.d.ts"`, "a.js c.d.ts", noTypes + "b.d.ts"},
		{`"main": "a.js", "types": "./types/a"`, "a.js types/a.d.ts", good},
		{`"main": "a.js", "types": "types/"`, "a.js types/index.d.ts", good},
		{`"main": "a.js", "types": "src/a.d.ts"`, "a.js src/a.ts", good},
		{`"main": "a.js", "types": "a.js"`, "a.js", good},
		{`"main": "lib/a", "types": "src/a.ts"`, "lib/a.js lib/a.d.ts", noTypes + "src/a.ts"},
		{`"main": "a.js", "types": "b.d.ts", "typesVersions": {"*": {"sub": ["c.d.ts"]}}`, "a.js c.d.ts", noTypes + "b.d.ts"},
		{`"main": "a.js", "types": "./b.d.ts", "typesVersions": {"*": {"b.d.ts": ["c.d.ts"]}}`, "a.js c.d.ts", good},
		{`"main": "lib/a.js", "types": "a.d.ts"`, "lib/a.js index.d.ts", good},
		{`"main": "a.mjs", "types": "b.d.ts"`, "a.mjs a.d.ts", noTypes + "b.d.ts"},
		{`"main": "a.js", "types": "b.d.ts", "typesVersions": {"*": {"*": ["ts/*"]}}`, "a.js ts/b.d.ts", good},
		{`"exports": "./a.mjs", "types": "b.d.ts"`, "a.mjs a.d.mts", good},
		{`"exports": {"types": "./b.d.ts", "import": "./a.mjs"}`, "a.mjs a.d.mts", good},
		{`"exports": {"types": "./b.d.ts", "import": "./a.mjs"}, "types": "c.d.ts"`, "a.mjs c.d.ts", noTypes + "b.d.ts"},
		{`"exports": {"types": "./b", "default": "./a.js"}`, "a.js b.d.ts", noTypes + "b"},
		{`"exports": {"types@<5": "./old.d.ts", "types": "./b.d.ts", "default": "./a.js"}`, "a.js b.d.ts", good},
		{`"exports": {"types": {"import": "./b.d.mts", "require": "./b.d.cts"}, "default": "./a.js"}`, "a.js b.d.mts", noTypes + "b.d.cts"},
		{`"exports": {".": "./a.js", "./b": {"import": {"types": "./c.d.ts", "default": "./b.js"}}}`, "a.js b.js", noTypes + "c.d.ts"},
		{`"exports": {".": "./a.js", "./b": {"types": "./b.d.ts"}}`, "a.js", noTypes + "b.d.ts"},
		{`"exports": {".": "./a.js", "./test": {"types": "./test.ts", "default": "./test.ts"}}`, "a.js", good},
		{`"exports": {".": "./a.js", "./*": {"types": "./*.d.ts"}}`, "a.js", good},

		// TypeScript needs an entry point, unless there is JavaScript.
		{`"type": "module"`, "src/a.ts", "defect: the archive has TypeScript sources, but no entry point"},
		{`"type": "module"`, "src/a.ts karma.conf.js ng-package.json", "defect: the archive has TypeScript sources"},
		{`"type": "module"`, "src/a.ts lib/a.js", good},
		{`"type": "module"`, "index.ts", good},
		{`"type": "module"`, "a.d.ts", good},
		{`"exports": "./src/a.ts"`, "src/a.ts", good},

		{`"exports": "./a"`, "a.js", noCode},
		{`"exports": {".": {"import": "./a.mjs", "require": ["./a.cjs"]}, "./x": null}`, "a.mjs", "defect: .*: a.cjs"},
		{`"exports": {".": "./a.js", "./package.json": "./package.json", "./*": "./*"}`, "", noCode + `a.js\.`},
		{`"exports": {"./*": "./dist/*.js"}`, "dist/deep/a.js", good},
		{`"exports": {"./*": "./dist/*.js"}`, "dist/a.ts", noCode},
		{`"exports": {"./lib/": "./lib/"}`, "lib/a.js", good},
		{`"bin": {"a": "./a.js", "b": "b.js"}`, "a.js b.js", good},

		// Users must be able to install each dependency.
		{`"dependencies": {"a": "^1", "b": "npm:c@1", "d": "ada/d", "e": "git+https://git.example/e", "f": "~1"}`, "", good},
		{`"devDependencies": {"a": "workspace:*", "b": "file:../b"}`, "", good},
		{`"dependencies": {"a": "workspace:^"}`, "", "refusal: .* a .*only the workspace"},
		{`"peerDependencies": {"a": "catalog:"}`, "", "refusal: .*only the workspace"},
		{`"optionalDependencies": {"a": "link:../a"}`, "", "refusal: .*only the workspace"},
		{`"dependencies": {"a": "file:../a"}`, "a/index.js", "refusal: .*outside the archive"},
		{`"dependencies": {"a": "../a"}`, "", "refusal: .*outside the archive"},
		{`"dependencies": {"a": "file:vendor/a.tgz"}`, "", "refusal: .*outside the archive"},
		{`"dependencies": {"a": "file:vendor/a.tgz", "b": "./vendor/b"}`, "vendor/a.tgz vendor/b/package.json", good},
		{`"dependencies": {"a": "file:../a"}, "bundleDependencies": ["a"]`, "node_modules/a/package.json", good},
		{`"dependencies": {"a": "link:../a"}, "bundleDependencies": ["a"]`, "node_modules/a/package.json", good},

		{`,`, "", "refusal: the package.json in the archive is not valid"},
	} {
		files := []string{"package.json", `{"name": "kelp", "version": "1.0.0", ` + c.fields + "}"}
		for name := range strings.FieldsSeq(c.files) {
			files = append(files, name, "")
		}
		wantFindings(t, c.want, "a.tgz", files...)
	}
}

// TestCrates checks that a crate is refused unless its top-level Cargo.toml has the version of the release, which is
// kelp 1.0.0.
func TestCrates(t *testing.T) {
	wantFindings(t, noFindings, "a.crate", "Cargo.toml", "[package]\nname = 'kelp'\nversion = '1.0.0'\n", "tests/Cargo.toml", "")
	wantFindings(t, `refusal: .*"1.0.1"`, "a.crate", "Cargo.toml", "[package]\nname = 'kelp'\nversion = '1.0.1'\n")
}

// TestPythonPackages checks that a wheel or a source archive of kelp 1.0.0 is refused if its metadata has another
// version, or a dependency on a local path. The values are regular expressions for the findings.
func TestPythonPackages(t *testing.T) {
	const identity = "Name: Kelp\nVersion: 1.0\n"
	for metadata, want := range map[string]string{
		identity + "License: text\n  \n  Version: 2\n\nRequires-Dist: a @ file:///a\n":      "",
		identity + "Requires-Dist: a>=1\nRequires-Dist: b @ git+https://git.example/b@v1\n": "",
		identity + "Requires-Dist: a[x] @ file:///src/a ; extra == 'x'\n":                   `refusal: .*a\[x\] from "file:///src/a"`,
		identity + "Requires-Dist: a@../a\n":                                                `refusal: .*"../a"`,
		"Name: kelp\nVersion: 1.0.0.dev1+g123\n":                                            `refusal: .*"1.0.0.dev1\+g123"`,
	} {
		wantFindings(t, want, "a.whl", "kelp-1.0.dist-info/METADATA", metadata, "vendor/b-1.dist-info/METADATA", "Name: b\n")
		wantFindings(t, want, "a.tar.gz", "PKG-INFO", metadata)
	}
}

// TestModulesOfPrograms checks that a wheel has a defect if it lacks the module of a program or
// a plugin, unless a dependency may have it.
func TestModulesOfPrograms(t *testing.T) {
	const program, noCode = "[console_scripts]\nkelp = kelp:main\n", "defect: the wheel lacks these modules.*: "
	const reef = "Requires-Dist: reef\n"
	programIn := func(module string) string { return "[console_scripts]\nkelp = " + module + ":main [extra]\n" }
	for _, c := range []struct{ name, entryPoints, requirement, file, want string }{
		{name: "a console program", entryPoints: program, file: "kelp/py.typed", want: noCode},
		{name: "a graphical program", entryPoints: "[gui_scripts]\r\nkelp=kelp:main", file: "kelp/py.typed", want: noCode},
		{
			name:        "a long list of entry points",
			entryPoints: program + strings.Repeat("# a long file\n", 100),
			file:        "kelp/py.typed",
			want:        noCode,
		},
		{name: "a package", entryPoints: program, file: "kelp/__init__.py", want: ""},
		{name: "an extension module", entryPoints: program, file: "kelp.cpython-313-x86_64-linux-gnu.so", want: ""},
		{name: "code in the data folder", entryPoints: program, file: "kelp-1.0.0.data/purelib/kelp.py", want: ""},
		{name: "an unrelated dependency", entryPoints: program, requirement: reef, file: "kelp/py.typed", want: noCode + "kelp"},
		{name: "a dependency with that name", entryPoints: programIn("sea_weed.cli"), requirement: "Requires-Dist: Py.Sea-Weed[a]>=1\n", file: "kelp.py"},
		{name: "a name with py", entryPoints: programIn("yaml"), requirement: "Requires-Dist: PyYAML\n", file: "kelp.py"},
		{name: "a part of a word", entryPoints: programIn("cli"), requirement: "Requires-Dist: click\n", file: "kelp.py", want: noCode + "cli"},
		{name: "an extra with that name", entryPoints: programIn("weed"), requirement: "Requires-Dist: reef[weed]\n", file: "kelp.py", want: noCode + "weed"},
		{name: "an unchecked dependency", entryPoints: programIn("polyp"), requirement: "Requires-Dist: coral-kit\n", file: "kelp.py"},
		{name: "the unchecked host of a plugin", entryPoints: "[host.plugins]\nkelp = host.base:Plugin", file: "kelp.py"},
		{name: "a module of the project", entryPoints: programIn("tools.age"), requirement: reef, file: "kelp.py", want: noCode + "tools.age"},
		{name: "one of a packed package", entryPoints: programIn("kelp.cli"), requirement: reef, file: "kelp/__init__.py", want: noCode + "kelp.cli"},
		{name: "a misspelled one", entryPoints: programIn("klep"), file: "kelp.py", want: noCode + "klep"},
		{name: "a shared namespace", entryPoints: programIn("sea.reef"), requirement: "Requires-Dist: sea-reef\n", file: "sea/kelp/__init__.py", want: ""},
		{name: "within an extension", entryPoints: programIn("kelp.cli"), file: "kelp.abi3.so", want: ""},
		{name: "behind a .pth file", entryPoints: program, file: "kelp.pth", want: ""},
		{name: "one of Python's own", entryPoints: programIn("http.server"), file: "kelp.py", want: ""},
		{name: "a plugin", entryPoints: "[pytest11]\nkelp = other", file: "kelp.py", want: noCode + "other"},
		{name: "a packed plugin", entryPoints: "[pytest11]\nkelp = kelp", file: "kelp.py"},
		{name: "a theme without code", entryPoints: "[themes]\nkelp = kelp.theme", file: "kelp/theme/page.html"},
		{name: "no entry points", file: "kelp-1.0.0.data/scripts/kelp", want: ""},
		{name: "empty sections", entryPoints: "[console_scripts]\n\n[gui_scripts]\n", file: "kelp/icon.png", want: ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantFindings(t, c.want, "a.whl", "kelp-1.0.0.dist-info/METADATA", "Name: kelp\nVersion: 1.0.0\n"+c.requirement,
				"kelp-1.0.0.dist-info/entry_points.txt", c.entryPoints, c.file, "")
		})
	}
}

// TestKeys checks that a private key is found as the same however it is written, and that a text without
// a body is no key.
func TestKeys(t *testing.T) {
	body := "M" + strings.Repeat("a/b+c", 13)[:63] + "\nlast==\n"
	armor := func(label, body string) string {
		return "-----BEGIN " + label + "-----\n" + body + "-----END " + label + "-----\n"
	}
	keysIn := func(text string) []string {
		a, err := read(t, "a.tgz", pack(t, "a.tgz", "package.json", "{}", "file", text))
		if err != nil {
			t.Fatal(err)
		}
		return a.Keys["file"]
	}
	key := armor("PRIVATE KEY", body)
	want := keysIn(key)
	if len(want) != 1 {
		t.Fatalf("got %d keys in a plain file, want 1", len(want))
	}
	for name, text := range map[string]string{
		"with CRLF":               strings.ReplaceAll(key, "\n", "\r\n"),
		"indented":                strings.ReplaceAll(key, "\n", "\n    "),
		"on one line":             strings.ReplaceAll(key, "\n", " "),
		"in JSON":                 strings.ReplaceAll(strconv.Quote(key), "/", `\/`),
		"in a source map":         strconv.Quote(strconv.Quote(key)),
		"in joined strings":       strings.ReplaceAll(key, "\n", "\\n' +\n  '"),
		"encrypted":               armor("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nz"+body[1:]),
		"of PGP":                  armor("PGP PRIVATE KEY BLOCK", "\n"+body),
		"across the buffer's end": strings.Repeat(" ", 4<<10-40) + key + strings.Repeat(" ", 64<<10),
		"with a divided label":    strings.Repeat(" ", 4<<10-15) + key + strings.Repeat(" ", 64<<10),
		"after a long line":       strings.Repeat("a", 1<<20) + key,
	} {
		if got := keysIn(text); !slices.Equal(got, want) {
			t.Errorf("%s: got the keys %q, want %q", name, got, want)
		}
	}
	for _, text := range []string{armor("PUBLIC KEY", body), armor("PRIVATE KEY", "${body}\n"), armor("PRIVATE KEY", "MIIE...\n")} {
		if got := keysIn(text); got != nil {
			t.Errorf("got a key in %q", text)
		}
	}
}

// TestPointersOfGitLFS checks that an archive is refused if a file is a pointer of Git LFS, but not if a file only
// quotes one.
func TestPointersOfGitLFS(t *testing.T) {
	const metadata = "Name: kelp\nVersion: 1.0.0\n"
	wantFindings(t, "refusal: .*Git LFS.*: kelp/model.bin", "a.whl", "a.dist-info/METADATA", metadata, "kelp/model.bin", pointer)
	wantFindings(t, noFindings, "a.tar.gz", "PKG-INFO", metadata, "README", "A pointer looks like this:\n"+pointer)
}

// TestDamagedArchives checks that an archive that is damaged or lacks its manifest gives an error that names it.
func TestDamagedArchives(t *testing.T) {
	for name, manifest := range map[string]string{"a.tgz": "package.json", "a.whl": "a.dist-info/METADATA"} {
		whole := pack(t, name, "big", strings.Repeat("kelp and reef ", 1000), manifest, "{}")
		flipped := bytes.Clone(whole)
		flipped[70] ^= 1
		for damage, data := range map[string][]byte{"empty": nil, "text": []byte("<html>"), "cut": whole[:len(whole)-4], "flipped": flipped} {
			if _, err := read(t, name, data); err == nil || !strings.Contains(err.Error(), name+" is damaged") {
				t.Errorf("%s, %s: got %v", name, damage, err)
			}
		}
		if _, err := read(t, name, pack(t, name, "other", "")); err == nil || !strings.Contains(err.Error(), name+" has no ") {
			t.Errorf("%s without a manifest: got %v", name, err)
		}
	}
}

// TestLargeFilesAreNotKept checks that reading an archive with a file of 16 MiB allocates at most 1 MiB.
func TestLargeFilesAreNotKept(t *testing.T) {
	const size = 16 << 20
	for name, manifest := range map[string]string{"a.tgz": "package.json", "a.whl": "a.dist-info/METADATA"} {
		data := pack(t, name, manifest, "{}", "big", strings.Repeat("x", size))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := read(t, name, data)
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > size/16 {
			t.Errorf("reading %s allocates %d bytes, and gives %v", name, allocated, err)
		}
	}
}

// TestNeeds checks that the needs of an npm archive are what its users download.
func TestNeeds(t *testing.T) {
	const manifest = `{"name": "kelp", "version": "1.0.0",
		"dependencies": {"bundled": "1", "old": "npm:@sea/reef@^1.0.0", "plain": "~2.0.0", "twice": "3"},
		"optionalDependencies": {"twice": "4"},
		"peerDependencies": {"host": "5", "maybe": "6"}, "peerDependenciesMeta": {"maybe": {"optional": true}},
		"devDependencies": {"tool": "7"}}`
	a, err := read(t, "a.tgz", pack(t, "a.tgz", "package.json", manifest, "node_modules/bundled/index.js", ""))
	if err != nil {
		t.Fatal(err)
	}

	got := a.Inspect("kelp", "1.0.0").Needs

	want := map[string][]string{"@sea/reef": {"^1.0.0"}, "plain": {"~2.0.0"}, "twice": {"4"}, "host": {"5"}}
	if !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
