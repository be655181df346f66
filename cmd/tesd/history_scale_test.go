package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// withFixture generates 40 packages with two releases each, and a file that never changes. Among
// its lines, that file has the current version of every package.
func withFixture(tb testing.TB, lines int) *monorepo {
	const packages = 40
	var fixture strings.Builder
	for i := range packages {
		fmt.Fprintf(&fixture, "\"version\": \"%d.4.1\",\n", i+1)
	}
	for i := range lines {
		fmt.Fprintf(&fixture, "\"description\": \"line %d of a recorded response\",\n", i)
	}
	var script importScript
	script.commit("chore: start")
	script.file("package.json", `{"private": true, "workspaces": ["p/*"]}`)
	script.file("test/fixture.txt", fixture.String())
	for patch := range 2 {
		for i := range packages {
			version := fmt.Sprintf("%d.4.%d", i+1, patch)
			script.commit("fix: a leak")
			script.file(fmt.Sprintf("p/%d/package.json", i), fmt.Sprintf(`{"name": "p%d", "version": %q}`, i, version))
			script.tag(fmt.Sprintf("p%d@%s", i, version))
		}
	}
	return script.checkOut(tb)
}

// withReleases generates a package with a tag and a section of its changelog for each release.
func withReleases(tb testing.TB, releases int) *monorepo {
	var script importScript
	changelog := ""
	for minor := range releases {
		script.commit("feat: a feature")
		script.file("package.json", fmt.Sprintf(`{"name": "lib", "version": "1.%d.0"}`, minor))
		script.tag(fmt.Sprintf("v1.%d.0", minor))
		changelog = fmt.Sprintf("## 1.%d.0\n\n### Features\n\n- feature %[1]d\n\n", minor) + changelog
	}
	script.commit("docs: add a changelog")
	script.file("CHANGELOG.md", changelog)
	return script.checkOut(tb)
}

// withReleasedCommits generates a package with long messages before its release. After it come a
// squash and a revert without an id, for which a plan looks at older commits.
func withReleasedCommits(tb testing.TB, commits int) *monorepo {
	var script importScript
	for i := range commits {
		body := strings.Repeat(fmt.Sprintf("- menu: close a file (#%d)\n", i), 100)
		script.commit(fmt.Sprintf("chore(deps): update x (#%d)\n\n%s", i, body))
		script.file("lib/package.json", `{"name": "lib", "version": "1.0.0"}`)
		script.file("lib/index.js", fmt.Sprint("// ", i))
	}
	script.tag("v1.0.0")
	script.commit("Rework the menu\n\n* fix: a leak\n* fix: a crash\n* feat: add tabs")
	script.file("lib/index.js", "1")
	script.commit(`Revert "chore(deps): update x (#1)"`)
	script.file("lib/index.js", "2")
	return script.checkOut(tb)
}

// allocations runs a command in this process, and returns how many objects and bytes it allocates.
func (m *monorepo) allocations(args ...string) (objects, bytes int) {
	m.tb.Chdir(m.dir)
	var output strings.Builder
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	code := run(m.tb.Context(), args, m.env, strings.NewReader(""), &output, &output)
	runtime.ReadMemStats(&after)
	if code != 0 {
		m.tb.Fatalf("tesd %s has exited with %d:\n%s", args, code, &output)
	}
	return int(after.Mallocs - before.Mallocs), int(after.TotalAlloc - before.TotalAlloc)
}

// TestInitReadsEqualFilesOnce checks that a file is not read again for each package that it mentions.
func TestInitReadsEqualFilesOnce(t *testing.T) {
	const fixtureBytes = 1_000_000

	_, small := withFixture(t, 0).allocations("init")
	_, large := withFixture(t, fixtureBytes/50).allocations("init")

	if copies := (large - small) / fixtureBytes; copies > 20 {
		t.Errorf("init has allocated %d times the size of a file, want at most 20", copies)
	}
}

// TestRecordParsesTheChangelogOnce checks that a tag costs no more if the changelog is long.
func TestRecordParsesTheChangelogOnce(t *testing.T) {
	// The tags move to one commit, so that reading manifests does not hide the cost of the notes.
	record := func(releases int) int {
		m := withReleases(t, releases)
		m.run("sh", "-c", `git for-each-ref --format='update %(refname) main~' refs/tags | git update-ref --stdin`)
		objects, _ := m.allocations("record", "--tags")
		return objects
	}

	if few, many := record(100), record(800); many > 12*few {
		t.Errorf("100 tags take %d allocations and 800 take %d, want at most 12 times as many", few, many)
	}
}

// TestPlanParsesNoReleasedBodies checks that a released commit costs little, although its body has
// 100 lines. Parsing would take at least two allocations for each of them.
func TestPlanParsesNoReleasedBodies(t *testing.T) {
	for _, c := range []struct{ name, script string }{
		{name: "one package", script: "true"},
		{
			name: "beside a package to which every commit is new",
			script: `mkdir tool; echo '{"name": "tool", "version": "0.1.0"}' > tool/package.json
				echo '{infer: false, packages: {tool: {release: false}, lib: {tag: "v{version}"}}}' > tesd.yaml`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := func(commits int) int {
				m := withReleasedCommits(t, commits)
				m.run("sh", "-ec", c.script)
				objects, _ := m.allocations("plan", "--offline")
				return objects
			}

			few, many := plan(10), plan(510)

			if each := (many - few) / 500; each > 100 {
				t.Errorf("a released commit takes %d allocations, want at most 100", each)
			}
		})
	}
}

// BenchmarkHistory runs commands in repositories with a long past. Ten times the size should take
// at most ten times as long, and for init hardly longer.
func BenchmarkHistory(b *testing.B) {
	for _, c := range []struct {
		name     string
		generate func(testing.TB, int) *monorepo
		size     int
		args     string
	}{
		{name: "init/lines", generate: withFixture, size: 8000, args: "init"},
		{name: "record/releases", generate: withReleases, size: 200, args: "record --tags"},
		{name: "plan/commits", generate: withReleasedCommits, size: 2000, args: "plan --offline"},
	} {
		for _, size := range []int{c.size, 10 * c.size} {
			b.Run(fmt.Sprint(c.name, "=", size), func(b *testing.B) {
				m := c.generate(b, size)
				for round := 0; b.Loop(); round++ {
					m.env = append(m.env, fmt.Sprint("TESD_REGISTRY=round-", round))
					m.run(append([]string{commandName}, strings.Fields(c.args)...)...)
					if err := os.RemoveAll(filepath.Join(m.dir, "tesd.yaml")); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// BenchmarkStamp checks 200 patterns whose class \S covers nearly all of Unicode.
func BenchmarkStamp(b *testing.B) {
	var values, registry strings.Builder
	for i := range 200 {
		fmt.Fprintf(&values, "e%d:\n  image: shop/e%[1]d:1.0.0\n", i)
		fmt.Fprintf(&registry, "- {id: e%d, currentVersion: 1.0.0, files: [{path: values.yaml, pattern: 'shop/e%[1]d:(\\S+)'}]}\n", i)
	}
	var script importScript
	script.commit("chore: start")
	script.file("values.yaml", values.String())
	script.file("registry.yaml", registry.String())
	m := script.checkOut(b)
	m.run(commandName, "apply", "registry.yaml")
	for b.Loop() {
		m.run(commandName, "stamp", "--check")
	}
}
