package stamp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp/syntax"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/manifest"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A version such as 6.10 needs quotes in YAML, JSON and TOML. The patterns of an entity are stored in the registry, where a job may
// not be allowed to change them, so they must keep matching after a run has added quotes.

// find is like [manifest.File.Match], but looks inside quotes if the pattern matches nothing or would capture the quotes too.
func find(f *manifest.File, pattern string) ([]manifest.Span, error) {
	found, err := f.Match(pattern)
	capturesQuotes := err == nil && strings.HasPrefix(found[1].Text, `"`)
	if found == nil || capturesQuotes {
		if quoted, err := findQuoted(f, pattern); quoted != nil {
			return quoted, err
		}
	}
	return found, err
}

// findQuoted matches a pattern as if it had quotes around its first group.
func findQuoted(f *manifest.File, pattern string) ([]manifest.Span, error) {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || !f.HasTypes() {
		return nil, err
	}
	return f.Match(quoteFirstGroup(re).String())
}

func quoteFirstGroup(re *syntax.Regexp) *syntax.Regexp {
	if re.Op == syntax.OpCapture && re.Cap == 1 {
		quote := &syntax.Regexp{Op: syntax.OpLiteral, Rune: []rune{'"'}}
		return &syntax.Regexp{Op: syntax.OpConcat, Sub: []*syntax.Regexp{quote, re, quote}}
	}
	for i, sub := range re.Sub {
		re.Sub[i] = quoteFirstGroup(sub)
	}
	return re
}

// match applies the pattern of a site, and asks the registry whether a version in unexpected quotes belongs to the entity.
// If it does not, it is no match. If it does, an unquoted version that the entity never had must not take its place.
func (s *stamper) match(ctx context.Context, p *site) ([]manifest.Span, error) {
	plain, _ := p.file.Match(p.Pattern) // find reports the errors
	quoted, _ := findQuoted(p.file, p.Pattern)
	var lookupErr error
	isOwn := func(groups []manifest.Span) bool {
		known, err := s.knows(ctx, p.entity, func(v string) bool { return v == groups[1].Text })
		lookupErr = cmp.Or(lookupErr, err)
		return known
	}
	found, err := find(p.file, p.Pattern)
	switch {
	case quoted == nil:
	case plain == nil && !isOwn(quoted):
		found, err = nil, errors.New("does not match")
	case plain != nil && !plain[1].Overlaps(quoted[1]) && !isOwn(plain) && isOwn(quoted):
		err = fmt.Errorf("matches more than once, also in line %d", quoted[1].Line())
	}
	return found, cmp.Or(lookupErr, err)
}

// quote returns f with quotes around the version at the site, if the file's reader needs them. It is a separate step,
// because the site's replacement may bring its own quotes, and because a version that is already there may lack them.
func (s *stamper) quote(f *manifest.File, p *site) (*manifest.File, error) {
	groups, err := find(f, p.Pattern)
	if err != nil || groups[1].Text != p.want {
		return f, nil // stampFile reports this
	}
	r := manifest.Replacement{Span: groups[1], New: p.want}.QuoteIfNeeded()
	if r.New == p.want {
		return f, nil
	}
	if p.found[1].Text == p.want {
		s.result.Changes = append(s.result.Changes, workspace.Change{Path: p.Path, Line: r.Line(), EntityID: p.entity.ID, OldVersion: p.want, NewVersion: p.want})
	}
	if f, err = f.Apply([]manifest.Replacement{r}); err != nil {
		return nil, err
	}
	if groups, err := find(f, p.Pattern); err != nil || groups[1].Text != p.want {
		return nil, p.errorf("does not allow the quotes that %s needs; add them to the file and to the pattern", r.New)
	}
	return f, nil
}

// onlyUnquotes reports whether a replacement would change nothing around the version but remove quotes.
func onlyUnquotes(replacement string, groups []manifest.Span) bool {
	match, replaced := groups[0].Text, expand(replacement, groups[1].Text, groups)
	return len(replaced) < len(match) && strings.ReplaceAll(replaced, `"`, "") == strings.ReplaceAll(match, `"`, "")
}
