package adopt

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
)

// inferChangelogs proposes the changelog of each package. A package without its own uses the one in the root, if that is
// about its group.
func (in *inference) inferChangelogs(context.Context) (err error) {
	if in.documents = in.findDocuments(); in.given.Changelog.Path != "" {
		return nil
	}
	own, others := make(map[string]string), slices.Clone(in.documents["."])
	for _, p := range in.Packages {
		if own[p.ID], err = in.ownChangelog(p); err != nil {
			return err
		}
		if p.Dir != "." && own[p.ID] != changelog.DefaultName {
			others = slices.DeleteFunc(others, func(name string) bool { return name == own[p.ID] })
		}
	}
	root := in.chooseChangelog(".", others, in.Packages)
	log := readLog(in.Workspace, root)
	owners, main := in.namedGroups(log), in.ownerOfRootChangelog(log)
	summarized := make(map[string]bool)
	if in.summarizes(root, main) {
		for _, p := range main.Members {
			summarized[p.ID] = true
		}
	}
	followsGroup := groupsOf(filter(in.Packages, func(p *plan.Package) bool { return in.given.Packages[p.ID].Changelog.Path != "" }))
	paths := make(map[string]string)
	for _, p := range in.Packages {
		majorOfRootModule := p.TagPrefix == "v" && hasRelease([]*plan.Package{p}, log.Latest())
		switch {
		case in.given.Packages[p.ID].Changelog.Path != "":
		case own[p.ID] != "":
			paths[p.ID] = own[p.ID]
		case followsGroup[p.VersionGroup]:
			paths[p.ID] = cmp.Or(p.Changelog.Path, config.Off)
		case root != "" && (owners[p.VersionGroup] || p.VersionGroup == main || majorOfRootModule):
			paths[p.ID] = root
		default:
			paths[p.ID] = path.Join(p.Dir, changelog.DefaultName)
		}
		if p.Changelog.Path != "" && strings.EqualFold(paths[p.ID], p.Changelog.Path) && own[p.ID] == "" {
			paths[p.ID] = p.Changelog.Path // it is spelled like the existing file
		}
	}
	if err := in.statePaths(paths); err != nil {
		return err
	}
	if err := in.stateSummary(root, summarized); err != nil {
		return err
	}
	return in.inferLabels()
}

// statePaths proposes the settings that give the packages their changelogs.
func (in *inference) statePaths(want map[string]string) error {
	f := fact[string]{
		key: []string{"changelog", "path"}, want: want, have: func(p *plan.Package) string { return cmp.Or(p.Changelog.Path, config.Off) },
		evidence: func(p *plan.Package) string { return in.changelogEvidence(want[p.ID]) },
	}
	for _, p := range first(f.exceptions(in.Project), maxTemplates) {
		name := want[p.ID]
		if len(in.Packages) > 1 && (p.Dir == "." || strings.HasPrefix(name, p.Dir+"/")) {
			f.defaults = append(f.defaults, config.Setting{Key: f.key, Value: "{dir}/" + strings.TrimPrefix(name, p.Dir+"/"), Evidence: f.evidence(p)})
		}
		f.defaults = append(f.defaults, config.Setting{Key: f.key, Value: name, Evidence: f.evidence(p)})
	}
	return f.state(in)
}

func (in *inference) changelogEvidence(name string) string {
	if latest := readLog(in.Workspace, name).Latest(); latest != "" {
		return fmt.Sprintf("%s lists the release %s.", changelog.Page(name, latest), latest)
	}
	return "No other file lists the releases."
}

// stateSummary proposes a file as the second changelog of some packages.
func (in *inference) stateSummary(name string, users map[string]bool) error {
	f := fact[string]{
		key: []string{"changelog", "summary"}, want: make(map[string]string), have: func(p *plan.Package) string { return cmp.Or(p.Changelog.Summary, config.Off) },
		evidence: func(*plan.Package) string { return name + " repeats the notes of a group." },
	}
	for _, p := range in.Packages {
		if f.want[p.ID] = f.have(p); users[p.ID] && p.Changelog.Path != "" && p.Changelog.Path != name {
			f.want[p.ID] = name
		}
	}
	if f.exceptions(in.Project) == nil {
		return nil
	}
	f.defaults = []config.Setting{{Key: f.key, Value: name, Evidence: f.evidence(nil)}}
	return f.state(in)
}

// inferLabels keeps the headings of a released package free of its name, if it shares its changelog only with a root that
// was never released.
func (in *inference) inferLabels() error {
	if len(in.Tags.ByName) == 0 {
		return nil
	}
	var settings []config.Setting
	for _, users := range plan.Partition(in.Packages, func(p *plan.Package) string { return p.Changelog.Path }) {
		for _, p := range plan.SoleGroup(filter(users, func(p *plan.Package) bool { return !mayBeEnvironment(p) })) {
			if p.Changelog.Label != "" && slices.Contains(users, p) {
				settings = append(settings, config.Setting{
					Key: keyOfPackage(p.ID, "changelog", "label"), Value: new(false), Evidence: "No other released package writes to " + p.Changelog.Path + ".",
				})
			}
		}
	}
	return in.propose(settings...)
}

// namedGroups returns the groups of the packages that the headings name, above the first heading without a name.
func (in *inference) namedGroups(log changelog.Log) map[*plan.Group]bool {
	groups := make(map[*plan.Group]bool)
	for title := range log.Titles {
		if title.VersionOnly || in.Changesets != nil {
			break
		} else if p := in.Package(title.Name); p != nil {
			groups[p.VersionGroup] = true
		}
	}
	return groups
}

// ownerOfRootChangelog returns the group that has tags for the releases in the root's changelog, or nil. If several do, it
// is the one with plain tags, or the one after which the others are named.
func (in *inference) ownerOfRootChangelog(log changelog.Log) *plan.Group {
	if in.Changesets != nil {
		return nil
	}
	if released := filter(in.Packages, func(p *plan.Package) bool { return p.Dir == "." && !p.Private && p.Tags != nil }); released != nil {
		return released[0].VersionGroup
	}
	var best []*plan.Package
	for title := range log.Titles {
		candidates := best
		if best == nil {
			candidates = in.Packages
		}
		tagged := filter(candidates, func(p *plan.Package) bool {
			tag, ok := p.Tags.Find(p.Parse(title.Version))
			return ok && (len(p.Tags) >= precedents || slices.Contains(in.plainPrefixes, tag.Prefix))
		})
		if plan.SoleGroup(tagged) != nil {
			return tagged[0].VersionGroup
		} else if tagged != nil {
			best = tagged
		}
	}
	best = filter(best, func(p *plan.Package) bool { return in.documents[p.Dir] == nil })
	for _, p := range best {
		namesOthers := !slices.ContainsFunc(best, func(other *plan.Package) bool { return !strings.Contains(other.ID, p.ID) })
		if namesOthers || slices.Contains(in.plainPrefixes, p.TagFormat.Prefix()) {
			return p.VersionGroup
		}
	}
	return nil
}

// summarizes reports whether the root's changelog repeats the notes of a group, as Lerna's does. It then is up to date,
// but belongs to no package.
func (in *inference) summarizes(root string, g *plan.Group) bool {
	if g == nil || len(g.Members) == 1 || slices.ContainsFunc(in.Packages, func(p *plan.Package) bool { return p.Dir == "." }) {
		return false
	}
	v, _ := in.latestListed(root, g.Members)
	return !v.IsZero() && !isOutdated(g.Members, v.String())
}

// inferNotesElsewhere proposes to write no notes for the packages whose changelog tesd should not continue. The file stays
// in the settings, because a pull request may need it to mark a planned version.
func (in *inference) inferNotesElsewhere(context.Context) error {
	if in.Changesets != nil || in.given.Changelog.Path != "" {
		return nil
	}
	var settings []config.Setting
	for _, p := range in.Packages {
		if p.Tags == nil || p.Changelog.Path == "" || in.given.Packages[p.ID].Changelog.Path != "" {
			continue
		}
		if reason := in.notesElsewhere(p); reason != "" {
			settings = append(settings, config.Setting{Key: keyOfPackage(p.ID, "changelog", "markers-only"), Value: true, Evidence: reason})
		}
	}
	return in.propose(settings...)
}

// notesTool matches the marks of tools that generate release notes.
var notesTool = lazyregexp.New(`(?m)scriv-(insert|start)-here|^\.\. (changelog|release-notes)::|^[-*] :release:`)

// notesElsewhere explains why tesd should not continue the changelog of a package, or returns "". Either another tool
// writes its notes, or the changelog is out of date and refers to another place.
func (in *inference) notesElsewhere(p *plan.Package) string {
	if news, _ := intent.FindTowncrier(p.Dir, in.Workspace.Read); news != nil && news.Changelog == p.Changelog.Path { // ownChangelog has reported any error
		return ""
	}
	for _, name := range []string{".changie.yaml", ".changie.yml", ".semversioner"} { // these tools regenerate the whole file
		if _, err := os.Stat(filepath.Join(in.Workspace.Root(), p.Dir, name)); err == nil {
			return fmt.Sprintf("The tool of %s maintains %s.", path.Join(p.Dir, name), p.Changelog.Path)
		}
	}
	for _, name := range in.documents[p.Dir] {
		if f := in.Workspace.Read(name); f != nil && notesTool.MatchString(f.Text) {
			return "Another tool maintains " + name + "."
		}
	}
	if len(p.Tags) >= sampledTags && hasMoved(in.changelogOf(p), p.VersionGroup.Members) {
		return p.Changelog.Path + " says that the notes are elsewhere."
	}
	return ""
}
