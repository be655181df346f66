package main

import (
	"io/fs"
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

// TestIndex checks that an index links to each page. The decisions have one of their own.
func TestIndex(t *testing.T) {
	pages, _ := filepath.Glob("../../docs/*/*.md")
	if len(pages) == 0 {
		t.Fatal("the manual has no pages")
	}
	for _, page := range pages {
		index, name := "docs/README.md", strings.TrimPrefix(filepath.ToSlash(page), "../../docs/")
		if decision, ok := strings.CutPrefix(name, "decisions/"); ok && decision != "README.md" {
			index, name = "docs/decisions/README.md", decision
		}
		if !strings.Contains(prose(t, "../../"+index), "]("+name) {
			t.Errorf("%s does not link to %s", index, name)
		}
	}
}

// TestPrintedLinks checks that the links in messages, comments, alerts, units and templates lead to
// a page and a heading of the manual.
func TestPrintedLinks(t *testing.T) {
	link := regexp.MustCompile(`\b(docs/(?:cluster|contributing|decisions|reference|registry|releasing)/[\w-]+\.md)(?:#([\w-]+))?`)
	sources := regexp.MustCompile(`\.(go|js|ya?ml|service|timer)$|/p(re|ost)inst$`)
	found := 0
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()) {
			return fs.SkipDir
		}
		if err != nil || entry.IsDir() || !sources.MatchString(filepath.ToSlash(path)) {
			return err
		}
		for _, m := range link.FindAllStringSubmatch(readText(t, path), -1) {
			found++
			page, anchor := filepath.Join("../..", m[1]), m[2]
			if _, err := os.Stat(page); err != nil {
				t.Errorf("%s links to %s: %v", path, m[0], err)
			} else if anchor != "" && !slices.Contains(pageAnchors(prose(t, page)), anchor) {
				t.Errorf("%s links to %s, but there is no such heading", path, m[0])
			}
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Errorf("found %d links: %v", found, err)
	}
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
