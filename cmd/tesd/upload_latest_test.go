package main

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tesd/tesd/internal/test/indextest"
	"github.com/tesd/tesd/internal/test/testenv"
)

// npmPage returns what an npm registry says of a package. tags is the inside of a JSON object.
func npmPage(name, tags string, versions ...string) string {
	var entries []string
	for _, v := range versions {
		entries = append(entries, fmt.Sprintf(`%q: {"name": %q, "version": %[1]q, "dist": {}}`, v, name))
	}
	return fmt.Sprintf(`{"name": %q, "dist-tags": {%s}, "versions": {%s}}`, name, tags, strings.Join(entries, ", "))
}

// wheelLink returns the link to a version of oak on the page of a Python index.
func wheelLink(version, attributes string) string {
	return fmt.Sprintf(`<a href="/files/oak-%s-py3-none-any.whl" data-core-metadata="true" %s>a wheel</a>`, version, attributes)
}

// crateLines returns what a sparse index of Cargo says of oak.
func crateLines(versions ...string) (lines string) {
	for _, v := range versions {
		lines += fmt.Sprintf(`{"name": "oak", "vers": %q, "deps": [], "features": {}, "cksum": "%064d"}`+"\n", v, 0)
	}
	return lines
}

// servePage answers each question about a package with a page. It serves no archives, and notes the
// body of an upload to npm in the result. After an upload, the page lists 1.0.1.
func servePage(index *indextest.Index, name, page string) (uploads <-chan string) {
	bodies := make(chan string, 1)
	var current atomic.Value
	current.Store(page)
	index.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		isAboutPackage := strings.HasSuffix(strings.TrimSuffix(r.URL.Path, "/"), "/"+name)
		switch page := current.Load().(string); {
		case isAboutPackage && r.Method == http.MethodPut:
			body, _ := io.ReadAll(r.Body)
			bodies <- string(body)
			current.Store(npmPage(name, `"latest": "1.0.1"`, "1.0.1"))
			return false
		case r.Method == http.MethodPost: // an upload of Python
			current.Store(wheelLink("1.0.1", ""))
			return false
		case isAboutPackage && r.Method == http.MethodGet:
			w.Header().Set("Content-Type", "application/json")
			if strings.HasPrefix(page, "<") {
				w.Header().Set("Content-Type", "text/html")
			}
			io.WriteString(w, page)
		case strings.HasSuffix(r.URL.Path, ".metadata"):
			fmt.Fprintf(w, "Metadata-Version: 2.1\nName: oak\nVersion: %s\n", strings.Split(r.URL.Path, "-")[1])
		default:
			return false
		}
		return true
	})
	return bodies
}

// TestAnswersOfRealIndexes checks, with the real package managers, that tesd understands what an index
// has, whatever the settings and the machine. The project has the tag v1.0.0, and releases oak 1.0.1.
func TestAnswersOfRealIndexes(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	const (
		ignores     = "oak@1.0.1 would ignore oak@3.0.0"
		legacy      = "echo tag=legacy >> ~/.npmrc"
		unpublished = `{"name": "oak", "time": {"unpublished": {"time": "2026-01-01T00:00:00.000Z", "versions": ["1.0.0"]}}}`
		vendor      = `mkdir .cargo vendor; touch vendor/.keep
			printf '%s\n' '[source.index]' "registry = '$CARGO_REGISTRIES_LOCAL_INDEX'" "replace-with = 'vendor'" \
				'[source.vendor]' "directory = 'vendor'" > .cargo/config.toml
			git add -A; git commit -qm 'chore: vendor'`
	)
	var (
		npmIsAhead    = npmPage("oak", `"latest": "3.0.0"`, "1.0.0", "3.0.0")
		npmHasHigher  = npmPage("oak", `"latest": "1.0.0", "future": "9.0.0"`, "1.0.0", "9.0.0")
		pythonIsAhead = wheelLink("1.0.0", "") + wheelLink("3.0.0", "")
	)
	for _, c := range []struct {
		situation, tool string
		program         string // an older version of the tool
		page            string
		setUp           string // a script that runs before the index has that page
		args            string

		wantRefusal string // empty if the version is uploaded
		wantTag     string // of an upload to npm
	}{
		{situation: "a higher version", tool: "npm", page: npmIsAhead, wantRefusal: ignores},
		{situation: "a higher version", tool: "npm", program: "npm9", page: npmIsAhead, wantRefusal: ignores},
		{situation: "a higher version", tool: "bun", page: npmIsAhead, wantRefusal: ignores},
		{situation: "a higher version", tool: "uv", page: pythonIsAhead, wantRefusal: ignores},
		{situation: "a higher version", tool: "uv", program: "uv0.9", page: pythonIsAhead, wantRefusal: ignores},
		{situation: "a higher version", tool: "poetry", page: pythonIsAhead, wantRefusal: ignores},

		{situation: "an unpublished name", tool: "npm", page: unpublished, wantTag: "latest"},
		{situation: "an unpublished name", tool: "pnpm", page: unpublished, wantTag: "latest"},
		{situation: "an unpublished name", tool: "yarn", page: unpublished, wantTag: "latest"},
		{situation: "an unpublished name", tool: "bun", page: unpublished, wantTag: "latest"},

		{situation: "a dist-tag in .npmrc", tool: "npm", page: npmIsAhead, setUp: legacy, wantTag: "legacy"},
		{situation: "a dist-tag in .npmrc", tool: "pnpm", program: "pnpm10", page: npmIsAhead, setUp: legacy, wantTag: "legacy"},
		{situation: "a dist-tag in .npmrc", tool: "pnpm", page: npmIsAhead, setUp: legacy, wantRefusal: ignores},
		{situation: "a dist-tag in .npmrc", tool: "yarn", page: npmIsAhead, setUp: legacy, wantRefusal: ignores},
		{situation: "a dist-tag in .npmrc", tool: "bun", page: npmIsAhead, setUp: legacy, wantRefusal: ignores},
		{situation: "a higher version that is not latest", tool: "npm", page: npmHasHigher, wantTag: "latest"},
		{situation: "that and a dist-tag in .npmrc", tool: "npm", page: npmHasHigher, setUp: legacy, wantTag: "legacy"},
		{situation: "that and a dist-tag in .npmrc", tool: "yarn", page: npmHasHigher, setUp: legacy, wantTag: "latest"},
		{
			situation: "that and a dist-tag in its own settings", tool: "pnpm", page: npmHasHigher, wantTag: "legacy",
			setUp: "echo 'tag: legacy' > pnpm-workspace.yaml; git add -A; git commit -qm 'chore: choose a tag'",
		},

		{situation: "a version for a future Python", tool: "uv", page: wheelLink("3.0.0", `data-requires-python="&gt;=3.40"`), wantRefusal: ignores},
		{situation: "an exclusive bound on Python", tool: "uv", page: wheelLink("3.0.0", `data-requires-python="&gt;3.40"`), wantRefusal: ignores},
		{situation: "only a yanked version", tool: "uv", page: wheelLink("3.0.0", "data-yanked")},
		{situation: "an empty project", tool: "uv", page: `<h1>Links for oak</h1><a href="../">up</a>`},
		{situation: "a redirect for signing in", tool: "uv", page: `<script>location = "/in?next=/oak/"</script>`, wantRefusal: "signing in"},
		{situation: "a local version", tool: "uv", page: wheelLink("1.0.0", "") + wheelLink("1.0.0+build.7", "")},
		{situation: "a higher, yanked version", tool: "poetry", page: wheelLink("1.0.0", "") + wheelLink("3.0.0", "data-yanked")},
		{situation: "the same, yanked version", tool: "poetry", page: wheelLink("1.0.1", "data-yanked"), wantRefusal: "already has oak@1.0.1"},
		{situation: "a namesake", tool: "uv", page: pythonIsAhead, setUp: "git tag -d v1.0.0", wantRefusal: "with an argument: oak=1.0.1"},
		{situation: "a namesake and an argument", tool: "uv", page: wheelLink("3.0.0", ""), setUp: "git tag -d v1.0.0", args: "oak=1.0.1"},

		{situation: "a lost archive", tool: "cargo", page: crateLines("1.0.0")},
		{situation: "a candidate above a higher version", tool: "cargo", page: crateLines("3.0.0", "4.0.0-rc.1"), wantRefusal: ignores},
		{situation: "vendored sources", tool: "cargo", page: crateLines("3.0.0"), setUp: vendor, wantRefusal: ignores},
	} {
		t.Run(c.situation+" with "+cmp.Or(c.program, c.tool), func(t *testing.T) {
			t.Parallel()
			if c.program == "uv0.9" {
				testenv.SkipUnlessFull(t)
			}
			m := realManagers()[c.tool]
			index := m.index(t)
			p := m.start(t, c.tool, index)
			p.useProgram(c.tool, cmp.Or(c.program, c.tool))
			p.env = append(p.env, "TESD_INDEX=127.0.0.1")
			p.sh(inRepo + c.setUp)
			uploads := servePage(index, "oak", c.page)

			if c.wantRefusal != "" {
				p.sh(inRepo+"refuse --offline "+c.args, c.wantRefusal)
				return
			}
			if c.tool == "cargo" { // after the upload, Cargo waits until the index lists it
				p.sh(inRepo+"tesd publish --offline --dry-run", "would upload oak@1.0.1")
				return
			}
			p.sh(inRepo+"tesd publish --offline "+c.args, "uploaded oak@1.0.1")
			if want := fmt.Sprintf(`"dist-tags":{%q:`, c.wantTag); c.wantTag != "" && !strings.Contains(<-uploads, want) {
				t.Errorf("the upload lacks %s", want)
			}
		})
	}
}

// TestCacheOfNPMHidesNothing checks that a look-up reaches the index, even if the settings let npm
// answer from its cache.
func TestCacheOfNPMHidesNothing(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	t.Parallel()
	for _, setting := range []string{"prefer-offline=true", "cache-min=9999"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			index := indextest.EmptyNPM(t)
			p := realManagers()["npm"].start(t, "npm", index)
			servePage(index, "oak", npmPage("oak", `"latest": "1.0.0"`, "1.0.0"))
			p.sh("echo "+setting+" >> ~/.npmrc; npm view oak version", "1.0.0")

			servePage(index, "oak", npmPage("oak", `"latest": "3.0.0"`, "1.0.0", "3.0.0"))

			p.sh("npm view oak version", "1.0.0")
			p.sh(inRepo+"refuse --offline --index 127.0.0.1", "would ignore oak@3.0.0")
		})
	}
}

// TestMemberWithOnlyACandidate checks, with the real npm, that a member meets no need if its index has
// only a pre-release of another version, although it has a tag.
func TestMemberWithOnlyACandidate(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "npm")
	t.Parallel()
	index := indextest.EmptyNPM(t)
	servePage(index, "core", npmPage("core", `"rc": "0.9.0-rc.0"`, "0.9.0-rc.0"))
	p := newProject(t, index)

	p.sh(uiNeedsCore+inRepo+"refuse --offline --upload", "ui@1.0.1 needs core")
}

// TestCrateWithMissingSibling checks, with the real Cargo, that a sibling which the index lacks is
// a conflict, although Cargo fails first.
func TestCrateWithMissingSibling(t *testing.T) {
	testenv.SkipUnlessReleaseTool(t)
	testenv.Need(t, "cargo")
	t.Parallel()
	p := newProject(t, indextest.Cargo(t))
	p.sh(`mkdir -p repo/oak/src repo/sap/src; cd repo; echo target > .gitignore; touch oak/src/lib.rs sap/src/lib.rs
		printf '%s\n' '[workspace]' 'members = ["oak", "sap"]' > Cargo.toml
		for name in oak sap; do printf '%s\n' '[package]' "name = '$name'" 'version = "1.0.0"' > $name/Cargo.toml; done
		printf '%s\n' '[dependencies]' "sap = {path = '../sap', version = '1.0.0', registry = '$CARGO_REGISTRY_DEFAULT'}" >> oak/Cargo.toml
		cargo generate-lockfile; git init -qb main; git add -A; git commit -qm 'chore: start'; git tag oak@1.0.0; git tag sap@1.0.0
		echo >> oak/src/lib.rs; git commit -qam 'fix: one'`)

	for _, flags := range []string{"--dry-run", ""} {
		p.sh("cd repo; tesd publish --offline --upload "+flags+" || echo exit $?", "oak@1.0.1 needs sap", "exit 4\n")
	}
}

// TestLatestOfRealIndexes checks that a release does not ignore a higher version in the index, even
// if the question for it fails. uv and Cargo ask that question with a command of its own.
func TestLatestOfRealIndexes(t *testing.T) {
	testenv.SkipUnlessMatrices(t)
	t.Parallel()
	for tool, question := range map[string]string{"cargo": "add*", "uv": "*--resolution=highest*"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			m := realManagers()[tool]
			p := m.start(t, tool, m.index(t))
			p.env = append(p.env, "TESD_INDEX=127.0.0.1", "TOOL="+tool, "QUESTION="+question)

			// Another repository has released oak 3.0.0.
			p.sh(`cp -R repo other; cd other; tesd publish --offline oak=3.0.0`)
			p.sh(inRepo+"refuse --offline", "oak@1.0.1 would ignore oak@3.0.0")

			// The index now fails only when it is asked for that version.
			p.sh(`mkdir bin
				printf '#!/bin/sh\ncase "$*" in %s) echo "503 Service Unavailable" >&2; exit 1; esac\nexec %s "$@"\n' \
					"$QUESTION" "$(command -v $TOOL)" > bin/$TOOL
				chmod +x bin/$TOOL; PATH=$PWD/bin:$PATH
				`+inRepo+"refuse --offline", "asking the index for the latest version of oak", "503")
		})
	}
}
