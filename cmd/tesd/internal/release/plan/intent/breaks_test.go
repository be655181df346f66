package intent_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// A grammarRule is one sentence of the grammar, with texts that are signs and texts that are not.
type grammarRule struct {
	name          string
	signs, others []string
}

// check asks for each text of the rule whether it is a sign.
func (r grammarRule) check(t *testing.T, place string, isSign func(text string) bool) {
	t.Run(r.name+"/"+place, func(t *testing.T) {
		for _, text := range r.signs {
			if !isSign(text) {
				t.Errorf("%q is no sign, but must be one", text)
			}
		}
		for _, text := range r.others {
			if isSign(text) {
				t.Errorf("%q is a sign, but must not be", text)
			}
		}
	})
}

// TestGrammarOfBreaks checks that a text means the same in a commit, in a changelog and in a news
// fragment. It follows "Signs of a break" in docs/reference/refusals.md.
func TestGrammarOfBreaks(t *testing.T) {
	news := towncrier(t, "")
	for _, rule := range []grammarRule{
		{
			name: "the keyword has two stems, in any case",
			signs: []string{
				"breaking: sync() is gone", "Incompatible: sync() is gone", "Backward-incompatible change: sync() is gone",
				"backwards incompatible changes: sync() is gone", "Breaking API change: sync() is gone", "Breaking-Change: sync() is gone",
			},
			others: []string{"Removed: sync()", "Break: sync() is gone", "Incompatibility: sync() is gone"},
		},
		{
			name: "a heading sets it off",
			signs: []string{
				"### Breaking\n\n- sync() is gone", "### Possibly breaking changes\n\n- sync() is gone",
				"### :warning: Breaking changes\n\n- sync() is gone", "### Deprecations and incompatible changes\n\n- sync() is gone",
				"**Other breaking changes**\n\n- sync() is gone", "Other breaking changes\n---\n\n- sync() is gone",
				"BREAKING CHANGES IN THE CLIENT:\n\n* sync() is gone", "### Breaking\n\n#### Client\n\n- sync() is gone",
			},
		},
		{
			name:   "capitals set it off",
			signs:  []string{"- BREAKING sync() is gone", "- client: BREAKING drop sync()", "- Drop sync(), BREAKING"},
			others: []string{"- Breaking long words is faster"},
		},
		{
			name: "emphasis and brackets set it off",
			signs: []string{
				"- **Breaking** sync() is gone", "- _breaking_ sync() is gone", "- [breaking] sync() is gone",
				"- Drop sync() (breaking change)", "- Drop sync() [**breaking**]", "- Drop sync() **Breaking:** await it",
			},
			others: []string{"- List the [breaking changes](upgrade.md)"},
		},
		{
			name: "a label sets it off",
			signs: []string{
				"- Breaking: sync() is gone", "- Breaking (client): sync() is gone", "- Breaking(client): sync() is gone",
				"- Breaking change – sync() is gone", "It is faster. Breaking: sync() is gone", "- [x] Breaking change for users",
				"Breaking changes for plugins:\n- sync() is gone", "Breaking change\nsync() is gone", "Breaking change: #41",
			},
			others: []string{"- Avoid one kind of breaking: that of words", "Keeping it avoids a\nbreaking change."},
		},
		{
			name: "its place in an entry does not matter",
			signs: []string{
				"- All calls return promises.\n  **Breaking:** await them.", "- All calls return promises.\n  **Breaking**",
				"-\t**Breaking:** sync() is gone", "-\u00a0Breaking: sync() is gone", "3. Breaking: sync() is gone",
				"- Client\n  - Calls\n      - Breaking: sync() is gone", "It is faster.\r\n\r\nBreaking: sync() is gone\r\n",
			},
		},
		{
			name: "between two words, it is prose",
			others: []string{
				"This is a breaking change for plugins.", "- Keep BREAKING words apart", "Notes with **Breaking** come first.",
				"### Why breaking changes are rare\n\n- They cost time",
			},
		},
		{
			name: "a longer name or a negation is no keyword",
			others: []string{
				"- Link to BREAKING.md", "- Take v3.1.0+incompatible", "- (groundbreaking) Add sync()", "- Add sync() (non-breaking)",
				"Not breaking: sync() was private", "### Line breaking\n\n- Keep URLs whole", "**No breaking changes**\n\n- Add sync()",
			},
		},
		{
			name:   "a scope counts only if it is the word breaking",
			signs:  []string{"* feat(breaking): drop sync()", "* feat(BREAKING): drop sync()", "* docs(breaking-changes): BREAKING: drop a page"},
			others: []string{"* docs(breaking-changes): add a page", "* fix(client, breaking): retry", "* fix(incompatible): name the peer"},
		},
		{
			name: "only the author's own words count",
			signs: []string{
				"```\nsync()\n```\n\nBreaking: it is gone", "- [ ] Fix\n- [x] Breaking change", "Breaking: <!-- what? --> sync() is gone",
			},
			others: []string{
				"> Breaking: their sync() is gone", "<details>\n\nBreaking: their sync() is gone\n</details>",
				"```\nBREAKING: an example\n```", "<!--\nBreaking: an example\n-->", "- [x] Fix\n- [ ] Breaking change",
			},
		},
		{
			name:  "it must introduce something",
			signs: []string{"### Breaking\n\n-\n- sync() is gone", "- Breaking:\n  - sync() is gone"},
			others: []string{
				"### Breaking\n\n### Fixed\n\n- A leak", "BREAKING:\n\nFIXED:\n\n- A leak", "**Breaking**\n\n**Fixed**\n\n- A leak",
				"### Breaking\n\n-", "### Breaking\n<!-- What breaks? -->", "- Breaking:\n- A leak is fixed",
				"Breaking changes:\n\nSigned-off-by: Ada <ada@example.com>",
			},
		},
		{
			name: "a denial is the whole first clause",
			signs: []string{
				"Breaking: None is rejected as a limit", "Breaking: `None` is rejected", "Breaking: nothing is cached any more",
				"Breaking: no more sync()", "### Breaking\n\nNone of the old names remain.",
			},
			others: []string{
				"Breaking: none", "Breaking: no, it was private", "Breaking: n/a (only tests)", "Breaking: not applicable.",
				"### Breaking\n\n_Nothing yet._", "### Breaking\n\nNone in this release", "- Breaking:\n  - None known\n- A leak is fixed",
				"### Breaking\n\nThere are no known breaking changes here", "### Breaking?\n- [ ] Yes\n- [x] No",
			},
		},
	} {
		rule.check(t, "commit", func(text string) bool {
			c := rules(t, "").Parse("fix: tidy up\n\n"+text, 1)
			return c.UncountedBreak != "" || c.Changes[0].Breaking
		})
		rule.check(t, "changelog", func(text string) bool {
			return unreleased("CHANGELOG.md", "# Unreleased\n\n"+text+"\n\n# 1.0.0\n\n- Breaking: an old one\n") != nil
		})
		rule.check(t, "fragment", func(text string) bool {
			return news.AnnouncesBreak(intent.Fragment{Path: "news/4.bugfix.md", Content: []byte(text)})
		})
	}
}

// TestBreaksInTitles checks the grammar in the first line of a commit.
func TestBreaksInTitles(t *testing.T) {
	grammarRule{
		name: "a title is read like any other line",
		signs: []string{
			"fix: [BREAKING] drop sync()", "feat: BREAKING: drop sync()", "fix: drop sync() (breaking) (#4)", "feat(breaking): drop sync()",
			"breaking(client): drop sync()", "SEA-4 Breaking: drop sync()", ":warning: Breaking: drop sync()",
		},
		others: []string{
			"docs(breaking-changes): add a page", "docs(BREAKING CHANGES): add a page", "Breaking the client into parts",
			"fix: undo a breaking change", "Merge pull request #4 from ada/breaking",
		},
	}.check(t, "commit", func(title string) bool { return rules(t, "").Parse(title, 1).UncountedBreak != "" })
}

// TestBreaksInChangelogs checks what only changelogs have: leftovers of templates, and the
// headings of reStructuredText.
func TestBreaksInChangelogs(t *testing.T) {
	grammarRule{
		name:   "a placeholder or a denial says nothing of the entries after it",
		signs:  []string{"- None\n- sync() is gone", "None so far.\n\n- sync() is gone"},
		others: []string{"- TBD", "- TODO: list them", "- None\n- Nothing yet"},
	}.check(t, "markdown", func(text string) bool {
		return unreleased("CHANGELOG.md", "## Unreleased\n\n### Breaking\n\n"+text+"\n\n## 1.0.0\n") != nil
	})
	grammarRule{
		name:   "an underline makes a heading",
		signs:  []string{"API breaking changes\n~~~~~~~~~~~~~~~~~~~~\n\n- sync() is gone\n\nFixed\n~~~~~\n\n- A leak"},
		others: []string{"Breaking\n~~~~~~~~\n\nFixed\n~~~~~\n\n- A leak", "Breaking\n~~~~~~~~\n\n.. list them here"},
	}.check(t, "rst", func(text string) bool {
		return unreleased("NEWS.rst", "Unreleased\n----------\n\n"+text+"\n\n1.0.0\n-----\n\n- First\n") != nil
	})
}

// TestEachEntryIsAnAnnouncement checks that a further entry is never mistaken for an answered one.
func TestEachEntryIsAnAnnouncement(t *testing.T) {
	text := "## Unreleased\n\n- Drop a\n  [breaking]\n- Drop b\n  [breaking]\n- Add c\n\n### Breaking\n\n- Drop d\n- Drop e\n"

	got := unreleased("CHANGELOG.md", text)

	want := []string{"[breaking] - Drop a", "[breaking] - Drop b", "### Breaking - Drop d", "### Breaking - Drop e"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestBreaksInNamesOfFragments checks which files announce a break by their types or names.
func TestBreaksInNamesOfFragments(t *testing.T) {
	news := towncrier(t, `ignore = ["0-howto.md"]
		type = [{directory = "api", name = "Incompatible Changes"}, {directory = "removal", name = "Removals"}]`)
	isSign := func(file string) bool {
		name, text, _ := strings.Cut("news/"+file, ": ")
		isRead := news.IsFragment(name) && strings.Count(name, "/") == 1
		return (isRead || news.IsMisnamed("news", name)) && news.AnnouncesBreak(intent.Fragment{Path: name, Content: []byte(text)})
	}
	for _, rule := range []grammarRule{
		{
			name:   "the type is a heading",
			signs:  []string{"4.api.md: It is gone.", "4.api.md: "},
			others: []string{"4.api.md: None.", "4.removal.md: It is deprecated.", "breaking.removal.md: It is deprecated."},
		},
		{
			name: "a misnamed file counts if it has an issue or the keyword",
			signs: []string{
				"4.breaking.md: It is gone.", "4-breaking.md: It is gone.", "breaking_change.md: It is gone.", "cli/4.api.md: It is gone.",
				"4.typo.md: Breaking: it is gone.", "+sync.typo.md: Breaking: it is gone.",
			},
			others: []string{"4.typo.md: It is faster.", "4.non-breaking.md: It is faster.", "README.md: Breaking: use this label."},
		},
		{
			name:   "a dot or the settings park a file",
			others: []string{".4.breaking.md: It is gone.", ".later/4.api.md: It is gone.", "0-howto.md: Breaking: use this label."},
		},
	} {
		rule.check(t, "fragment", isSign)
	}
}

// unreleased returns the announcements of a changelog.
func unreleased(name, text string) (texts []string) {
	for _, a := range intent.AnnouncementsIn(changelog.ParseFile(name, []byte(text))) {
		texts = append(texts, a.String())
	}
	return texts
}

// towncrier returns the settings for fragments in the folder news.
func towncrier(t *testing.T, settings string) *intent.Towncrier {
	t.Helper()
	f, err := manifest.Decode("towncrier.toml", []byte("[tool.towncrier]\ndirectory = \"news\"\n"+settings))
	if err != nil {
		t.Fatal(err)
	}
	news, err := intent.FindTowncrier(".", func(string) *manifest.File { return f })
	if err != nil {
		t.Fatal(err)
	}
	return news
}
