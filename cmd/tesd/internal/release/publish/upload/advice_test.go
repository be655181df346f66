package upload_test

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestAdvisedVariablesStateTheirReach checks that each message which advises a variable for the
// index states its condition, and has another way for a release with several indexes.
func TestAdvisedVariablesStateTheirReach(t *testing.T) {
	const (
		poetry     = pyproject + "[tool.poetry]\n"
		ownCommand = "give a an upload command in tesd.yaml"
	)
	for name, c := range map[string]struct {
		files              files
		variable, otherWay string
	}{
		"two indexes of uv": {
			files:    files{"pyproject.toml": pyproject + uvEntry("house", house) + uvEntry("mirror", mirror)},
			variable: "UV_PUBLISH_INDEX", otherWay: ownCommand,
		},
		"a test index of uv": {
			files:    files{"pyproject.toml": pyproject + uvEntry("testing", house)},
			variable: "UV_PUBLISH_INDEX or UV_PUBLISH_URL", otherWay: ownCommand,
		},
		"a hidden index of uv": {
			files:    files{"pyproject.toml": pyproject + uvEntry("house", house), "uv.toml": ""},
			variable: "UV_PUBLISH_URL", otherWay: "Copy the entry",
		},
		"broken settings of uv": {
			files:    files{"pyproject.toml": pyproject, "uv.toml": "[[index"},
			variable: "UV_PUBLISH_URL", otherWay: "Repair that file",
		},
		"two repositories of Poetry": {
			files:    files{"pyproject.toml": poetry, "poetry.toml": "repositories = {a.url = 'a', b.url = 'b'}"},
			variable: "POETRY_REPOSITORIES_NAME_URL", otherWay: ownCommand,
		},
		"a test repository of Poetry": {
			files:    files{"pyproject.toml": poetry, "poetry.toml": "repositories.testing.url = 'a'"},
			variable: "POETRY_REPOSITORIES_NAME_URL", otherWay: ownCommand,
		},
		"broken settings of Poetry": {
			files:    files{"pyproject.toml": poetry, "poetry.toml": "[repositories"},
			variable: "POETRY_REPOSITORIES_NAME_URL", otherWay: "Repair that file",
		},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for name, text := range c.files {
				writeFile(t, root, name, text)
			}

			_, doubt, err := upload.DescribeIndex(t.Context(), root, []string{"HOME=" + t.TempDir()}, artifactsOf(t, root)[0], false)

			said := fmt.Sprint(doubt, err)
			for _, want := range []string{"If all packages go to the same index, set " + c.variable, "applies to every package", c.otherWay} {
				if !strings.Contains(said, want) {
					t.Errorf("got %q; want %q", said, want)
				}
			}
		})
	}
}

// TestAdviceForRefusedRerun checks that a rerun which would miss the announced registry has a way to
// each of the two, and that its upload by hand keeps the dist-tag.
func TestAdviceForRefusedRerun(t *testing.T) {
	useChoiceTool(t)
	for name, npmrc := range map[string]string{
		"a setting can help":           "",
		"only an upload by hand helps": "@co:registry=" + ofUser,
	} {
		t.Run(name, func(t *testing.T) {
			c := choiceCase{config: field("@co:registry", house), packed: unchanged, isSpent: true}
			b := c.newBatch(t, files{"package.json": `{"private": true, "workspaces": ["packages/*"]}`, ".npmrc": npmrc})

			err := cmp.Or(b.Check(t.Context()), b.pack())

			wantError(t, err, "If you mean "+ofUser+", log in to it before you start tesd")
			wantError(t, err, "send it to "+house+" without a commit")
			wantError(t, err, "A pre-release or a hotfix for npm needs its dist-tag")
		})
	}
}

// TestCargoRefusesBuiltFiles checks that Cargo's refusal of uncommitted files gets advice, also if
// it comes only with the upload, for which Cargo packs again.
func TestCargoRefusesBuiltFiles(t *testing.T) {
	testenv.Need(t, "sh", "tar")
	for _, step := range []string{"package", "publish"} {
		t.Run("cargo "+step, func(t *testing.T) {
			bin, root := t.TempDir(), t.TempDir()
			refusal := "case $1 in\n  " + step + ") echo 'changes that were not yet committed into git'; exit 101 ;;"
			writeFile(t, bin, "cargo", strings.Replace(fakeTool, "case $1 in", refusal, 1))
			t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
			writeFile(t, root, "Cargo.toml", "[package]\nname = 'a'\nversion = '1.0.0'\npublish = ['own']\n")
			environ := []string{"CALLS=" + os.DevNull, "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
			b := newBatch(t, root, environ, packagesOf(artifactsOf(t, root)))

			err := b.pack()
			if err == nil {
				err = b.upload(upload.Options{})
			}

			wantError(t, err, "If your build adds those files, and they do not belong in the crate, remove them in the build")
			wantError(t, err, `let "prepare" write them, or set "upload: cargo publish -p a --allow-dirty"`)
		})
	}
}
