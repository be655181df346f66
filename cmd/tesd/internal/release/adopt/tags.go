package adopt

import (
	"context"
	"maps"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
)

// tagSeparators returns what can stand between the name of a package and its version in a tag. The first is the default.
func tagSeparators() []string {
	return []string{"@", "-v", "@v", "/v", "-", "/", "==", "_v", "_", "-v/"}
}

// A tagForm is a way to derive the prefix of tags from a package.
type tagForm struct {
	name      int // index into tagNames
	separator string
}

// nameKinds is the number of names that tags may use for a package.
const nameKinds = 4

// tagNames returns what tags may call a package, the most specific first.
func tagNames(p *plan.Package) [nameKinds]string { return config.TagNames(p.ID, p.Dir) }

func (f tagForm) prefix(p *plan.Package) string { return tagNames(p)[f.name] + f.separator }

// template returns the prefix with a placeholder for the name.
func (f tagForm) template() string { return config.NamePlaceholders()[f.name] + f.separator }

// tagForms returns the forms that tesd recognizes. The first is the default.
func tagForms() (forms []tagForm) {
	for name := range nameKinds {
		for _, separator := range tagSeparators() {
			forms = append(forms, tagForm{name, separator})
		}
	}
	return forms
}

// A tagSearch finds the tags of each package. It works on a project of its own, whose tags and groups it changes.
type tagSearch struct {
	*inference
	free     []*plan.Package          // those whose format neither the settings nor the ecosystem prescribe
	taken    map[string]bool          // the prefixes of the other packages
	fallback map[*plan.Package]string // the prefix of a free package if it has no tags
	groups   []config.Setting
}

// inferTags proposes the format of each package's next tag, the earlier formats, and the groups that share tags.
func (in *inference) inferTags(ctx context.Context) (err error) {
	s := &tagSearch{inference: in, taken: make(map[string]bool), fallback: make(map[*plan.Package]string)}
	for _, p := range in.Packages {
		if p.TagPrefix != "" || in.given.Tag != "" || in.given.Packages[p.ID].Tag != "" {
			s.taken[p.TagFormat.Prefix()] = true
			continue
		}
		s.free = append(s.free, p)
		p.Tags = filter(p.Tags, func(t plan.ReleaseTag) bool { return t.Prefix != p.TagFormat.Prefix() })
	}
	s.findNamedTags()
	in.plainPrefixes = []string{"v", ""}
	if err := s.findOtherSeries(ctx); err != nil {
		return err
	}
	in.plainTags = in.ofThisBranch(in.Tags.Series(in.plainPrefixes...))
	if err := s.findPlainTags(ctx); err != nil {
		return err
	}
	for _, p := range s.free {
		s.dropFormerSeries(p)
	}
	formats, tags := s.formats(), make(map[string]plan.ReleaseTags)
	for _, p := range in.Packages {
		tags[p.ID] = p.Tags
	}
	anyTagged := slices.ContainsFunc(s.free, hasTags)
	if in.Project, err = plan.Configure(in.Config, in.Facts); err != nil {
		return err
	}
	if err := in.propose(s.groups...); err != nil {
		return err
	}
	// Without any evidence, the format stays open for the settings of other tools. See defaultTag.
	shared, ok := tagOfSuggestedGroup(in.Project)
	shared.Weak = false // a comment declines it only in a file that init has written
	isUndecided := ok && in.Config.Declines(shared)
	if anyTagged && !isUndecided || formats.exceptions(in.Project) != nil {
		if err := formats.state(in); err != nil {
			return err
		}
	}
	return in.stateOldTags(tags)
}

func hasTags(p *plan.Package) bool { return p.Tags != nil }

// addTags gives a package the tags with the prefixes.
func (s *tagSearch) addTags(p *plan.Package, prefixes ...string) {
	for _, tag := range p.Tags {
		prefixes = append(slices.Clip(prefixes), tag.Prefix)
	}
	slices.Sort(prefixes)
	p.Tags = filter(s.Tags.Of(p, slices.Compact(prefixes)...), func(t plan.ReleaseTag) bool { return !s.IgnoresTag(t.Name) })
}

// findNamedTags finds the tags in the known forms. A package without any gets the form that most packages use.
func (s *tagSearch) findNamedTags() {
	forms, owners, uses := tagForms(), s.ownersOfNames(), make(map[tagForm]int)
	owns := func(p *plan.Package, f tagForm) bool {
		return owners[tagNames(p)[f.name]] == p && !s.taken[f.prefix(p)]
	}
	for _, p := range s.Packages {
		if p.TagPrefix != "" {
			continue
		}
		names := tagNames(p)
		for _, f := range forms {
			if prefix := names[f.name] + f.separator; s.Tags.HasPrefix(prefix) && owns(p, f) && s.Tags.Of(p, prefix) != nil {
				uses[f]++
				s.addTags(p, prefix)
			}
		}
	}
	usual := slices.MaxFunc(forms, func(a, b tagForm) int { return uses[a] - uses[b] })
	for _, p := range s.free {
		if s.fallback[p] = forms[0].prefix(p); owns(p, usual) && tagNames(p)[usual.name] != "." {
			s.fallback[p] = usual.prefix(p)
		}
	}
	if len(s.Packages) == 1 {
		s.fallback[s.Packages[0]] = "v"
	}
}

// ownersOfNames maps the names that tags may have to packages. An ambiguous name maps to nil.
func (s *tagSearch) ownersOfNames() map[string]*plan.Package {
	owners := make(map[string]*plan.Package)
	for i := nameKinds - 1; i >= 0; i-- { // more specific names overwrite
		level := make(map[string]*plan.Package)
		for _, p := range s.Packages {
			name := tagNames(p)[i]
			if _, ambiguous := level[name]; ambiguous {
				p = nil
			}
			level[name] = p
		}
		maps.Copy(owners, level)
	}
	return owners
}
