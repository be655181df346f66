package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/internal/test/forgetest"
	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// TestDraftsOnGitea checks that on a real Gitea, each release gets one page even if publish runs twice, and that notes
// written by hand are kept.
func TestDraftsOnGitea(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	const releases = "/repos/ada/sea/releases"
	gitea, p := forgetest.StartGitea(t), newProject(t, indextest.Python(t))
	p.env = append(p.env, "TESD_FORGE_TOKEN="+gitea.Token, "ORIGIN="+gitea.CreateRepository(t, "sea"))
	p.sh(`git init -qb main; git remote add origin $ORIGIN; echo '{"name": "sea", "version": "1.0.0"}' > package.json
		printf 'forge: gitea\nforge-releases: draft\n' > tesd.yaml; git add -A; git commit -qm start; git tag v1.0.0; git push -q origin main v1.0.0`)
	const release = "; echo >> file; git add -A; git commit -qm \"fix: $bug\"; tesd publish --push; tesd publish --push"

	// For v1.0.1, tesd creates the draft.
	p.sh("bug=crash"+release, "v1.0.1 on the forge, as a draft")

	// For v1.0.2, it fills an empty draft.
	gitea.Call(t, http.MethodPost, releases, `{"tag_name": "v1.0.2", "name": "Empty", "draft": true}`)
	p.sh("bug=leak"+release, "added the notes to the draft")

	// For v1.0.3, the settings no longer ask for drafts. tesd publishes the existing one as it is.
	gitea.Call(t, http.MethodPost, releases, `{"tag_name": "v1.0.3", "name": "Winter", "body": "written by hand", "draft": true}`)
	p.sh("bug=hang; echo 'forge: gitea' > tesd.yaml" + release)

	var pages []struct {
		Name, Body string
		Draft      bool
	}
	if err := json.Unmarshal([]byte(gitea.Call(t, http.MethodGet, releases, "")), &pages); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, page := range pages {
		words := strings.Fields(page.Body)
		hasOwnNotes := slices.Contains(words, "crash") || slices.Contains(words, "leak") || slices.Contains(words, "hang")
		got = append(got, fmt.Sprintf("%s draft=%t generated=%t", page.Name, page.Draft, hasOwnNotes))
	}
	slices.Sort(got)
	want := []string{"Empty draft=true generated=true", "Winter draft=false generated=false", "v1.0.1 draft=true generated=true"}
	if !slices.Equal(got, want) {
		t.Errorf("the releases are %+v, want %q", pages, want)
	}
}
