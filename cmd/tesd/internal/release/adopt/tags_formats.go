package adopt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// spelling returns how the highest tag of a package writes the version. For the tag v1_2_0, it
// returns "{major}_{minor}_{patch}".
func spelling(p *plan.Package) string {
	tag := p.Tags.Highest()
	switch text := strings.TrimPrefix(tag.Name, tag.Prefix); {
	case strings.Contains(text, "_") && !strings.Contains(text, "."):
		return config.UnderscoreNumbers
	case text != "" && !strings.Contains(text, "+") && p.Ecosystem == workspace.Cargo && strings.Contains(p.Version, "+"):
		return config.DottedNumbers
	}
	return config.WholeVersion
}

// formats returns the format of each free package: that of its newest release, or else its
// fallback.
func (s *tagSearch) formats() fact[config.TagFormat] {
	examples, users := make(map[string]string), make(map[string]*plan.Package)
	f := fact[config.TagFormat]{
		key: []string{"tag"}, want: make(map[string]config.TagFormat), have: func(p *plan.Package) config.TagFormat { return p.TagFormat },
		evidence: func(p *plan.Package) string { return tagEvidence(examples[p.ID]) },
	}
	for _, p := range s.Packages {
		if _, free := s.fallback[p]; !free {
			users[p.TagFormat.Prefix()] = p
		}
	}
	for _, p := range s.free {
		prefix := s.fallback[p]
		if tag := s.newestTag(p); tag.Name != "" {
			prefix, examples[p.ID] = tag.Prefix, tag.Name
		}
		if other := users[prefix]; other != nil && other.VersionGroup != p.VersionGroup { // two packages cannot have the same format
			prefix, examples[p.ID] = tagForms()[0].prefix(p), ""
		}
		users[prefix], f.want[p.ID] = p, config.TagFormat(prefix+spelling(p))
	}
	for _, template := range commonTemplates(s.free, func(p *plan.Package) []string { return []string{f.want[p.ID].Prefix()} }) {
		p := slices.MaxFunc(template.users, func(a, b *plan.Package) int { return len(a.Tags) - len(b.Tags) })
		f.defaults = append(f.defaults, config.Setting{Key: f.key, Value: template.prefix + spelling(p), Evidence: tagEvidence(examples[p.ID])})
	}
	f.defaults = first(f.defaults, maxTemplates)
	return f
}

// newestTag returns the highest tag of a package, unless HEAD contains both that and a later one of
// another format.
func (s *tagSearch) newestTag(p *plan.Package) plan.ReleaseTag {
	newest := p.Tags.Highest()
	for _, tag := range slices.Backward(p.Tags) {
		at, best := s.Ancestry.Get(tag.Commit), s.Ancestry.Get(newest.Commit)
		if tag.Prefix != newest.Prefix && at != nil && best != nil && !best.Follows(at) {
			newest = tag
		}
	}
	return newest
}

// dropFormerSeries removes the tags from before a package began again with lower versions, as after
// a rename. Its manifest must confirm that, because one stray tag would look the same.
func (s *tagSearch) dropFormerSeries(p *plan.Package) {
	newest := s.newestTag(p)
	isFormer := make(map[string]bool) // by prefix
	for _, tag := range p.Tags {
		isAbove := tag.Version.Compare(newest.Version) > 0 && tag.Version.Compare(declared(p)) > 0
		if tag.Prefix != newest.Prefix && isAbove && !p.TagsOnly && declared(p).Compare(newest.Version) >= 0 {
			isFormer[tag.Prefix] = true
		}
	}
	p.Tags = filter(p.Tags, func(tag plan.ReleaseTag) bool { return !isFormer[tag.Prefix] })
}

func tagEvidence(example string) string {
	if example == "" {
		return "No tag has this format yet. If a package is already published, tag its last release or set its baseline, or old commits may count again."
	}
	return fmt.Sprintf("The newest release tag is %s.", example)
}

// maxTemplates is how many formats are tried at the top level. Each try applies the settings to all packages.
const maxTemplates = 3

// A template is the prefix of a format for the top level, with the packages whose tags it describes.
type template struct {
	prefix string
	users  []*plan.Package
}

// commonTemplates returns the templates for the prefixes of packages, the most used first.
func commonTemplates(packages []*plan.Package, prefixes func(*plan.Package) []string) (templates []template) {
	index, forms := make(map[string]int), tagForms()
	add := func(prefix string, p *plan.Package) {
		if _, ok := index[prefix]; !ok {
			index[prefix], templates = len(templates), append(templates, template{prefix: prefix})
		}
		templates[index[prefix]].users = append(templates[index[prefix]].users, p)
	}
	for _, p := range packages {
		names := tagNames(p)
		for _, prefix := range prefixes(p) {
			matching := filter(forms, func(f tagForm) bool {
				separator, ok := strings.CutPrefix(prefix, names[f.name])
				return ok && separator == f.separator
			})
			for _, f := range matching {
				add(f.template(), p)
			}
			if matching == nil {
				add(prefix, p)
			}
		}
	}
	slices.SortStableFunc(templates, func(a, b template) int { return len(b.users) - len(a.users) })
	// If packages are named like their folders, several templates describe the same tags. The first is the most specific.
	return slices.CompactFunc(templates, func(a, b template) bool {
		return slices.Equal(a.users, b.users) && a.prefixOf(a.users[0]) == b.prefixOf(a.users[0])
	})
}

func (t template) prefixOf(p *plan.Package) string {
	return config.TagFormat(t.prefix+config.WholeVersion).For(p.ID, p.Dir).Prefix()
}

// stateOldTags proposes the earlier formats that give each package its wanted tags.
func (in *inference) stateOldTags(want map[string]plan.ReleaseTags) error {
	missing := func(p *plan.Package) (examples []plan.ReleaseTag) {
		known := map[string]bool{p.TagFormat.Prefix(): true}
		for _, tag := range p.Tags {
			known[tag.Prefix] = true
		}
		for _, tag := range slices.Backward(want[p.ID]) {
			if !known[tag.Prefix] {
				known[tag.Prefix], examples = true, append(examples, tag)
			}
		}
		return examples
	}
	setting := func(key []string, prefix string, example plan.ReleaseTag) config.Setting {
		return config.Setting{Key: key, Item: true, Value: prefix + config.WholeVersion, Evidence: fmt.Sprintf("Earlier releases have tags such as %s.", example.Name)}
	}
	templates := commonTemplates(in.Packages, func(p *plan.Package) (prefixes []string) {
		for _, tag := range missing(p) {
			prefixes = append(prefixes, tag.Prefix)
		}
		return prefixes
	})
	for _, t := range first(templates, maxTemplates) {
		p := in.Package(t.users[0].ID)
		examples := filter(missing(p), func(tag plan.ReleaseTag) bool { return tag.Prefix == t.prefixOf(p) })
		if examples == nil || len(t.users) == 1 && len(in.Packages) > 1 {
			continue
		}
		if s := setting([]string{"old-tags"}, t.prefix, examples[0]); in.addsOnly(s, want) {
			if err := in.propose(s); err != nil {
				return err
			}
		}
	}
	var settings []config.Setting
	for _, p := range in.Packages {
		for _, tag := range missing(p) {
			settings = append(settings, setting(keyOfPackage(p.ID, "old-tags"), tag.Prefix, tag))
		}
	}
	return in.propose(settings...)
}

// addsOnly reports whether a setting gives no package more tags than it should have.
func (in *inference) addsOnly(s config.Setting, want map[string]plan.ReleaseTags) bool {
	pr, err := plan.Configure(in.Config.With(s), in.Facts)
	return err == nil && !slices.ContainsFunc(pr.Packages, func(p *plan.Package) bool {
		return slices.ContainsFunc(p.Tags, func(t plan.ReleaseTag) bool { return !want[p.ID].Has(t.Version) })
	})
}
