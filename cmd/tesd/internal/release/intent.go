package release

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/fsm"
	"github.com/tesd/tesd/internal/version"
)

// A level is the size of a change.
type level int

const (
	none level = iota
	patch
	minor
	major
)

func (l level) String() string { return [...]string{"none", "patch", "minor", "major"}[l] }

func (l level) scope() version.Scope {
	return [...]version.Scope{version.Patch, version.Patch, version.Minor, version.Major}[l]
}

func parseLevel(text string) (level, bool) {
	for l := range major + 1 {
		if text == l.String() {
			return l, true
		}
	}
	return none, false
}

// An intent is one reason to release a package: an argument, a line of a changeset, or a commit.
type intent struct {
	level level
	exact string // a version, which wins over all levels
	named bool   // by an argument
	note  note
}

// isPlain reports whether the intent is of a commit that is not conventional.
func (i *intent) isPlain() bool { return i.note.heading == headingCommits }

// intents has the intents of each package, the newest first.
type intents map[*pkg][]intent

// argumentIntents returns the intents of the arguments, and the command line in a form that is the same for every rerun.
func (c *checkout) argumentIntents() (in intents, command string, err error) {
	in = make(intents)
	var words []string
	for _, arg := range c.Args {
		p, how, err := c.splitArgument(arg)
		if err != nil {
			return nil, "", err
		}
		i, err := c.parseArgument(p, how)
		if err != nil {
			return nil, "", usagef("%s: %v", arg, err)
		}
		in[p], words = append(in[p], i), append(words, " "+p.ID+"="+how)
	}
	slices.Sort(words)
	command = strings.Join(slices.Compact(words), "")
	if c.Preid != "" {
		if err := version.CheckPreid(c.Preid); err != nil {
			return nil, "", usagef("--preid: %v", err)
		}
		command += " --preid " + c.Preid
	}
	if len(plainCommand+command) > fsm.MaxReason {
		command = " with arguments " + digest([]byte(command))
	}
	return in, plainCommand + command, nil
}

// splitArgument returns the package of an argument and its scope or version. The last part of an id, such as ui for
// @harbor/ui, is enough if it is unambiguous.
func (c *checkout) splitArgument(arg string) (p *pkg, how string, err error) {
	name, how, ok := strings.Cut(arg, "=")
	if !ok {
		if single := c.single(); single != nil {
			return single[max(0, slices.IndexFunc(single, func(p *pkg) bool { return !p.ignored }))], arg, nil
		}
		example := slices.MaxFunc(c.packages, func(a, b *pkg) int { return len(a.tags) - len(b.tags) })
		return nil, "", usagef("%q is not PACKAGE=SCOPE, such as %s=minor; the checkout has %s", arg, example, enumerate(c.packages))
	}
	if p = c.byID[name]; p == nil {
		short := slices.DeleteFunc(slices.Clone(c.packages), func(p *pkg) bool { return path.Base(p.ID) != name })
		if len(short) != 1 || slices.Contains(c.workspace.Skipped, name) {
			return nil, "", &UsageError{c.unknownPackage(name), true}
		}
		p = short[0]
	}
	return p, how, nil
}

func (c *checkout) parseArgument(p *pkg, how string) (intent, error) {
	switch scope, err := version.ParseScope(how); {
	case p.ignored:
		return intent{}, fmt.Errorf("%s/config.json excludes %s from releases", c.changesets.dir, p)
	case err == nil && scope.IsPre() && c.Preid == "":
		return intent{}, fmt.Errorf("a pre-release needs a name, such as --preid rc")
	case err == nil:
		l, _ := parseLevel(scope.Part().String())
		return intent{level: max(l, patch), named: true}, nil
	}
	v, err := p.scheme.Parse(strings.TrimPrefix(how, "v"))
	if err != nil {
		return intent{}, fmt.Errorf("%q is not major, minor, patch or a %s version", how, p.scheme)
	}
	return intent{exact: v.String(), named: true}, nil
}
