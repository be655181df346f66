package upload_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// rerun packs the first artifact as a run does that follows a failed one.
func (f *fixture) rerun(isAccepted bool) (*batch, error) {
	b := f.batch(f.index.Environ, f.artifacts[0])
	b.Phase = upload.Begun
	b.Packages[0].IsAccepted = isAccepted
	return b, b.pack()
}

// TestRerunComparesFiles checks with each real package manager that a rerun recognizes its own
// upload in an index that needs a login, and doubts one with other files until a person accepts it.
func TestRerunComparesFiles(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	npm := indextest.SharedNPM(t)
	for tool, start := range map[string]func(testing.TB) *indextest.Index{
		"npm": npm, "pnpm": npm, "yarn": npm, "bun": npm,
		"cargo": indextest.Cargo, "uv": indextest.Python, "poetry": indextest.Python,
	} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, tool, start(t))
			first := f.batch(f.index.Environ, f.artifacts[0])
			must(t, errors.Join(first.pack(), first.upload(upload.Options{})))
			if tool != "cargo" && tool != "poetry" { // these need another variable for reading
				f.index.RequireLogin()
			}
			dir := "repo/" + f.artifacts[0].Dir

			f.sh(dir, "find . -type f -exec touch -t 203001010000 {} +")
			_, err := f.rerun(false)
			must(t, err)

			f.sh(dir, `find . -name '*.js' -o -name '*.rs' -o -name '*.py' | grep -v node_modules | while read -r file; do echo >> "$file"; done`)
			_, err = f.rerun(false)
			wantError(t, err, "the archive in the index differs in")

			b, err := f.rerun(true)
			must(t, errors.Join(err, b.upload(upload.Options{Rerun: true})))
			if !strings.Contains(b.log, "is already in the index") {
				t.Errorf("the accepted rerun has logged:\n%s", b.log)
			}
		})
	}
}

// TestPoetryFetchesNoArchive checks that a rerun leaves a doubt if only Poetry can read the index.
// Poetry would run the build code of whatever archive it finds there.
func TestPoetryFetchesNoArchive(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	f := newFixture(t, "poetry", indextest.Python(t))
	first := f.batch(f.index.Environ, f.artifacts[0])
	must(t, errors.Join(first.pack(), first.upload(upload.Options{})))
	f.index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, ".whl") || strings.HasSuffix(r.URL.Path, ".tar.gz") {
			t.Errorf("%s has fetched %s", r.UserAgent(), r.URL.Path)
		}
		isTesd := strings.HasPrefix(r.UserAgent(), "Go-")
		if isTesd {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return isTesd
	})

	_, err := f.rerun(false)

	wantError(t, err, "if it needs a login, set POETRY_HTTP_BASIC_")
}

// TestRerunComparesStagedFiles checks that a rerun recognizes its own stage, and doubts another.
func TestRerunComparesStagedFiles(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for _, tool := range []string{"npm", "pnpm", "yarn", "bun"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, tool, indextest.EmptyNPM(t))
			f.index.Intercept(new(indextest.Stages).Serve)
			b := f.batch(f.index.Environ, f.artifacts[0])
			b.checkout.Stages = true
			b.open(b.Packages)
			must(t, errors.Join(b.pack(), b.upload(upload.Options{})))
			b.Phase = upload.Begun

			must(t, b.pack())

			f.sh("repo/"+f.artifacts[0].Dir, `for file in $(find . -name '*.js' | grep -v node_modules); do echo >> "$file"; done`)
			wantError(t, b.pack(), "the archive in the index differs in")
		})
	}
}
