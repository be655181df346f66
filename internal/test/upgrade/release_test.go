package upgrade_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/tesd/tesd/internal/test/testenv"
)

// A release is a released commit and the feature level that it supports.
type release struct {
	version string // as in CHANGELOG.md
	commit  string
	level   int
}

// releases returns the releases, newest first.
func releases() []release {
	return []release{
		{"0.14.0", "e11cb5b352882ce556774b4eb272f0cc0dca2b6b", 12},
		{"0.13.0", "3afd321e30feaa9aae9eb66e205ba8bf1cb7a2c9", 11},
		{"0.12.0", "e0ec26309ab4ee2960127b7883bef6cb43ac3548", 10},
		{"0.11.6", "c6259947863fbc21677439164c98dc502db99844", 9},
		{"0.11.5", "1a883287bb294a760db4d5142c49422541b7d7a9", 9},
		{"0.11.4", "48bcf0890bde6e191e0c63e1853964ac4c04fad7", 9},
		{"0.11.3", "8ac6898daa652f9baae9ae5376a6d1fa80b20b0b", 9},
		{"0.11.2", "1fb8c807cbff09bb94bc26eb4592b4e9d7ea841c", 9},
		{"0.11.1", "665aaadfdc8dd1077e205f6ec965ea0082593c43", 9},
		{"0.11.0", "9923026c209c1e4e43374bbe6ca2d0b5f16f39c7", 9},
		{"0.10.0", "36e6e24e1dd048bc494c07e1e3c397ad63017e73", 9},
		{"0.9.0", "09b3227ffafd46ce22f25ff48072129b0475fe3b", 9},
		{"0.8.0", "d54ce6ee36357efd5ec7b576340855dfae4a8143", 9},
		{"0.7.0", "9be915e3af6df7de6c109c6e3e99fb6c2c3e2194", 9},
		{"0.6.0", "6e9705684eaf3beba4b77bafd78dbefa6a75f3ff", 8},
		{"0.5.0", "ee2aa0b3db1edf3ea8c5390b65d2779a244b6750", 8},
		{"0.4.0", "af54249827533e9c92f7a929924124289c9b3cf4", 8},
		{"0.3.0", "927ed27ad45a6b018243f48c62448041c3a00ff0", 7},
		{"0.2.0", "7c0d1d66ab1544280766d4dcae2cc13c6e765210", 6},
		{"0.1.0", "8bf4fea35c9ad8d278a72556093c4a38c6699106", 5},
		{"initial", "2f767441a81b4c14b017932e0e4237a62a89c360", 1},
	}
}

// builds are a release and this checkout.
type builds struct {
	release
	source       string // directory of the released module
	old, current string // paths of the binaries
}

// TestMain sets these.
var (
	currentBuild string                              // the path of the binary of this checkout
	buildOnce    map[release]func() (*builds, error) // builds a release on first use
)

// The nodes' signing keys, and the variable that holds them. Clients do not read it.
const (
	keyEnv    = "UPGRADE_TEST_KEY"
	firstKey  = "the first signing key of the test"
	secondKey = "the second signing key of the test"
)

// isLast reports whether r is the newest release.
func (r release) isLast() bool { return r == releases()[0] }

// withLastRelease runs test for the newest release.
func withLastRelease(t *testing.T, test func(*testing.T, *builds)) {
	forReleases(t, releases()[:1], test)
}

// forEachRelease runs test for each release. Building one is slow, so a long run takes only the newest.
func forEachRelease(t *testing.T, test func(*testing.T, *builds)) { forReleases(t, releases(), test) }

func forReleases(t *testing.T, list []release, test func(*testing.T, *builds)) {
	testenv.SkipUnlessLong(t)
	testenv.DependOnSources(t)
	t.Parallel()
	for _, r := range list {
		t.Run(r.version+"_"+r.commit[:7], func(t *testing.T) {
			if !r.isLast() {
				testenv.SkipUnlessFull(t)
			}
			t.Parallel()
			if exec.Command("git", "cat-file", "-e", r.commit).Run() != nil {
				testenv.Missing(t, "commit "+r.commit+" from the full git history")
			}
			b, err := buildOnce[r]()
			if err != nil {
				t.Fatal(err)
			}
			test(t, b)
		})
	}
}

func TestMain(m *testing.M) {
	if !testenv.Long() { // no test needs a build
		testenv.Run(m)
		return
	}
	testenv.KeepFilesInMemory()
	dir, err := os.MkdirTemp("", "tesd-upgrade-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	os.Setenv(keyEnv, firstKey)
	os.Setenv(keyEnv+"_NEXT", secondKey)
	current, cleanup := testenv.Command()
	defer cleanup()
	currentBuild = current
	buildOnce = make(map[release]func() (*builds, error))
	for _, r := range releases() {
		buildOnce[r] = sync.OnceValues(func() (*builds, error) {
			source, err := unpack(dir, r.commit)
			if err != nil {
				return nil, err
			}
			b := &builds{r, source, filepath.Join(source, "tesd"), current}
			return b, build(source, b.old)
		})
	}
	testenv.Run(m)
}

// unoptimized makes a release compile faster. It leaves the libraries alone, which the build cache already has.
const unoptimized = "-gcflags=" + modulePath + "/...=-N -l -dwarf=false"

func build(source, binary string) error {
	_, err := output(source, "go", "build", "-buildvcs=false", "-ldflags=-w", unoptimized, "-o", binary, modulePath+"/cmd/tesd")
	return err
}

// modulePath is that of this checkout. A release can have another, if tesd has moved since.
const modulePath = "github.com/tesd/tesd"

// unpack returns the directory of the released module, with the module path of this checkout. It stays there for later
// runs: the go command would compile the same files again in another directory.
func unpack(dir, commit string) (source string, err error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	source = filepath.Join(cache, "tesd-test", modulePath, commit)
	if _, err := os.Stat(source); err == nil {
		return source, nil
	}
	if err := os.MkdirAll(filepath.Dir(source), 0o755); err != nil {
		return "", err
	}
	unfinished, err := os.MkdirTemp(filepath.Dir(source), "unfinished-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(unfinished)
	root, err := output(".", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	archive := filepath.Join(dir, commit+".tar")
	if _, err := output(root, "git", "archive", "-o", archive, commit); err != nil {
		return "", err
	}
	if _, err := output(unfinished, "tar", "-xf", archive); err != nil {
		return "", err
	}
	if err := renameModule(unfinished); err != nil {
		return "", err
	}
	if err := os.Rename(unfinished, source); err != nil && !errors.Is(err, fs.ErrExist) { // another run was faster
		return "", err
	}
	return source, nil
}

// renameModule gives the module in a directory the path of this checkout.
func renameModule(dir string) error {
	old, err := output(dir, "go", "list", "-m")
	if err != nil || old == modulePath {
		return err
	}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" && entry.Name() != "go.mod" {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, bytes.ReplaceAll(text, []byte(old), []byte(modulePath)), 0o644)
	})
}

// output runs a command in a directory and returns what it prints, without the last line end.
func output(dir string, command ...string) (string, error) {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%v: %w\n%s%s", command, err, stdout.Bytes(), stderr.Bytes())
	}
	return string(bytes.TrimSuffix(stdout.Bytes(), []byte("\n"))), nil
}
