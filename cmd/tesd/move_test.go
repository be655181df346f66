package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/cli"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestMoveAndRelease checks that scripts/move gives a copy of this repository a new home without a trace of the old
// one, and that the copy can release itself. packaging/test-release also builds such a copy.
func TestMoveAndRelease(t *testing.T) {
	testenv.SkipUnlessLong(t)
	t.Parallel()
	testenv.Need(t, "bash", "git", "perl")
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	if exec.Command("git", "ls-files", "--error-unmatch", "main.go").Run() != nil {
		testenv.Missing(t, "a git checkout")
	}
	environ := append(gitEnviron(), "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir(), "GOTOOLCHAIN=local", "ROOT="+root, "VERSION="+cli.ReadBuild().Version)
	p := &project{t, t.TempDir(), environ}

	// To save time, the copy lacks the test data, and most of its Go files are empty. The exceptions are those with the release
	// version or the name of the action, and one whose imports the move must sort again.
	p.sh(`git init -qb main copy; git init -q --bare origin; cd copy; git remote add origin ../origin
		git -C "$ROOT" ls-files '*.go' > ../files; sed -n 's|/[^/]*$||p' ../files | sort -u | xargs mkdir -p; xargs touch < ../files
		{
			git -C "$ROOT" ls-files ':!*.go' ':!*/testdata/*'
			git -C "$ROOT" grep -lE 'releaseVersion =|@v" \+|--action .*@main|spf13/cobra/doc' '*.go'
		} | (cd "$ROOT"; tar -cf - -T -) | tar -xf -
		git add -A; git commit -qm start
		grep -qF "baseline: {version: $VERSION}" tesd.yaml || git tag "v$VERSION"`)

	// Invalid names are refused, and change nothing.
	p.sh(`cd copy; for name in '' harbor harbor/ui/x harbor/ui.git 'har bor/ui' https://github.com/harbor/ui; do
			if scripts/move "$name"; then exit 1; fi
		done
		for image in tesd Harbor/ui harbor/ui:1 https://registry.example/ui; do
			if IMAGE=$image scripts/move harbor/ui; then exit 1; fi
		done
		git diff --exit-code`)

	// The first owner sorts before the other imports, and the second after them. The third move changes only the image, whose
	// old name is that of the repository. The brackets in the patterns keep a move from editing this file.
	for _, c := range []struct{ home, variable, image string }{
		{home: "Abyss-Inc/Tesd.Next", image: "abyss-inc/tesd.next"},
		{home: "zebra-fish/versions", image: "zebra-fish/versions"},
		{home: "zebra-fish/versions", variable: "registry.example:5000/reef/server", image: "registry.example:5000/reef/server"},
		{home: "zebra-fish/numbers", variable: "zebrafish/versions", image: "zebrafish/versions"},
	} {
		// Neither the old home, the old image nor a placeholder is left, and the Go files are still formatted.
		p.sh(`cd copy; old=$(sed -n 's|^module github.com/||p' go.mod); old_image=$(sed -n 's/^  image: \(.*\):.*/\1/p' packaging/compose.yaml)
			IMAGE=` + c.variable + ` scripts/move ` + c.home + `
			if test "$old" != ` + c.home + ` && git grep -inE "github\.com/$old\b|$old@(v|main)" ':!scripts/move'; then exit 1; fi
			if git grep -nE "(^|[^/])$old_image([^@]|$)|YOUR_ORG/[t]esd|TESD_DOWNLOADS:[?]|before the [m]ove:|<!-- [e]nd -->" \
				':!scripts/move'; then exit 1; fi
			test -z "$(find . -name '*.go' -size +0 -exec "$(go env GOROOT)/bin/gofmt" -l {} +)"
			git commit -qam 'all: move'`)
		for _, text := range []string{
			"module github.com/" + c.home, "uses: " + c.home + "@v", "IMAGE: " + c.image, "image: " + c.image + ":", "docker pull " + c.image,
			"${TESD_DOWNLOADS:-https://github.com/" + c.home + "/releases/download}", "go install github.com/" + c.home + "/cmd/tesd@latest",
			"--config /etc/tesd/tesd.json", // contains the first owner and name, but must not change
		} {
			p.sh("git -C copy grep -qF -e '" + text + "'")
		}
	}
	p.sh(`cd copy; ! git grep -niE 'not (yet )?(public|published)( as a module)? yet|no public (downloads|home)' '*.md' ':!CHANGELOG.md'`)
	checkLinks(t, filepath.Join(p.dir, "copy"))

	p.sh(`cd copy; git push -qu --tags origin main`)
	// A release has one heading in the changelog, even if its edits were committed in advance. The old version is gone from
	// the action and the image, which the last move has named "numbers" and "versions".
	const prepare = `tesd plan --write; git add -A; git commit -qm 'all: prepare the release'; git push -q`
	const addNotes = `perl -0777 -pi -e 's/^(?=## \[)/## [Unreleased]\n\nMore notes.\n\n/m' CHANGELOG.md; git rm -q .tesd-proposal.json; git commit -qam 'docs: add notes'; git push -q`
	for _, before := range []string{"", prepare, prepare + "\n" + addNotes} {
		p.sh(`cd copy; old=$(sed -n 's/^const releaseVersion = "\(.*\)"/\1/p' cmd/tesd/internal/cli/app_version.go)
			git commit -q --allow-empty -m 'cli: change something'; git push -q
			` + before + `
			tesd publish
			new=$(git -C ../origin tag --points-at main | sed s/^v//); test "$new" != "$old"
			test "$(sed -n 's/^## \[\([^]]*\)\].*/\1/p' CHANGELOG.md | head -n 2 | xargs)" = "$new $old"
			git grep -qF "releaseVersion = \"$new\""
			! git grep -nE "(numbers@v|versions:|TESD_RELEASE:-)$old"`)
	}
}
