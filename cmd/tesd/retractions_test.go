package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/client/clienttest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestGoGetsIntendedVersion withdraws versions of a Go module in each way that the manual describes,
// with and without a cluster, and with and without tesd.yaml. The go command is the judge of what
// users get as the latest version.
func TestGoGetsIntendedVersion(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "git", "go")
	root := goModule{path: "example.test/moss", dir: ".", tagPrefix: "v"}
	for _, story := range []struct {
		name   string
		module goModule
		start  string
		play   func(*goRepository)
	}{
		{"a tag by hand is retracted", root, "1.4.0", func(r *goRepository) {
			r.commit("fix: bad")
			r.tag("1.4.1")
			r.commit("fix: good", "retract v1.4.1")
			r.releases("1.4.2")
			r.wantLatest("1.4.2")
		}},
		{"a release is retracted", root, "1.4.0", func(r *goRepository) {
			r.commit("feat: tides")
			r.releases("1.5.0")
			r.commit("fix: retract", "retract v1.5.0")
			r.releases("1.5.1")
			r.commit("fix: waves")
			r.releases("1.5.2")
			r.wantLatest("1.5.2")
			r.sh(`grep '^## .*1\.5\.0' CHANGELOG.md`)
		}},
		{"a retraction alone does not go back below a release", root, "0.9.0", func(r *goRepository) {
			r.commit("fix: tides")
			r.releases("1.0.0", "1.0.0")
			r.commit("fix: retract", "retract v1.0.0")
			r.releases("1.0.1")
			r.wantLatest("1.0.1")
		}},
		{"the warning leads back below a retracted tag", root, "0.7.0", func(r *goRepository) {
			r.commit("Rewrite everything")
			r.tag("0.8.0")
			r.commit("fix: retract", "retract v0.8.0")
			warning := r.sh("$TESD publish $OFFLINE")
			r.wantLatest("0.8.0")
			r.follow(warning)
			r.wantLatest("0.7.1")
			r.commit("fix: waves")
			r.releases("0.7.2")
			r.wantLatest("0.7.2")
		}},
		{"the warning leads back below a withdrawn release", root, "0.9.0", func(r *goRepository) {
			r.commit("feat: tides")
			r.releases("1.0.0", "1.0.0")
			r.withdraw("1.0.0")
			r.follow(r.sh("$TESD plan $OFFLINE"))
			r.wantLatest("0.9.0")
			r.releases("0.10.0")
			r.commit("fix: waves")
			r.releases("0.10.1")
			r.wantLatest("0.10.1")
		}},
		{"a named version retracts itself", root, "0.9.0", func(r *goRepository) {
			r.commit("fix: tides")
			r.releases("1.0.0", "1.0.0")
			r.commit("fix: retract", "retract [v1.0.0, v1.0.1]")
			r.releasesRetractions("1.0.1")
			r.releases("", "1.0.1") // a rerun
			r.wantLatest("0.9.0")
			r.releases("0.9.1")
			r.commit("fix: waves")
			r.releases("0.9.2")
			r.wantLatest("0.9.2")
			r.sh(`test "$(grep -Ec '^## .*1\.0\.[01]' CHANGELOG.md)" = 2`)
			r.releases("1.1.0", "1.1.0")
			r.wantLatest("1.1.0")
		}},
		{"a fix skips the withdrawn versions", goModule{"example.test/moss/api/v2", "api/v2", "api/v"}, "2.4.0", func(r *goRepository) {
			r.commit("fix: bad")
			r.releases("2.4.1")
			r.commit("fix: retract", "retract [v2.4.1, v2.4.2]")
			r.sh(`$TESD plan $OFFLINE 2>&1 | grep 'because go.mod retracts it'`)
			r.releasesRetractions("2.4.2")
			r.wantLatest("2.4.0")
			if !r.offline { // the manual's way to correct the current version
				r.sh("$TESD revert " + r.path + "@2.4.2; $TESD revert " + r.path + "@2.4.1")
			}
			r.commit("fix: good")
			r.releases("2.4.3")
			r.wantLatest("2.4.3")
		}},
		{"only a tag on another branch has the retractions", goModule{"example.test/moss/api", "api", "api/v"}, "0.9.0", func(r *goRepository) {
			r.commit("fix: tides")
			r.releases("1.0.0", "1.0.0")
			r.sh("git switch -qc retract")
			r.commit("chore: retract", "retract [v1.0.0, v1.0.1]")
			r.tag("1.0.1")
			r.sh("git switch -q main")
			r.commit("fix: waves")
			r.releases("0.9.1")
			r.wantLatest("0.9.1")
		}},
		{"a hotfix skips the withdrawn versions of its line", root, "1.4.0", func(r *goRepository) {
			r.commit("fix: bad")
			r.tag("1.4.1")
			r.commit("fix: retract", "retract [v1.4.1, v1.4.2]")
			r.tag("1.4.2")
			r.commit("feat: tides")
			r.releases("1.5.0")
			r.sh("git switch -qc 1.4.x v1.4.0")
			r.commit("fix: good")
			r.releases("1.4.3")
			r.wantLatest("1.5.0")
		}},
	} {
		for _, setup := range []goSetup{{}, {offline: true}, {infers: true}, {offline: true, infers: true}} {
			t.Run(fmt.Sprintf("%s/offline=%v/infers=%v", story.name, setup.offline, setup.infers), func(t *testing.T) {
				t.Parallel()
				r := newGoRepository(t, story.module, setup)
				r.tag(story.start)
				story.play(r)
			})
		}
	}
}

type goModule struct{ path, dir, tagPrefix string }

type goSetup struct {
	offline bool
	infers  bool // the repository starts without tesd.yaml
}

// A goRepository is a repository with one Go module.
type goRepository struct {
	goModule
	goSetup
	t    *testing.T
	root string
	env  []string
}

func newGoRepository(t *testing.T, module goModule, setup goSetup) *goRepository {
	r := &goRepository{goModule: module, goSetup: setup, t: t, root: t.TempDir()}
	r.env = slices.Concat(testenv.Confine(t, t.TempDir()), gitEnviron(), []string{
		"TESD=" + commandName, "TESD_ENDPOINTS=" + clienttest.New(t).URL, "TESD_REGISTRY=default",
	})
	r.env = append(r.env, fmt.Sprintf("OFFLINE=--offline=%v", setup.offline))
	r.sh("git init -qb main")
	if !setup.infers {
		r.sh("echo 'infer: false' > tesd.yaml")
	}
	r.sh("go telemetry off") // its process would outlive the test
	r.commit("chore: start", "module "+module.path)
	return r
}

// sh runs a script in the root, and returns all that it prints.
func (r *goRepository) sh(script string) string {
	r.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = r.root, r.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// commit commits a change to the module, which adds some lines to its go.mod.
func (r *goRepository) commit(title string, lines ...string) {
	r.t.Helper()
	r.sh(fmt.Sprintf("mkdir -p %s; cd %[1]s; echo '%s' >> notes; echo '%s' >> go.mod; git add -A; git commit -qm '%[2]s'",
		r.dir, title, strings.Join(lines, "\n")))
}

func (r *goRepository) tag(version string) { r.sh("git tag " + r.tagPrefix + version) }

// withdraw takes the steps of the manual in the cluster and in git.
func (r *goRepository) withdraw(version string) {
	r.t.Helper()
	if !r.offline {
		r.sh("$TESD revert " + r.path + "@" + version)
	}
	r.sh(fmt.Sprintf("git revert --no-edit %s; echo 'ignore-tags: [%[1]s]' >> tesd.yaml; git add -A; git commit -qm 'chore: withdraw'",
		r.tagPrefix+version))
}

// releases checks that "tesd publish" does not warn, and tags the version want, or nothing.
func (r *goRepository) releases(want string, args ...string) {
	r.t.Helper()
	before := strings.Fields(r.sh("git tag"))
	said := r.sh("$TESD publish $OFFLINE " + strings.Join(args, " "))
	added := slices.DeleteFunc(strings.Fields(r.sh("git tag")), func(tag string) bool { return slices.Contains(before, tag) })
	got := strings.TrimPrefix(strings.Join(added, " "), r.tagPrefix)
	if got != want || strings.Contains(said, "warning") || strings.Contains(said, "failed") {
		r.t.Fatalf("publish %v has tagged %q, want %q without a warning. It said:\n%s", args, got, want, said)
	}
}

// releasesRetractions names a version that retracts itself, and expects the warning about that.
func (r *goRepository) releasesRetractions(version string) {
	r.t.Helper()
	said := r.sh(fmt.Sprintf("$TESD publish $OFFLINE %s; git rev-parse %s%[1]s", version, r.tagPrefix))
	if strings.Count(said, "warning") != 1 || !strings.Contains(said, "Go will never select it") {
		r.t.Fatalf("publish %s has said the following, want only a warning that Go will never select it:\n%s", version, said)
	}
}

// follow adds the directives that a warning quotes to go.mod, and runs the command that it quotes.
func (r *goRepository) follow(warning string) {
	r.t.Helper()
	directives := regexp.MustCompile(`retract v[\d.]+`).FindAllString(warning, -1)
	command := regexp.MustCompile(`"tesd (publish .*?)"`).FindStringSubmatch(warning)
	if directives == nil || command == nil {
		r.t.Fatalf("got no advice on retractions in:\n%s", warning)
	}
	r.commit("chore: retract", directives...)
	r.sh("$TESD " + command[1] + " $OFFLINE")
}

// wantLatest puts all tags into a module proxy in a folder, and asks go for the latest version.
func (r *goRepository) wantLatest(want string) {
	r.t.Helper()
	proxy := r.t.TempDir()
	files := make(map[string]string)
	for tag := range strings.FieldsSeq(r.sh("git tag")) {
		v := "v" + strings.TrimPrefix(tag, r.tagPrefix)
		files["list"] += v + "\n"
		files[v+".info"] = fmt.Sprintf(`{"Version": %q}`, v)
		files[v+".mod"] = r.sh(fmt.Sprintf("git show %s:./%s/go.mod", tag, r.dir))
	}
	dir := filepath.Join(proxy, r.path, "@v")
	if err := os.MkdirAll(dir, 0o777); err != nil {
		r.t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			r.t.Fatal(err)
		}
	}
	got := r.sh(fmt.Sprintf("cd '%s'; GOPROXY=file://$PWD GOMODCACHE=$PWD/cache GOFLAGS=-mod=mod GONOSUMDB=example.test "+
		"go list -m -f '{{.Version}}' %s@latest", proxy, r.path))
	if strings.TrimSpace(got) != "v"+want {
		r.t.Fatalf("go takes %s for the latest version, want v%s", strings.TrimSpace(got), want)
	}
}
