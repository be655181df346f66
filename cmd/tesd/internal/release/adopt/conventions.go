package adopt

import (
	"context"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/internal/version"
)

// An inference holds the state of [Conventions].
type inference struct {
	// The project has the given settings and those that were proposed so far. A stage may change its packages to work out
	// what it wants. It then proposes the difference, which replaces the project.
	*plan.Project

	repo     *git.Repo // nil outside a repository; there are no tags then
	given    *config.Config
	settings []config.Setting

	plainPrefixes []string          // of the tags that name no package, such as "v"
	plainTags     []plan.ReleaseTag // the tags with these prefixes that describe this branch, highest first

	documents map[string][]string // the result of findDocuments

	outside     []plan.ReleaseTag          // one tag of each commit of this branch that was released without tesd, newest first
	ownReleases map[string]bool            // the commits with a tag that tesd created
	published   map[string]publication     // the versions that were published without a tag of their own, by package
	sharedTags  map[string]plan.ReleaseTag // the tag under another name that has the version of a package
	sideRelease map[string]version.Version // the last release of each package that is tagged on other branches
}

// Conventions returns the settings for tags, groups, changelogs, baselines and internal packages that the given settings
// lack. A package that one of the arguments of a run names is never left out.
func Conventions(ctx context.Context, repo *git.Repo, given *config.Config, s *plan.Facts, args []string) ([]config.Setting, error) {
	pr, err := plan.Configure(given, s)
	if err != nil {
		return nil, err
	}
	in := &inference{Project: pr, repo: repo, given: given}
	for _, stage := range []func(context.Context) error{
		in.inferChangesets3,
		in.inferTags,
		in.inferTwins,
		in.inferChangelogs,
		in.findOutsideReleases,
		in.findUntagged,
		in.findSharedTags,
		in.inferSideReleases,
		func(ctx context.Context) error { return in.inferInternal(ctx, args) },
		in.inferBaselines,
		in.inferNotesElsewhere,
		in.inferIgnoredTags,
	} {
		if err := stage(ctx); err != nil {
			return nil, err
		}
	}
	return filter(in.settings, in.matters), nil
}

// matters reports whether a setting has an effect. The changelog of a package that is never released does not.
func (in *inference) matters(s config.Setting) bool {
	if s.Key[0] != "packages" || s.Key[2] != "changelog" {
		return true
	}
	p := in.Package(s.Key[1])
	return !p.Excluded || len(p.VersionGroup.Members) > 1
}

// propose adds the settings that the user has neither made nor declined, and applies them to the project.
func (in *inference) propose(settings ...config.Setting) (err error) {
	settings = in.Config.Lacks(settings)
	in.settings = append(in.settings, settings...)
	if slices.ContainsFunc(settings, func(s config.Setting) bool { return !s.Weak }) {
		in.Project, err = plan.Configure(in.Config.With(settings...), in.Facts)
	}
	return err
}

// presume is like [inference.propose], for what only the course of earlier releases implies. Once the file says
// "infer: false", releases follow the file and are no evidence against it, so these settings are weak.
func (in *inference) presume(settings ...config.Setting) error {
	for i := range settings {
		settings[i].Weak = !in.given.Infers()
	}
	return in.propose(settings...)
}

// suggest adds a weak setting.
func (in *inference) suggest(s config.Setting) {
	s.Weak = true
	in.settings = append(in.settings, in.Config.Lacks([]config.Setting{s})...)
}

// A fact is one property of all packages, which a setting can state at the top level and for each package.
type fact[V comparable] struct {
	key      []string              // below the top level, and below a package
	want     map[string]V          // by package; a package that is missing can have any value
	have     func(*plan.Package) V // what the settings give to a package
	evidence func(*plan.Package) string
	defaults []config.Setting // the candidates for the top level
}

// exceptions returns the packages of a project whose value is not the wanted one.
func (f fact[V]) exceptions(pr *plan.Project) []*plan.Package {
	return filter(pr.Packages, func(p *plan.Package) bool {
		want, ok := f.want[p.ID]
		return ok && f.have(p) != want
	})
}

// state proposes the default of a fact that leaves the fewest exceptions, and then these exceptions. If the user has
// declined a default, it proposes nothing, because the exceptions would only repeat that default for each package.
func (f fact[V]) state(in *inference) error {
	if slices.ContainsFunc(f.defaults, in.Config.Declines) {
		return nil
	}
	var best []config.Setting
	fewest := len(f.exceptions(in.Project)) + 1 // a default that changes nothing still makes the file explicit
	for _, candidate := range in.Config.Lacks(f.defaults) {
		if pr, err := plan.Configure(in.Config.With(candidate), in.Facts); err == nil && len(f.exceptions(pr)) < fewest {
			best, fewest = []config.Setting{candidate}, len(f.exceptions(pr))
		}
	}
	if err := in.propose(best...); err != nil {
		return err
	}
	// An exception can affect the other members of a group, which then need exceptions too.
	for before := -1; before != len(in.settings); {
		before = len(in.settings)
		var settings []config.Setting
		for _, p := range f.exceptions(in.Project) {
			settings = append(settings, config.Setting{Key: keyOfPackage(p.ID, f.key...), Value: f.want[p.ID], Evidence: f.evidence(p)})
		}
		if err := in.propose(settings...); err != nil {
			return err
		}
	}
	return nil
}

func keyOfPackage(id string, key ...string) []string { return append([]string{"packages", id}, key...) }

// filter returns a new slice with the elements for which keep returns true, or nil.
func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, element := range list {
		if keep(element) {
			kept = append(kept, element)
		}
	}
	return kept
}

// first returns at most n elements from the start of a list.
func first[T any](list []T, n int) []T { return list[:min(n, len(list))] }

// last returns at most n elements from the end of a list.
func last[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
