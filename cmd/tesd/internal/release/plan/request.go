package plan

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan/intent"
	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// A Request is what a run asks for.
type Request struct {
	Arguments
	NextFree   bool      // skips the versions of other commits instead of failing
	IsMerge    bool      // the run releases only [Plan.Written], and moves no range
	IsSnapshot bool      // the run uploads the packages under another version, and releases nothing
	OnlyPlans  bool      // the command releases nothing, so it need not wait for a slow remote
	Now        time.Time // for calendar versions

	// ExpectsUploads is set if tesd itself will upload the planned versions. For a command that only
	// plans, the setting "publish.upload" says so.
	ExpectsUploads bool

	// Unchecked has the IDs of the members that count as "unchecked-dependencies" of every package.
	Unchecked []string

	// Taken has the versions that a merged release pull request has written, but another branch has released, by id.
	Taken map[string]version.Version

	// OpenProposal has the entries of [Facts.Proposal] that no release has used up.
	OpenProposal Proposal

	// Pinned has the versions of an earlier run that this one repeats, by package. It is nil for a first run.
	Pinned map[*Package]version.Version
}

// A Command is the command line of a run of "tesd publish", in a form that is the same for every rerun.
type Command string

// BareCommand is the command of a final release from changesets or commits.
const BareCommand Command = "tesd publish"

// UnknownPreid stands for the command of a pre-release whose arguments are unknown. No run repeats it.
const UnknownPreid = BareCommand + " --preid"

// namesPackages reports whether the command has arguments such as ui=minor, and not only flags.
func (c Command) namesPackages() bool {
	return c != "" && c != BareCommand && !strings.HasPrefix(string(c), string(BareCommand)+" --")
}

// Arguments are the parsed arguments of a run.
type Arguments struct {
	Command Command
	Preid   string

	intents map[*Package][]intent.Intent
}

// ParseArguments parses arguments of the form PACKAGE=SCOPE or PACKAGE=VERSION. "PACKAGE=" is optional for a single
// package. A preid makes every version a pre-release. The command has full ids in sorted order, so that a rerun finds
// its release however the arguments are spelled.
func (pr *Project) ParseArguments(args []string, preid string) (Arguments, error) {
	a := Arguments{Preid: preid, intents: make(map[*Package][]intent.Intent)}
	var words []string
	for _, arg := range args {
		p, how, err := pr.SplitArgument(arg)
		if err != nil {
			return a, err
		}
		if p.Excluded {
			return a, Usagef("%s: %s excludes %s from releases", arg, pr.excludedBy(p), p)
		}
		i, err := intent.ParseArgument(how, p.Versioning, preid != "")
		if err != nil {
			return a, Usagef("%s: %v", arg, err)
		}
		a.intents[p] = append(a.intents[p], i)
		words = append(words, " "+p.ID+"="+how)
	}
	slices.Sort(words)
	rest := strings.Join(slices.Compact(words), "")
	if preid != "" {
		if err := version.CheckPreid(preid); err != nil {
			return a, Usagef("--preid: %v", err)
		}
		rest += " --preid " + preid
	}
	if len(BareCommand)+len(rest) > fsm.MaxReason { // the cluster stores the command as the reason of the reservation
		rest = fmt.Sprintf(" with arguments %x", sha256.Sum256([]byte(rest)))
	}
	a.Command = BareCommand + Command(rest)
	return a, nil
}

// excludedBy returns the place of the setting that excludes a package.
func (pr *Project) excludedBy(p *Package) string {
	if pr.Config.Packages[p.ID].Release != nil {
		return pr.Config.Position("packages", p.ID, "release")
	}
	return pr.Changesets.ConfigPath()
}

// SplitArgument returns the package of an argument and its scope or version. The last part of an id, such as ui for
// @harbor/ui, is enough if it is unambiguous. A bare "minor" is for the packages that stand for the whole repository.
func (pr *Project) SplitArgument(arg string) (p *Package, how string, err error) {
	name, how, ok := strings.Cut(arg, "=")
	if !ok {
		if whole := pr.Whole(); whole != nil {
			firstIncluded := slices.IndexFunc(whole, func(p *Package) bool { return !p.Excluded })
			return whole[max(0, firstIncluded)], arg, nil
		}
		example := slices.MaxFunc(pr.Packages, func(a, b *Package) int { return len(a.Tags) - len(b.Tags) })
		return nil, "", Usagef("%q is not PACKAGE=SCOPE, such as %s=minor; the checkout has %s", arg, example, phrase.List(pr.Packages))
	}
	if p = pr.byShortName(name); p == nil {
		return nil, "", &UsageError{pr.unknownPackage(name), true}
	}
	return p, how, nil
}

// NamePackages reports whether the arguments say what to release.
func (a Arguments) NamePackages() bool { return len(a.intents) > 0 }
