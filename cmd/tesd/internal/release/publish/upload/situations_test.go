package upload_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// A situation is what an index says about the package oak, and what tesd must make of it.
type situation struct {
	name string
	only string // the ecosystem that can have it; empty for all

	status   int // of every answer, if it is not 200
	versions []string
	yanked   []string // npm's registry no longer lists those
	latest   string   // npm's dist-tag, if it is not the last of the versions; "none" leaves it out
	python   string   // the field requires-python of each version

	want   string // see [conclusion]
	orElse string // another conclusion that is right
}

// TestSameSituationsForEveryManager checks that tesd draws the same conclusion from an index,
// whichever real package manager asks it. The full run adds the old versions that projects pin.
func TestSameSituationsForEveryManager(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	both := []string{"1.0.0", "1.5.0"}
	situations := []situation{
		{name: "released", versions: both, want: "the latest is 1.5.0"},
		{name: "absent", status: 404, want: "absent"},
		{name: "empty", want: "no latest", orElse: "absent"},
		{name: "the highest is yanked", versions: []string{"1.0.0"}, yanked: []string{"1.5.0"}, want: "the latest is 1.0.0"},
		{name: "all are yanked", yanked: both, want: "no latest", orElse: "absent"},
		{name: "no dist-tag", only: workspace.NPM, versions: both, latest: "none", want: "the latest is 1.5.0"},
		{
			name: "latest is not listed", only: workspace.NPM, versions: both, latest: "1.6.0",
			want: "the latest is 1.5.0", orElse: "the latest is 1.6.0",
		},
		{name: "only a pre-release", only: workspace.NPM, versions: []string{"2.0.0-rc.0"}, latest: "none", want: "no latest"},
		{
			name: "a gap in the Pythons", only: workspace.Python,
			versions: both, yanked: []string{"0.9.0"}, python: ">=3.10,!=3.14.1", want: "the latest is 1.5.0",
		},
		{name: "401", status: 401, want: "cannot be asked"},
		{name: "403", status: 403, want: "cannot be asked"},
		{name: "429", status: 429, want: "rate limit"},
		{name: "503", status: 503, want: "failure"},
	}
	programs := []string{
		"npm9", "npm10", "npm11", "bun1.2", "bun1.3", "uv0.9",
		"pnpm7", "pnpm8", "pnpm9", "pnpm10", "pnpm11.0", "pnpm11.22", "pnpm11", "pnpm12.0",
	}
	if !testenv.Full() {
		programs = nil
	}
	for _, m := range workspace.Managers() {
		programs = append(programs, m.Name)
	}
	for _, program := range programs {
		t.Run(program, func(t *testing.T) {
			index, b, oak := openOak(t, useVersion(t, program))
			for _, s := range situations {
				if s.only != "" && s.only != oak.Ecosystem {
					continue
				}
				t.Run(s.name, func(t *testing.T) {
					if program == "pnpm12.0" && s.status >= http.StatusTooManyRequests {
						t.Skip("this version retries for more than a minute, whatever its settings say")
					}
					index.Intercept(s.answer(oak.Ecosystem))
					b.open(nil) // forgets the last answer

					offer, err := b.offer(oak)

					if got := conclusion(offer, err); got != s.want && got != s.orElse {
						t.Errorf("tesd concludes %q from %+v and the error %v; want %q", got, offer, err, s.want)
					}
				})
			}
		})
	}
}

// conclusion says what the steps of a release make of an answer.
func conclusion(offer workspace.Offer, err error) string {
	switch {
	case errors.Is(err, upload.ErrNoIndex):
		return "cannot be asked"
	case err != nil && strings.Contains(err.Error(), "limits the rate"):
		return "rate limit"
	case err != nil:
		return "failure"
	case offer.IsAbsent():
		return "absent"
	case offer.Latest == "":
		return "no latest"
	}
	return "the latest is " + offer.Latest
}

// openOak returns an empty batch in a checkout whose only member is oak, and the index of oak.
func openOak(t *testing.T, tool string) (*indextest.Index, *batch, workspace.Artifact) {
	const python = `printf '%s\n' '[project]' 'name = "oak"' 'version = "1.0.1"' > pyproject.toml; `
	const node = `echo '{"name": "oak", "version": "1.0.1"}' > package.json; `
	project, isKnown := map[string]struct {
		index  func(testing.TB) *indextest.Index
		script string
	}{
		"npm":    {indextest.EmptyNPM, node},
		"pnpm":   {indextest.EmptyNPM, node + "touch pnpm-lock.yaml"},
		"yarn":   {indextest.EmptyNPM, node + "touch yarn.lock; yarn install --no-immutable"},
		"bun":    {indextest.EmptyNPM, node + "touch bun.lockb"},
		"cargo":  {indextest.Cargo, `printf '%s\n' '[package]' 'name = "oak"' 'version = "1.0.1"' > Cargo.toml; mkdir src; touch src/lib.rs`},
		"uv":     {indextest.Python, python},
		"poetry": {indextest.Python, python + `printf '[[tool.poetry.source]]\nname = "local"\nurl = "%s"\n' $UV_DEFAULT_INDEX >> pyproject.toml`},
	}[tool]
	if !isKnown {
		t.Fatalf("openOak has no project for %s", tool)
	}
	f := &fixture{T: t, dir: t.TempDir(), index: project.index(t)}
	f.sh(".", "mkdir repo; cd repo; "+project.script)
	noRetries := []string{"npm_config_fetch_retries=0", "pnpm_config_fetch_retries=0", "YARN_HTTP_RETRY=0"}
	b := f.batch(slices.Concat(f.index.Environ, noRetries))
	b.checkout.Others = artifactsOf(t, filepath.Join(f.dir, "repo"))
	return f.index, b, b.checkout.Others[0]
}

// answer returns the index in this situation.
func (s situation) answer(ecosystem string) indextest.Interceptor {
	return func(w http.ResponseWriter, r *http.Request) bool {
		switch isAboutOak := path.Base(r.URL.Path) == "oak"; {
		case !isAboutOak && (s.status == 0 || s.status == 404 || ecosystem == workspace.Cargo):
			return false
		case s.status != 0:
			indextest.Refuse(w, r, s.status, "no")
		case ecosystem == workspace.NPM:
			s.answerNPM(w, r)
		case ecosystem == workspace.Cargo:
			for _, v := range slices.Concat(s.versions, s.yanked) {
				fmt.Fprintf(w, `{"name": "oak", "vers": %q, "deps": [], "features": {}, "cksum": "%064d", "yanked": %t}`+"\n",
					v, 0, slices.Contains(s.yanked, v))
			}
		default:
			w.Header().Set("Content-Type", "text/html")
			for _, v := range slices.Concat(s.versions, s.yanked) {
				mark := map[bool]string{true: `data-yanked=""`}[slices.Contains(s.yanked, v)]
				fmt.Fprintf(w, `<a href="/oak-%s-py3-none-any.whl" data-requires-python=%q %s>oak-%[1]s-py3-none-any.whl</a>`, v, s.python, mark)
			}
		}
		return true
	}
}

func (s situation) answerNPM(w http.ResponseWriter, r *http.Request) {
	versions, tags := make(map[string]any), make(map[string]string)
	for _, v := range s.versions {
		versions[v] = map[string]any{"name": "oak", "version": v, "dist": map[string]string{"tarball": "http://" + r.Host + "/oak.tgz"}}
		tags["latest"] = v
	}
	if s.latest == "none" {
		delete(tags, "latest")
	} else if s.latest != "" {
		tags["latest"] = s.latest
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(map[string]any{"name": "oak", "versions": versions, "dist-tags": tags})
}
