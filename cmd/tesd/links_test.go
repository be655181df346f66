package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestLinks checks that each relative link in the documents leads to an existing file and heading.
func TestLinks(t *testing.T) { checkLinks(t, "../..") }

// checkLinks does that for the documents of a checkout.
func checkLinks(t *testing.T, root string) {
	link, code := regexp.MustCompile(`\]\(([^):]+)\)`), regexp.MustCompile("`[^`\n]*`")
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "packaging/*.md", "internal/bench/*.md"} {
		pages, _ := filepath.Glob(filepath.Join(root, pattern))
		if len(pages) == 0 {
			t.Errorf("no page matches %s", pattern)
		}
		for _, page := range pages {
			anchors := make(map[string][]string) // by file
			for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(prose(t, page), ""), -1) {
				file, anchor, _ := strings.Cut(m[1], "#")
				target := page
				if file != "" {
					target = filepath.Join(filepath.Dir(page), file)
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s links to %s: %v", page, m[1], err)
					continue
				}
				if anchor == "" {
					continue
				}
				if anchors[target] == nil {
					anchors[target] = pageAnchors(prose(t, target))
				}
				if !slices.Contains(anchors[target], anchor) {
					t.Errorf("%s links to %s, but there is no such heading", page, m[1])
				}
			}
		}
	}
}

// TestIndex checks that the index of the manual links to each page.
func TestIndex(t *testing.T) {
	index := prose(t, "../../docs/README.md")
	pages, _ := filepath.Glob("../../docs/*/*.md")
	if len(pages) == 0 {
		t.Fatal("the manual has no pages")
	}
	for _, page := range pages {
		name := strings.TrimPrefix(filepath.ToSlash(page), "../../docs/")
		if !strings.Contains(index, "]("+name) {
			t.Errorf("docs/README.md does not link to %s", name)
		}
	}
}

// TestPrintedLinks checks that each link in testdata/printed-links.txt still leads to a page and a heading. Releases have shown
// those links to their users, who keep following them after a page has moved.
func TestPrintedLinks(t *testing.T) {
	for _, link := range printedLinks(t) {
		file, anchor, _ := strings.Cut(link, "#")
		page := filepath.Join("../..", file)
		if _, err := os.Stat(page); err != nil {
			t.Errorf("a release links to %s, so keep the page, if only as a pointer: %v", link, err)
			continue
		}
		if anchor != "" && !slices.Contains(pageAnchors(prose(t, page)), anchor) {
			t.Errorf("a release links to %s, so keep that heading, or an anchor with a pointer", link)
		}
	}
}

// TestPackagedLinksAreListed checks that the list of printed links includes those in the alerts, units and templates of this tree.
func TestPackagedLinksAreListed(t *testing.T) {
	listed, link := printedLinks(t), regexp.MustCompile(`docs/[\w/-]+\.md(#[\w-]+)?`)
	for _, pattern := range []string{"action.yml", "packaging/*.y*ml", "packaging/*.service", "packaging/*.timer", "packaging/monitoring/*.yml"} {
		files, _ := filepath.Glob(filepath.Join("../..", pattern))
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, found := range link.FindAllString(string(text), -1) {
				if !slices.Contains(listed, found) {
					t.Errorf("%s links to %s; add that link to testdata/printed-links.txt", file, found)
				}
			}
		}
	}
}

// printedLinks returns the links in testdata/printed-links.txt.
func printedLinks(t *testing.T) []string {
	text, err := os.ReadFile("testdata/printed-links.txt")
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?m)^[^#\s]\S*`).FindAllString(string(text), -1)
}

// prose returns a page without its code blocks.
func prose(t *testing.T, page string) string {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile("(?s)```.*?```").ReplaceAllString(string(text), "")
}

// pageAnchors returns the anchors that forges give to the headings of a page, and those that the page sets itself.
func pageAnchors(text string) (anchors []string) {
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)`).FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	for _, m := range regexp.MustCompile(`<a id="([^"]+)">`).FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, m[1])
	}
	return anchors
}
