package changelog

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// Links turns references into links to the pages of a repository. The zero value leaves them as text.
type Links struct {
	commit, pull, issue string // each address lacks only the id
	repository          string // its URL in lower case, with a final slash
	pullSign            string // precedes the number of a pull request
}

// NewLinks returns the links for the web address of a repository, which can be empty. forge is the kind of its host, or
// empty if the address has to tell.
func NewLinks(repository, forge string) Links {
	if repository == "" {
		return Links{}
	}
	base := strings.NewReplacer(" ", "%20", "(", "%28", ")", "%29").Replace(strings.TrimSuffix(strings.TrimRight(repository, "/"), ".git"))
	_, host, _ := strings.Cut(base, "//")
	host, _, _ = strings.Cut(host, "/")
	is := func(kind string) bool { return forge == kind || forge == "" && strings.Contains(host, kind) }
	// GitHub and Gitea lead from an issue to the pull request with the same number.
	l := Links{commit: base + "/commit/", pull: base + "/issues/", issue: base + "/issues/", pullSign: "#"}
	switch {
	case is("github"):
		l.pull = base + "/pull/"
	case is("gitea"):
		l.pull = base + "/pulls/"
	case is("gitlab"):
		l = Links{commit: base + "/-/commit/", pull: base + "/-/merge_requests/", issue: base + "/-/issues/", pullSign: "!"}
	case is("bitbucket"):
		l.commit, l.pull = base+"/commits/", base+"/pull-requests/"
	case strings.Contains(base, "/_git/"): // Azure DevOps
		project, _, _ := strings.Cut(base, "/_git/")
		l.pull, l.issue, l.pullSign = base+"/pullrequest/", project+"/_workitems/edit/", "!"
	}
	l.repository = strings.ToLower(base) + "/"
	return l
}

// SeparatesPulls reports whether pull requests have numbers of their own, so that #4 is always an
// issue, and !4 is the pull request.
func (l Links) SeparatesPulls() bool { return l.pullSign == "!" }

// An Origin says where a change came from.
type Origin struct {
	Commit string
	Pull   string   // the number of the pull request, if known
	Closes []string // the numbers of issues, or links such as [#58](URL)
	URLs   []string // of the issues and pull requests that the commit message links to
}

// isForeign reports whether the commit message has a URL for a number, but only in other repositories.
func (l Links) isForeign(number string, o Origin) bool {
	hasNumber := func(url string) bool { return strings.HasSuffix(url, "/"+number) }
	isOwn := func(url string) bool { return hasNumber(url) && strings.HasPrefix(strings.ToLower(url), l.repository) }
	return number != o.Pull && slices.ContainsFunc(o.URLs, hasNumber) && !slices.ContainsFunc(o.URLs, isOwn)
}

var (
	reference = lazyregexp.New(`(^|[\s(,])([#!])(\d+)\b`)

	// commitReference matches the commit of a note, as text or as a link in Markdown or reStructuredText.
	commitReference = lazyregexp.New(`(?m)\s\((?:([0-9a-f]{7})\)$|\[([0-9a-f]{7})\]\([^\s()]+\)\)|\x60([0-9a-f]{7}) <\S+>\x60__\))`)
	linkedOrigin    = lazyregexp.New(`(\s\(` + inlineLink.String() + `\))+(, closes( ` + inlineLink.String() + `)+)?`)

	// markdownLink matches a text with its URL or its label, if it has either. [EscapeLine] may have escaped the parenthesis.
	markdownLink = lazyregexp.New(`\[([^\[\]]*)\](?:\\?\(<?(https?://[^\s()<>\x60]+)>?(?: "[^"\n]*")?\)|\[([^\[\]\n]*)\])?`)
	labelTarget  = lazyregexp.New(`\[([^\[\]]+)\]: +<?(https?://[^\s()<>\x60]+)`)
)

// NarrowLinks gives each reference in the text of a Markdown link the target of that link: [resolves #58](URL) becomes
// resolves [#58](URL). The number is then not mistaken for an issue of this repository. The text keeps its lines.
func NarrowLinks(text string) string {
	targets := make(map[string]string) // by label
	for _, m := range labelTarget.FindAllStringSubmatch(text, -1) {
		targets[strings.ToLower(m[1])] = m[2]
	}
	return markdownLink.ReplaceAllStringFunc(text, func(whole string) string {
		m := markdownLink.FindStringSubmatch(whole)
		target := cmp.Or(m[2], targets[strings.ToLower(cmp.Or(m[3], m[1]))])
		if target == "" || !reference.MatchString(m[1]) {
			return whole
		}
		return reference.ReplaceAllString(m[1], "$1"+link("$2$3", strings.ReplaceAll(target, "$", "$$")))
	})
}

// CommitNote returns the note for a change in a commit. title and explanation are in Markdown. The
// text has the form "Fix a leak ([#12](URL)) ([abc1234](URL))".
func (l Links) CommitNote(heading, title, explanation string, o Origin) Note {
	title = outsideCode(title, NarrowLinks)
	title = l.linkReferences(title, o) + l.origin(title, o)
	n := Note{Heading: heading, Text: strings.TrimSpace(title + "\n\n" + explanation), Commit: shortID(o.Commit)}
	// Where pull requests are written as !12, #12 is an unrelated issue.
	if !l.SeparatesPulls() && slices.Contains(pullNumber.FindAllString(title, -1), "#"+o.Pull) {
		n.Pull = "#" + o.Pull
	}
	return n
}

// WithOrigin adds links to a note that a person wrote, at the end of its first paragraph.
func (l Links) WithOrigin(n Note, o Origin) Note {
	if l.commit == "" || n.Text == "" || linkedOrigin.MatchString(n.Text) {
		return n
	}
	end := len(n.Text)
	if at := paragraphEnd.FindStringIndex(n.Text); at != nil {
		end = at[0]
	}
	origin := l.origin("", o) // the numbers in the text are not links, so they do not stand in for these
	if end == 0 {             // the note starts with a list or with code
		n.Text += "\n\n" + strings.TrimSpace(origin)
	} else {
		n.Text = n.Text[:end] + origin + n.Text[end:]
	}
	return n
}

var paragraphEnd = lazyregexp.New("\n\\s*\n|(^|\n) *(```|~~~|[-*+>] |#+ |\\d+\\. |\\|)")

// origin returns the references to append to a text, except those that it has already. The full
// form is " ([#12](URL)) ([abc1234](URL)), closes [#7](URL)".
func (l Links) origin(text string, o Origin) string {
	if l.commit == "" {
		return " (" + shortID(o.Commit) + ")"
	}
	var mentioned []string
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		mentioned = append(mentioned, m[2]+m[3])
	}
	var b strings.Builder
	if o.Pull != "" && !slices.Contains(mentioned, l.pullSign+o.Pull) {
		b.WriteString(" (" + link(l.pullSign+o.Pull, l.pull+o.Pull) + ")")
	}
	b.WriteString(" (" + link(shortID(o.Commit), l.commit+o.Commit) + ")")
	separator := ", closes "
	for _, issue := range o.Closes {
		name, target := "#"+issue, l.issue+issue
		if m := inlineLink.FindStringSubmatch(issue); m != nil {
			name, target = m[1], m[2]
		}
		isRepeated := slices.Contains(mentioned, name) && target == l.issue+name[1:] || strings.Contains(text+b.String(), link(name, target))
		if !isRepeated && !l.isForeign(issue, o) {
			b.WriteString(separator + link(name, target))
			separator = " "
		}
	}
	return b.String()
}

// linkReferences links the issues and pull requests in a title: "see #7" becomes "see [#7](URL)".
func (l Links) linkReferences(title string, o Origin) string {
	if l.commit == "" {
		return title
	}
	return outsideCode(title, func(part string) string {
		return reference.ReplaceAllStringFunc(part, func(text string) string {
			m := reference.FindStringSubmatch(text)
			before, sign, number := m[1], m[2], m[3]
			switch {
			case l.isForeign(number, o):
			case sign == l.pullSign && (number == o.Pull || sign == "!"):
				return before + link(sign+number, l.pull+number)
			case sign == "#":
				return before + link(sign+number, l.issue+number)
			}
			return text
		})
	})
}

func link(text, address string) string { return "[" + text + "](" + address + ")" }

func shortID(commit string) string { return commit[:min(len(commit), 7)] }
