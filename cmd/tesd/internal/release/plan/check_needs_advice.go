package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/internal/text/phrase"
)

// unmetError returns one refusal for all needs that are certainly unmet, or nil. It lists them, and
// then gives the ways out for each cause.
func (p *Plan) unmetError(unmet []need) error {
	unmet = slices.DeleteFunc(slices.Clone(unmet), func(n need) bool { return n.mayBeMet })
	if len(unmet) == 0 {
		return nil
	}
	var lines []string
	add := func(line string) {
		if line != "" && !slices.Contains(lines, line) { // a manifest can name a member twice
			lines = append(lines, line)
		}
	}
	for _, n := range unmet {
		add(n.describe())
	}
	for _, n := range unmet {
		add(p.adviseOn(n))
	}
	add(p.adviseOnMissing(slices.DeleteFunc(slices.Clone(unmet), func(n need) bool { return !n.isMissing() })))
	direct := slices.DeleteFunc(unmet, func(n need) bool { return n.release == nil })
	add("If that is right for your users, " + adviseUnchecked(direct) + ".")
	return Conflictf("%s", strings.Join(lines, "\n"))
}

// describe says where a need is, and why it is unmet.
func (n need) describe() string {
	dependent := n.dependent.ID
	if n.release != nil {
		dependent = n.release.String()
	}
	required := strings.TrimSpace(n.Member + " " + n.Text)
	var problem string
	switch n.cause {
	case isPrivate:
		problem = fmt.Sprintf("%s needs %s, which is private, so users cannot download it", dependent, n.Member)
		if n.LacksVersion() {
			problem = fmt.Sprintf("%s needs %s, which has no version, so it is never released", dependent, n.Member)
		}
	case wasPrivate:
		problem = fmt.Sprintf("%s needs %s, which was private at its last release", dependent, n.Member)
	case isUnknown:
		problem = fmt.Sprintf("%s needs %s, which neither this run nor a known release provides", dependent, required)
	case isUnlisted, isAwaited:
		problem = fmt.Sprintf("%s needs %s, which neither this run nor the index provides", dependent, required)
	case isNotUploaded:
		problem = fmt.Sprintf(`%s needs %s, which has "upload: false", and whose last release no index is known to have`, dependent, n.Member)
	case isStrangers:
		problem = fmt.Sprintf("%s needs %s, which has no known release, and whose namesake in the index does not name this repository", dependent, n.Member)
	case isPrerelease:
		problem = fmt.Sprintf("the final %s would require the pre-release %s@%s", dependent, n.Member, n.version)
	}
	return n.Source().Position() + ": " + problem + "."
}

// adviseOn returns the advice that is particular to one need, or "".
func (p *Plan) adviseOn(n need) string {
	bs, on := p.Bases, n.member
	switch {
	case n.cause == isPrivate && n.LacksVersion():
		return fmt.Sprintf("If your build copies %s into %s, make it a development dependency. "+
			`If everybody may see %[1]s, add "version": "0.0.0" to its manifest, and release it.`, n.Member, n.dependent)
	case n.cause == isPrivate:
		return fmt.Sprintf("If your build copies %s into %s, make it a development dependency. If %[2]s goes to no index, mark it as private too. "+
			"If everybody may see %[1]s, make it public, and release it.", n.Member, n.dependent)
	case n.cause == isNotUploaded:
		return fmt.Sprintf("If another job uploads %s, release it alone first, and wait for that job. "+
			"Otherwise, if everybody who uses %s may see it, remove that setting, and release it.", on, n.dependent)
	case n.cause == isStrangers && !on.Last.IsZero(): // it was private at its last tag
		return fmt.Sprintf("If the %s in the index is somebody else's, rename yours. If it is yours, %s.", on, p.adviseOnNextVersions([]need{n}))
	case n.cause == isStrangers:
		return fmt.Sprintf("If the %s in the index is somebody else's, rename yours. If it is yours, tag that release, or set a baseline in %s.", on, config.FileName)
	case n.cause == isAwaited:
		return fmt.Sprintf("%s@%s is tagged or recorded. If it is staged, approve it first, and if it was only just uploaded, wait for the index. "+
			"If it was never uploaded, %s.", on, n.version, p.adviseOnNextVersions([]need{n}))
	case n.cause == isPrerelease && p.CouldBePrerelease():
		return "Release a final version of " + on.ID + " first. To make them all pre-releases instead, use a branch in publish.preid, " +
			"and name the pre-release only on that branch. You can also pass --preid, but the next run on a branch of final versions then makes them final."
	case n.cause == isPrerelease:
		return "Release a final version of " + on.ID + " first."
	case p.byBase()[on] != nil:
		return fmt.Sprintf("Make the range accept %s, which this run releases.", p.byBase()[on])
	case on.Excluded:
		return fmt.Sprintf("%s excludes %s from releases. If tesd should release it, remove that setting.", bs.excludedBy(on.Package), on)
	case bs.waits(on):
		return on.ID + " has no pre-releases, so release its final version in a run without a preid."
	}
	return ""
}

// adviseOnMissing says how to provide the members that some needs lack, or returns "" for no needs.
func (p *Plan) adviseOnMissing(missing []need) string {
	var (
		members, arguments []string
		ofTagged           []need
	)
	mayBePublished := false
	run := p.byBase()
	for _, n := range missing {
		mayBePublished = mayBePublished || n.cause == isUnknown
		switch {
		case run[n.member] != nil, n.member.Excluded:
		case n.isMetByNextVersion():
			ofTagged = append(ofTagged, n)
		default:
			members = append(members, n.Member)
			arguments = append(arguments, n.argument())
		}
	}
	var advice []string
	if mayBePublished {
		advice = append(advice, "If such a version is published, fetch all tags, tag that release, or set a baseline in "+config.FileName+".")
	}
	if ofTagged != nil {
		advice = append(advice, "To release what is missing, "+p.adviseOnNextVersions(ofTagged)+".")
	}
	if members != nil {
		release := "To release what is missing, " + p.adviseOnChange(sortedSet(members))
		if !slices.Contains(arguments, "") {
			release += ", or first run your command with the arguments " + phrase.ShellCommand(sortedSet(arguments)...)
		}
		advice = append(advice, release+".")
	}
	if slices.ContainsFunc(missing, func(n need) bool { return run[n.member] == nil && !n.MeansCheckout() }) {
		advice = append(advice, `Make sure that each range accepts the version that "tesd plan" shows for its member.`)
	}
	return strings.Join(advice, "\n")
}

// argument returns the argument that meets a need with the first release of its member, such as
// forms=1.0.0. It returns "" unless the manifest has a real version for that.
func (n need) argument() string {
	on := n.member
	isReal := !on.TagsOnly && !hasOnlyZeros(on.Declared) && !on.Declared.IsPrerelease()
	if !isReal || !on.neverReleased() || len(on.VersionGroup.Members) > 1 || !n.RangeAccepts(n.Text, on.Declared.String()) {
		return ""
	}
	return on.ID + "=" + on.Declared.String()
}

// isMetByNextVersion reports whether a member has releases, and any further one meets the need. That
// is so if the range accepts the last one, because it then moves with the next.
func (n need) isMetByNextVersion() bool {
	return !n.member.Last.IsZero() && n.RangeAccepts(n.Text, n.member.Last.String())
}

// adviseOnNextVersions says how to release the next versions of members whose last ones the index
// lacks. Their dependents may follow, so the arguments also name those that ask for more than a patch.
func (p *Plan) adviseOnNextVersions(needs []need) string {
	var members, dependents []*Base
	var ids []string
	for _, n := range needs {
		members, ids = append(members, n.member), append(ids, n.member.ID)
		if n.release != nil && p.Bases.Changesets == nil && !n.dependent.Last.IsZero() {
			dependents = append(dependents, n.dependent)
		}
	}
	var arguments []string
	levels := p.adviseLevels(slices.Concat(members, dependents))
	for b, level := range levels {
		if slices.Contains(members, b) || level > intent.Patch {
			arguments = append(arguments, b.ID+"="+level.String())
		}
	}
	if slices.ContainsFunc(members, func(b *Base) bool { return levels[b] == intent.None }) {
		return "choose the next version of " + phrase.AllOf(sortedSet(ids)) + ", and name it with an argument of the form PACKAGE=VERSION"
	}
	return "run your command with the arguments " + phrase.ShellCommand(sortedSet(arguments)...)
}

// adviseOnChange says how to release some packages together, in a way that also works from CI.
func (p *Plan) adviseOnChange(packages []string) string {
	bs := p.Bases
	commitType := "feat"
	isBackport := slices.ContainsFunc(p.Releases, func(r *Release) bool { return r.Backport })
	if isBackport || IsMaintenanceBranch(bs.Branch.Name) { // the next minor version may be taken
		commitType = "fix"
	}
	advice := fmt.Sprintf("add a %q commit that changes %s", commitType, phrase.AllOf(packages))
	if bs.Changesets != nil {
		advice = "add a changeset for " + phrase.AllOf(packages)
	}
	if bs.NamePackages() {
		advice += " and publish without naming packages"
	}
	return advice
}

// adviseUnchecked says how to lift the checks of some needs: for good, or for one run.
func adviseUnchecked(needs []need) string {
	var settings, members []string
	for _, n := range needs {
		settings = append(settings, fmt.Sprintf("%s to packages.%s.unchecked-dependencies", n.Member, n.dependent))
		members = append(members, n.Member)
	}
	members = sortedSet(members)
	var flags []string
	for _, member := range members {
		flags = append(flags, "--unchecked-dependency", member)
	}
	return fmt.Sprintf("add %s in %s. For one run, pass %s, or in a pipeline set TESD_UNCHECKED_DEPENDENCY=%s",
		phrase.AllOf(sortedSet(settings)), config.FileName, phrase.ShellCommand(flags...), strings.Join(members, ","))
}

func sortedSet(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
