package config_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/internal/test/testenv"
)

var numberedComment = regexp.MustCompile(`# c\d+\b`)

// extendAndVerify adds settings to a text. It checks that the result has their values and the numbered comments of the text, and
// that a second run adds nothing.
func extendAndVerify(t *testing.T, text string, settings ...config.Setting) string {
	t.Helper()
	c := parse(t, text)
	lacking := c.Lacks(settings)
	out, err := c.Extend(lacking)
	if err != nil {
		t.Fatalf("%v\nadding %v to\n%s\ngives\n%s", err, lacking, text, out)
	}
	extended := parse(t, string(out))
	anyOrder := cmpopts.SortSlices(func(a, b any) bool { return fmt.Sprint(a) < fmt.Sprint(b) })
	if diff := diffSettings(c.With(lacking...), extended, anyOrder); diff != "" {
		t.Fatalf("%s\nbecame\n%s\n(-want +got):\n%s", text, out, diff)
	}
	for _, comment := range numberedComment.FindAllString(text, -1) {
		if n := len(regexp.MustCompile(comment+`\b`).FindAll(out, -1)); n != 1 {
			t.Fatalf("%s\nbecame\n%s\nwhich has %q %d times", text, out, comment, n)
		}
	}
	if again, err := extended.Extend(extended.Lacks(settings)); err != nil || string(again) != string(out) {
		t.Fatalf("%s\nbecame\n%s\nand then\n%s\n%v", text, out, again, err)
	}
	return string(out)
}

// TestExtend checks that Extend adds settings to a tesd.yaml in any layout, and keeps its values and comments. The reason for a
// setting, called its evidence, becomes a comment above it. A weak setting is only a suggestion, so it is added commented out. A
// setting that the user has commented out counts as declined, and is not added.
func TestExtend(t *testing.T) {
	infer, release := value("infer", new(false)), because("Why.", value("packages a release", new(false)))
	const added = "  a:\n    # Why.\n    release: false\n"
	for _, test := range []struct {
		name, text string
		settings   []config.Setting
		want       string
	}{
		{name: "empty file", settings: []config.Setting{release, infer}, want: "infer: false\n\npackages:\n" + added},
		{name: "nothing to add", text: "{tag: false}", want: "{tag: false}"},
		{name: "only comments", text: "# c1", settings: []config.Setting{infer}, want: "# c1\n\ninfer: false\n"},
		{
			name:     "CRLF and BOM",
			text:     "\ufefftag: false\r\n",
			settings: []config.Setting{infer},
			want:     "\ufefftag: false\r\n\r\ninfer: false\r\n",
		},
		{
			name:     "document start",
			text:     "---\ntag: false\n",
			settings: []config.Setting{infer},
			want:     "---\ntag: false\n\ninfer: false\n",
		},
		{name: "indented file", text: "  tag: false\n", settings: []config.Setting{infer}, want: "  tag: false\n\n  infer: false\n"},
		{
			name:     "block style",
			text:     "# c1\npackages: # c2\n    b:   {dir: b}  # c3\n# c4\n",
			settings: []config.Setting{release},
			want:     "# c1\npackages: # c2\n    a:\n      # Why.\n      release: false\n    b:   {dir: b}  # c3\n# c4\n",
		},
		{
			name:     "flow style",
			text:     "packages: {b: {dir: b}} # c1\n\n# c2\ntag:   false\n",
			settings: []config.Setting{release},
			want:     "packages:\n" + added + "  # c1\n  b: {dir: b}\n\n# c2\ntag:   false\n",
		},
		{
			name:     "flow style beside a declined setting",
			text:     "packages:\n  b:\n    # dir: b\n  a: {}\n",
			settings: []config.Setting{release},
			want:     "packages:\n  b:\n    # dir: b\n" + added,
		},
		{name: "empty mapping", text: "packages: {}\n", settings: []config.Setting{release}, want: "packages:\n" + added},
		{name: "null", text: "packages: ~\n", settings: []config.Setting{release}, want: "packages:\n" + added},
		{name: "JSON", text: `{"tag": false}`, settings: []config.Setting{infer}, want: "\"tag\": false\n\ninfer: false\n"},
		{
			name:     "JSON with comments",
			text:     "# c1\n\n# c2\n{tag: false}\n\n# c3\n",
			settings: []config.Setting{infer},
			want:     "# c1\n\n# c2\ntag: false\n\n# c3\n\ninfer: false\n",
		},
		{
			name:     "shorthand",
			text:     "changelog: A.md\n",
			settings: []config.Setting{value("changelog label", new(true))},
			want:     "changelog:\n  label: true\n  path: A.md\n",
		},
		{
			name:     "shorthand for the default",
			text:     "changelog: true # c1\n",
			settings: []config.Setting{value("changelog path", "A.md")},
			want:     "changelog: # c1\n  path: A.md\n",
		},
		{
			name:     "unindented list",
			text:     "exclude:\n- a\n",
			settings: []config.Setting{item("exclude", "b")},
			want:     "exclude:\n- b\n- a\n",
		},
		{name: "document end", text: "tag: false\n...\n", settings: []config.Setting{infer}, want: "tag: false\n\ninfer: false\n...\n"},
		{
			name:     "alias",
			text:     "packages:\n  b: &x {private: true}\n  a: *x\n  c: *x\n",
			settings: []config.Setting{release},
			want:     "packages:\n  b: &x {private: true}\n" + added + "    private: true\n  c: *x\n",
		},
		{
			name:     "anchor",
			text:     "packages:\n  a: &x\n    private: true # c1\n  b: *x # c2\n",
			settings: []config.Setting{release},
			want:     "packages:\n  a: &x\n    # Why.\n    release: false\n    private: true # c1\n  b: {private: true} # c2\n",
		},
		{
			name:     "merged list",
			text:     "packages:\n  b: &x {paths: [b]}\n  a:\n    <<: *x\n",
			settings: []config.Setting{item("packages a paths", "a")},
			want:     "packages:\n  b: &x {paths: [b]}\n  a:\n    paths:\n      - a\n      - b\n    <<: *x\n",
		},
		{name: "weak", settings: []config.Setting{because("Why.", weak(value("prepare", "make")))}, want: "# Why.\n# prepare: make\n"},
		{
			name:     "weak below weak keys",
			settings: []config.Setting{weak(release)},
			want:     "# packages:\n#   a:\n#     # Why.\n#     release: false\n",
		},
		{
			name:     "declined",
			text:     "infer: false\npackages:\n  # a:\n  #   release: false\n",
			settings: []config.Setting{release},
			want:     "infer: false\npackages:\n  # a:\n  #   release: false\n",
		},
		{
			name:     "infer declined",
			text:     "# infer: false\n# tag: false\n",
			settings: []config.Setting{infer, value("tag", config.Off)},
			want:     "# infer: false\n# tag: false\n",
		},
		{
			// Only a file that mentions infer, as those from "tesd init" do, can decline a setting.
			name:     "comment from before init",
			text:     "# tag: false\n",
			settings: []config.Setting{value("tag", config.Off)},
			want:     "# tag: false\n\ntag: false\n",
		},
		{
			name:     "evidence stays a comment",
			settings: []config.Setting{because("a\nprepare: x", infer)},
			want:     "# a prepare: x\ninfer: false\n",
		},
		{
			name:     "repeated evidence",
			settings: []config.Setting{because("Why.", item("exclude", "a")), because("Why.", item("exclude", "b"))},
			want:     "exclude:\n  # Why.\n  - a\n  - b\n",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			if diff := cmp.Diff(test.want, extendAndVerify(t, test.text, test.settings...)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestExtendQuotesWhatYAMLWouldMisread checks that text with a special meaning in YAML is read back unchanged, as a value and in a
// list.
func TestExtendQuotesWhatYAMLWouldMisread(t *testing.T) {
	for _, text := range []string{"null", "True", "false", "False", "no", "1.0", "0x1", "1e3", "~", "@a/b", "*", "!a", "a: b", "a #b", "a, b", "it's", `\d "x"`, "a\tb\n", "é\u2028", " a", "<<"} {
		extendAndVerify(t, "", value("default-branch", text), item("groups", []string{text}),
			config.Setting{Key: []string{"patch-types"}, Item: true, Value: text})
	}
}

// TestExtendKeepsAnchorsApart checks that a setting added to one package does not reach another through a YAML anchor.
// The test adds each subset of some settings to files whose values share anchors.
func TestExtendKeepsAnchorsApart(t *testing.T) {
	pool := []config.Setting{
		value("changelog label", new(true)), value("packages a release", new(false)), item("packages a paths", "new"),
		item("packages b paths", "other"), value("packages c changelog summary", "ALL.md"),
	}
	for _, text := range []string{
		"packages:\n  a: &x\n    paths: [p] # c1\n    upload: |\n      one\n      two\n    dir:\n  b: *x # c2\n  c:\n    # c3\n    <<: *x\n    private: true\n",
		"changelog: &log NEWS.md\npaths: &p [p]\npackages: {a: &x {upload: écho, changelog: *log, paths: *p}, b: &y {<<: *x}, c: {<<: [*y, *x]}}\n",
		"packages:\n  a: &x {}\n  b: *x\n  c: *x\n",
	} {
		for subset := range 1 << len(pool) {
			var settings []config.Setting
			for i, s := range pool {
				if subset&(1<<i) != 0 {
					settings = append(settings, s)
				}
			}
			extendAndVerify(t, text, settings...)
		}
	}
}

// TestExtendFileWithoutSettings checks that a setting can be added to each form of an empty or nearly empty document, and that no
// comment is lost.
func TestExtendFileWithoutSettings(t *testing.T) {
	for _, text := range []string{"# c1\n{} # c2\n# c3\n", "# c1\n~ # c2\n", "null", "---", "--- # c1\n...\n", "--- {}\n", "--- {tag: false}\n", "{ # c1\n}\n"} {
		extendAndVerify(t, text, value("infer", new(false)))
	}
}

// TestExtendRefusesWhatItCannotKeep checks that Extend gives advice where it cannot edit safely: with a merge key at
// the top, a final block that keeps its blank lines, or a second document.
func TestExtendRefusesWhatItCannotKeep(t *testing.T) {
	for _, text := range []string{"<<: {packages: {b: {dir: b}}}\n", "prepare: |+\n  make\n", "tag: false\n---\n"} {
		_, err := parse(t, text).Extend([]config.Setting{value("packages a release", new(false))})
		if err == nil || !strings.Contains(err.Error(), "write it as one document") {
			t.Errorf("%q: got %v, want advice", text, err)
		}
	}
}

// TestExtendAfterScriptWithoutFinalLineBreak checks that a setting added after a script does not become part of its
// last line.
func TestExtendAfterScriptWithoutFinalLineBreak(t *testing.T) {
	got, err := parse(t, "prepare: |\n  make").Extend([]config.Setting{value("infer", new(false))})
	if want := "prepare: |\n  make\n\ninfer: false\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// TestExtendRefusesUnusualLineBreaks checks that a line break other than LF or CRLF gives an error with its line.
func TestExtendRefusesUnusualLineBreaks(t *testing.T) {
	for _, lineBreak := range []string{"\r", "\u0085", "\u2028", "\u2029"} {
		_, err := parse(t, "\n# a"+lineBreak+"# b\npackages:\n  a:\n    dir: a\n").Extend([]config.Setting{value("packages a release", new(false))})
		if err == nil || !strings.Contains(err.Error(), "tesd.yaml:2: the line break") {
			t.Errorf("%q: got %v, want an error in line 2", lineBreak, err)
		}
	}
}

// TestExtendKeepsEverything checks that Extend loses no value and no comment. The test adds random settings to files in random
// layouts, in two rounds.
func TestExtendKeepsEverything(t *testing.T) {
	pool := []config.Setting{
		value("infer", new(false)), value("tag", "v{version}"), value("prepare", "make"), item("exclude", "new/**"), item("paths", "!new"),
		item("groups", []string{"@x/c", "a"}), value("commits types *", "patch"), value("commits below-1.0 feat", "patch"), value("changelog label", new(true)),
		value("packages a release", new(false)), value("packages a changelog summary", "ALL.md"), value("packages @x/c tag", config.Off),
		value("packages b baseline", config.Baseline{Version: "1.0", Commit: "1234567"}), value("packages b changelog", config.Changelog{Path: config.Off}),
		item("packages a copies", config.Copy{Path: "a.go", Pattern: `V = "{version}" # \d`, All: true}), item("packages b old-tags", "b-{version}"),
	}
	file := tree{
		{"registry", "ui"}, {"exclude", []string{"old", "'x/*'"}}, {"paths", []string{"docs"}}, {"groups", []string{"[a, b]"}},
		{"commits", tree{{"types", tree{{"docs", "patch"}}}, {"prefix", "'#1 '"}}}, {"changelog", "NEWS.md"},
		{"packages", tree{
			{"a", tree{{"dir", "a"}, {"changelog", "false"}, {"copies", []string{"{path: x.json, key: v}"}}}},
			{"'b'", tree{{"private", "true"}, {"old-tags", []string{"'o{version}'"}}}},
		}},
	}
	for seed := range testenv.Sample[uint64](30, 150) {
		l := &layout{Rand: rand.New(rand.NewPCG(seed, 0))}
		text := l.block(file, "")
		if l.IntN(4) == 0 {
			text = "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
		}
		for range 2 {
			var settings []config.Setting
			for _, i := range l.Perm(len(pool))[:l.IntN(len(pool))] {
				s := because(fmt.Sprint("Reason ", l.IntN(3)), pool[i])
				s.Weak = l.IntN(4) == 0
				settings = append(settings, s)
			}
			text = extendAndVerify(t, text, settings...)
		}
	}
}

// A tree is a mapping. Each value is a tree, a list of texts, or a text.
type tree []struct {
	key   string
	value any
}

// A layout writes a random part of a tree, in random styles and with numbered comments.
type layout struct {
	*rand.Rand
	comments int
}

func (l *layout) comment(before, after string) string {
	if l.IntN(4) > 0 {
		return ""
	}
	l.comments++
	return fmt.Sprintf("%s# c%d%s", before, l.comments, after)
}

func (l *layout) block(entries tree, margin string) (text string) {
	for _, e := range entries {
		if l.IntN(4) == 0 {
			continue
		}
		text += l.comment("\n"+margin, "\n") + margin + e.key + ":"
		children, isTree := e.value.(tree)
		items, isList := e.value.([]string)
		switch inBlock := l.IntN(2) == 0; {
		case isTree && inBlock:
			text += l.comment(" ", "") + "\n" + l.block(children, margin+strings.Repeat(" ", 1+l.IntN(4)))
		case isList && inBlock:
			text += l.comment(" ", "") + "\n"
			indent := margin + strings.Repeat(" ", l.IntN(3))
			for _, item := range items {
				text += indent + "- " + item + l.comment(" ", "") + "\n"
			}
		default:
			text += " " + l.flow(e.value, margin) + l.comment(" ", "") + "\n"
		}
		text += l.comment(margin, "\n")
	}
	return text
}

func (l *layout) flow(value any, margin string) string {
	separator := func() string {
		if comment := l.comment(" ", "\n"+margin+"  "); comment != "" {
			return "," + comment
		}
		return ", "
	}
	switch value := value.(type) {
	case []string:
		return "[" + strings.Join(value[:l.IntN(len(value)+1)], separator()) + "]"
	case tree:
		var text string
		for i, e := range value[:l.IntN(len(value)+1)] {
			if i > 0 {
				text += separator()
			}
			text += e.key + ": " + l.flow(e.value, margin)
		}
		return "{" + text + "}"
	}
	return value.(string)
}
