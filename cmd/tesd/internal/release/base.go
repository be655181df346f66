package release

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/tesd/tesd/internal/version"
)

// A base says where a package stands on the branch of HEAD.
type base struct {
	manifest version.Version // what the files say
	past     []*pastRelease  // lowest first
	last     version.Version // the highest of past; zero if it was never released

	// pending is the version of the files if that still awaits its release: somebody raised it, or a release failed.
	pending version.Version
	failed  bool

	// sharedTag is the tag of another package with the version of the manifest, if the two seem to be released together.
	sharedTag versionTag

	presumed    *pastRelease    // see [checkout.findUntagged]
	sideRelease version.Version // see [checkout.findSideReleases]

	candidate  bool // last is a pre-release that publish made, and its intents still apply
	byArgument bool // a candidate, a failed release or a lost one was asked for by an argument

	// A scope counts from the version from, and gives at least floor. So the intents of a candidate or of a failed
	// release do not count twice.
	from, floor version.Version
}

// A pastRelease is a release on the branch of HEAD.
type pastRelease struct {
	version version.Version
	commit  *commit // nil if unknown

	// lostCommand is the command line of a release that left neither a tag nor a commit here. Then commit is its source.
	lostCommand string
	notes       []note // of such a release
}

func higher(a, b version.Version) version.Version {
	if b.Compare(a) > 0 {
		return b
	}
	return a
}

func orElse(v, fallback version.Version) version.Version {
	if v.IsZero() {
		return fallback
	}
	return v
}

// locate sets the base of a package. For a rerun, it is the base that the first run saw.
func (c *checkout) locate(ctx context.Context, p *pkg, rerun *run) (err error) {
	if p.manifest, err = p.scheme.Parse(p.Version); err != nil {
		return fmt.Errorf("%s: %w", p.Manifest, err)
	}
	add := func(r pastRelease) {
		if rerun != nil && !rerun.versions[p].IsZero() && r.version.Compare(rerun.versions[p]) >= 0 {
			return
		}
		p.past, p.last = append(p.past, &r), higher(p.last, r.version)
	}
	for _, tag := range p.tags {
		if commit := c.history.byID[tag.Commit]; commit != nil && !c.dropped(p, tag) {
			add(pastRelease{version: tag.version, commit: commit})
		}
	}
	if !p.sideRelease.IsZero() {
		add(pastRelease{version: p.sideRelease})
	}
	var planned version.Version
	if p.TagsOnly || p.untagged || p.last.IsZero() || p.presumed != nil || isDevelopment(p.manifest) {
		text, err := c.plannedVersion(p)
		if err != nil {
			return err
		}
		if v, err := p.scheme.Parse(text); err == nil && p.CheckVersion(v.String()) == nil {
			planned = v
		}
	}
	if p.TagsOnly {
		p.manifest = orElse(higher(p.last, planned), p.manifest)
		p.Version = p.manifest.String()
	}
	if err := c.untaggedReleases(ctx, p, add); err != nil {
		return err
	}
	if r := p.presumed; r != nil && r.version.Compare(planned) != 0 && !slices.ContainsFunc(p.past, func(known *pastRelease) bool {
		return known.commit != nil && known.version.Compare(r.version) >= 0
	}) {
		add(*r)
	} else {
		p.presumed = nil
	}
	if v := c.lastStable(p); v.Compare(p.last) > 0 {
		add(pastRelease{version: v})
	}
	slices.SortStableFunc(p.past, func(a, b *pastRelease) int { return a.version.Compare(b.version) })

	// Old tags of a package that no longer gets any do not show that its version was raised.
	released := !p.last.IsZero() && (!p.untagged || p.tags == nil || p.ledger[p.last.Key()].reserved())
	written := c.written(p, p.manifest) != nil
	if p.manifest.Compare(p.last) > 0 && !p.ignored && (released && !isDevelopment(p.manifest) || written || planned.Compare(p.manifest) == 0) {
		p.pending = p.manifest
		p.failed = released && (written || p.ledger[p.manifest.Key()].is(stateAbandoned))
		if tag, ok := c.tags["v"+p.Version]; ok && !p.failed && p.entity == nil && p.TagPrefix == "" && p.tagPrefix != "v" {
			c.Logf("%s@%s has no tag of its own, so it counts as unreleased. If %s is its tag, %s", p, p.Version, tag.Name, c.plainTagHint(p))
		}
	}
	if p.last.IsPrerelease() {
		command, err := c.commandOf(ctx, p.ledger[p.last.Key()])
		if err != nil {
			return err
		}
		p.candidate, p.byArgument = command != "" || c.written(p, p.last) != nil, hasArguments(command)
	}
	if p.failed {
		command, err := c.commandOf(ctx, p.ledger[p.manifest.Key()])
		if err != nil {
			return err
		}
		p.byArgument = p.byArgument || hasArguments(command)
	}
	p.byArgument = p.byArgument || slices.ContainsFunc(p.past, func(r *pastRelease) bool { return hasArguments(r.lostCommand) })
	if p.from = higher(p.manifest, p.last); p.failed || p.candidate && p.pending.IsZero() {
		p.from, p.floor = orElse(p.lastFinal(), p.last), p.from.Final()
	}
	if released || p.last.Compare(p.manifest) >= 0 {
		p.Released = p.last.String()
	}
	return nil
}

var developmentSuffix = regexp.MustCompile(`(?i)[-.+]?(dev|development|snapshot|git)[.\d]*$|-pre$`)

// isDevelopment reports whether a version only marks the time between two releases, as 1.3.0.dev0 and 1.3.0-SNAPSHOT do.
func isDevelopment(v version.Version) bool { return developmentSuffix.MatchString(v.String()) }

// lastStable returns the highest tag of a version before the manifest's, if that is an untagged pre-release. A project that
// keeps its default branch at such a version makes its releases on other branches.
func (c *checkout) lastStable(p *pkg) (v version.Version) {
	if _, tagged := p.tag(p.manifest); tagged || !p.manifest.IsPrerelease() || p.TagsOnly {
		return v
	}
	for _, tag := range p.tags {
		if tag.version.Final().Compare(p.manifest.Final()) < 0 && c.isForeign(p, tag.version) {
			v = tag.version
		}
	}
	return v
}

// dropped reports whether the project gave up the version of a tag, and went back to lower ones afterwards. A later
// patch can be a merged hotfix, so it is evidence only against a pre-release, and only if the manifest is lower too.
func (c *checkout) dropped(p *pkg, tag versionTag) bool {
	pre := tag.version.IsPrerelease()
	if p.TagsOnly && !pre || !p.TagsOnly && tag.version.Compare(p.manifest) <= 0 {
		return false
	}
	later := 0
	for _, t := range p.tags {
		if v := t.version; t.Time.After(tag.Time) && !v.IsPrerelease() && v.Compare(tag.version) < 0 &&
			c.history.byID[t.Commit] != nil && (pre && !p.TagsOnly || v.Part(2) == 0) {
			later++
		}
	}
	return later >= precedents || pre && later > 0
}

// reserved reports whether the version was allocated by a reservation.
func (a *allocatedVersion) reserved() bool { return a != nil && a.Reservation != 0 }

// written returns the release commit that wrote a version, if HEAD contains it.
func (c *checkout) written(p *pkg, v version.Version) *commit {
	return c.history.written[p.ID+"@"+v.String()]
}

// untaggedReleases passes the releases to add that belong to this branch although HEAD does not contain their tags.
func (c *checkout) untaggedReleases(ctx context.Context, p *pkg, add func(pastRelease)) error {
	var (
		tagged, taggedFinal = p.last, p.lastFinal()
		older               pastRelease // the highest final release below the manifest, from any branch
	)
	for _, a := range p.ledger {
		if !a.is(stateReleased) || a.version.Compare(taggedFinal) <= 0 || a.version.Compare(tagged) == 0 {
			continue
		}
		source, written, order := c.history.byID[a.Ref], c.written(p, a.version), a.version.Compare(p.manifest)
		switch {
		case written != nil: // its tag was not pushed, or the commit was rebased
			add(pastRelease{version: a.version, commit: cmp.Or(source, written)})
		case order < 0 && a.version.Final().Compare(p.manifest) != 0: // not a candidate for the version of the files
			if !a.version.IsPrerelease() && a.version.Compare(older.version) > 0 && (source != nil || taggedFinal.IsZero()) {
				older = pastRelease{version: a.version, commit: source}
			}
		case c.branchedBefore(p, a, tagged):
		case source != nil || order == 0:
			command, err := c.commandOf(ctx, a)
			if err != nil {
				return err
			}
			if command != "" && source != nil {
				add(pastRelease{version: a.version, commit: source, lostCommand: command})
			} else if order == 0 && (command == "" || c.history.shallow) { // else another branch wants the same version
				add(pastRelease{version: a.version, commit: source})
			}
		}
	}
	if older.commit != nil || older.version.Compare(p.lastFinal()) > 0 {
		add(older)
	}
	if p.ledger[p.manifest.Key()] == nil && p.manifest.Compare(p.last) > 0 {
		// Without the word of the cluster, a tag on another commit counts, or the commit of a package that gets no tags.
		if _, ok := p.tag(p.manifest); ok || p.untagged && p.entity == nil && c.written(p, p.manifest) != nil {
			add(pastRelease{version: p.manifest, commit: c.written(p, p.manifest)})
		} else if p.sharedTag.Name != "" && (p.tags != nil || p.presumed != nil) {
			add(pastRelease{version: p.manifest, commit: c.history.byID[p.sharedTag.Commit]})
		}
	}
	return nil
}

// branchedBefore reports whether HEAD is a maintenance branch of the version tagged, although a later release, which is
// not lost, has the commit of that tag as its source.
func (c *checkout) branchedBefore(p *pkg, later *allocatedVersion, tagged version.Version) bool {
	fork, ok := p.tag(tagged)
	_, pushed := p.tag(later.version)
	return !c.defaultBranch && ok && pushed && fork.Commit == later.Ref &&
		later.version.Compare(p.manifest) > 0 && tagged.StepTo(later.version) != version.Patch
}

func (b *base) lastFinal() (v version.Version) {
	for _, r := range b.past {
		if !r.version.IsPrerelease() {
			v = higher(v, r.version)
		}
	}
	return v
}

// lost returns the releases whose commit never reached this branch, lowest first.
func (b *base) lost() (lost []*pastRelease) {
	for _, r := range b.past {
		if r.lostCommand != "" {
			lost = append(lost, r)
		}
	}
	return lost
}

// raised reports whether the version of the files is to be released as it is.
func (b *base) raised() bool { return !b.pending.IsZero() && !b.failed }

// checkDepth returns an error if a shallow clone may hide the last release of a package.
func (c *checkout) checkDepth(p *pkg) error {
	if !c.history.shallow || p.ignored || len(p.past) > 0 && p.past[len(p.past)-1].commit != nil {
		return nil
	}
	vouched := !p.TagsOnly && p.last.Compare(p.manifest) == 0 // by the ledger, or by a tag whose commit is hidden
	if (vouched || p.untagged) && p.highestFinal().Compare(p.manifest) <= 0 {
		return nil
	}
	return errShallow("the last release of " + p.ID)
}

func errShallow(what string) error {
	return fmt.Errorf(`this shallow clone may hide %s; run "git fetch --unshallow --tags"`, what)
}
