package upload_test

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

type (
	files   = map[string]string   // texts by path; "~/" stands for the home folder
	indexes = map[string][]string // the setting publish.indexes
)

// The indexes of the table tests. Nothing connects to them.
const (
	house       = "https://house.example/"
	mirror      = "https://mirror.example/"
	npmsPublic  = "https://public.example/"
	yarnsPublic = "https://yarn.example"
)

// The manifests of the table tests.
const (
	packageJSON = `{"name": "@co/a", "version": "1.0.0"}`
	cargoTOML   = "[package]\nname = 'a'\nversion = '1.0.0'\ndescription = 'a'\nlicense = 'MIT'\n"
	pyproject   = "[project]\nname = 'a'\nversion = '1.0.0'\n"
	withPoetry  = pyproject + "[tool.poetry]\n"
)

// packageWith returns packageJSON with more fields.
func packageWith(fields string) string { return "{" + fields + ", " + packageJSON[1:] }

// publishing returns packageJSON with one key in publishConfig.
func publishing(key, address string) string {
	return packageWith(`"publishConfig": {` + field(key, address) + `}`)
}

func field(key, value string) string { return fmt.Sprintf("%q: %q", key, value) }

// fakeManager stands in for each package manager. It knows few settings, so tesd reads the others
// from the files. The dry run of pnpm or Bun names $ANSWER. A call that could send a request is
// logged in ~/requests, prints $SAYS, and exits with $STATUS. The comment in the script has the
// texts by which tesd recognizes pnpm and Bun.
const fakeManager = `#!/bin/sh
# ERR_PNPM_GIT_NOT_CORRECT_BRANCH, bunx npm login
case "${0##*/} $*" in
  *" --dry-run"*) echo "Registry: ${ANSWER-` + npmsPublic + `}" ;;
  "bun --version") echo "${BUN_VERSION-1.5.0}" ;;
  "pnpm --version") echo "${PNPM_VERSION-12.0.0}" ;;
  *" --version") echo "${NPM_VERSION-11.15.0}" ;;
  "npm access"*) echo "a: $ACCESS" ;;
  "npm config get registry --global"*) echo ` + npmsPublic + ` ;;
  "npm config list"*) echo "$NPM_LISTING" ;;
  "yarn config get npmRegistries"*) echo "$YARN_REGISTRIES" ;;
  "yarn config get npmAuthToken"*) echo "$YARN_GENERAL" ;;
  "yarn config get npmScopes"*) echo "$YARN_SCOPES" ;;
  "yarn config --json") echo '{"default":"` + yarnsPublic + `"}' ;;
  *" config "*) exit "${CONFIG_STATUS:-0}" ;;
  *) echo "${0##*/} $*" >> "$HOME/requests"; echo "$SAYS"; exit "${STATUS:-0}" ;;
esac
`

// useFakeManagers leaves only git, sh and [fakeManager] in PATH, and returns that folder.
func useFakeManagers(t *testing.T) (bin string) {
	testenv.Need(t, "git", "sh")
	bin = t.TempDir()
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun", "cargo", "uv", "poetry"} {
		writeFile(t, bin, tool, fakeManager)
	}
	for _, tool := range []string{"git", "sh"} {
		file, _ := exec.LookPath(tool)
		must(t, os.Symlink(file, filepath.Join(bin, tool)))
	}
	t.Setenv("PATH", bin)
	return bin
}

// A checkoutCase is a repository with fake package managers, and what tesd must say about it.
type checkoutCase struct {
	files     files // committed
	untracked files // written after the commit, but before tesd starts
	built     files // written after tesd has found the indexes; if it is set, the case is packed
	inArchive files // replaces files in the archive; if it is set, the case is packed
	unpacked  []string
	prepared  []string // the built files that a release commit would have

	environ    []string
	indexes    indexes
	flags      []string // the values of --index
	generated  []string
	isSpent    bool // the release has begun
	isMerge    bool
	isAccepted bool // by --accept-upload
	hasRelease bool
	stages     bool

	want        string // the destination of the first package, as tesd prints it; can be empty
	wantRefusal string // a part of the error; empty if there must be none
}

// runCases checks each case. A case has the files of base, unless it replaces them. Each needs a
// repository of its own, so a quick run takes only a sample.
func runCases(t *testing.T, base files, cases map[string]checkoutCase) {
	useFakeManagers(t)
	for i, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) {
			if i%6 != 0 {
				testenv.SkipUnlessWide(t)
			}
			c := cases[name]
			c.check(t, c.open(t, base))
		})
	}
}

func (c checkoutCase) check(t *testing.T, b *batch) {
	for _, p := range b.Packages {
		p.IsAccepted = c.isAccepted
	}
	err := b.Locate(t.Context())
	if c.built != nil || c.inArchive != nil {
		must(t, err)
		b.write(c.built)
		for name := range c.built { // the clock of a file system can lag by some milliseconds
			if !strings.HasPrefix(name, "~/") {
				must(t, os.Chtimes(filepath.Join(b.root, name), time.Time{}, time.Now()))
			}
		}
		err = b.pack()
	}

	if c.wantRefusal != "" {
		wantError(t, err, c.wantRefusal)
		return
	}
	must(t, err)
	if _, got, _ := strings.Cut(b.Packages[0].Route(), " to "); c.want != "" && got != c.want {
		t.Errorf("got the destination %q, want %q", got, c.want)
	}
}

// open returns a batch of all packages, whose indexes are not located yet.
func (c checkoutCase) open(t *testing.T, base files) *batch {
	home := t.TempDir()
	environ := append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}, c.environ...)
	b := &batch{t: t, root: t.TempDir(), home: home, environ: environ}
	b.prepared = c.prepared
	b.execute = func(cmd *exec.Cmd) error { return c.execute(b, cmd) }
	b.write(base)
	b.write(c.files)
	b.commit(".")
	b.write(c.untracked)

	b.checkout = upload.Open(b.root, environ)
	b.checkout.Permissions = upload.Permissions{Indexes: c.indexes, OtherIndexes: c.flags, Generated: c.generated}
	b.checkout.Artifacts = artifactsOf(t, b.root)
	b.checkout.Stages = c.stages
	b.openUnlocated(packagesOf(b.checkout.Artifacts))
	b.IsMerge = c.isMerge
	if c.isSpent {
		b.Phase = upload.Begun
	}
	return b
}

func (b *batch) write(all files) {
	for name, text := range all {
		if inHome, ok := strings.CutPrefix(name, "~/"); ok {
			writeFile(b.t, b.home, inHome, text)
		} else {
			writeFile(b.t, b.root, name, text)
		}
	}
}

// commit makes a folder a repository, with all files that git does not ignore.
func (b *batch) commit(dir string) {
	cmd := exec.Command("sh", "-ec", "git init -q --template=; git add .; "+
		"git -c user.name=Ada -c user.email=ada@example.com -c maintenance.auto=false commit -qm start")
	cmd.Dir, cmd.Env = filepath.Join(b.root, dir), append(b.environ, "GIT_CONFIG_NOSYSTEM=1")
	if output, err := cmd.CombinedOutput(); err != nil {
		b.t.Fatalf("committing: %v\n%s", err, output)
	}
}

// requests returns the calls of [fakeManager] that could have reached an index.
func (b *batch) requests() string {
	log, _ := os.ReadFile(filepath.Join(b.home, "requests")) // missing if there were none
	return string(log)
}

// execute packs in place of the package managers, and runs any other command.
func (c checkoutCase) execute(b *batch, cmd *exec.Cmd) error {
	for _, arg := range cmd.Args {
		if dir, ok := strings.CutPrefix(arg, "--target-dir="); ok {
			return c.writeArchive(cmd.Dir, dir+"/package/a-1.0.0.crate", nil)
		}
	}
	last := cmd.Args[len(cmd.Args)-1]
	switch _, dir, ok := strings.Cut(last, "destination="); {
	case ok:
		return c.writeArchive(cmd.Dir, dir+"/a.tgz", nil)
	case cmd.Args[1] == "pack":
		return c.writeArchive(cmd.Dir, last, nil)
	case cmd.Args[1] == "build":
		return c.writeArchive(cmd.Dir, last+"/a-1.0.0.tar.gz", files{"PKG-INFO": "Name: a\nVersion: 1.0.0\n"})
	}
	b.lastEnv = cmd.Env
	return cmd.Run()
}

// writeArchive packs everything in a folder but git's own files and c.unpacked.
func (c checkoutCase) writeArchive(dir, file string, metadata files) error {
	all := make(files)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.Contains("/"+name, "/.git") || slices.Contains(c.unpacked, name) {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		all[name] = string(text)
		return err
	})
	maps.Copy(all, metadata)
	maps.Copy(all, c.inArchive)

	var archive bytes.Buffer
	compressed := gzip.NewWriter(&archive)
	w := tar.NewWriter(compressed)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		headerErr := w.WriteHeader(&tar.Header{Name: "package/" + name, Mode: 0o644, Size: int64(len(all[name]))})
		_, writeErr := w.Write([]byte(all[name]))
		err = cmp.Or(err, headerErr, writeErr)
	}
	return errors.Join(err, w.Close(), compressed.Close(),
		os.MkdirAll(filepath.Dir(file), 0o777), os.WriteFile(file, archive.Bytes(), 0o666))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
