package upload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tesd/tesd/internal/text/phrase"
)

// destinationError returns the refusals of some artifacts, except for those already uploaded.
func (b *Batch) destinationError(ctx context.Context, artifacts []*artifact) error {
	var accepted, unstated []*artifact
	var refusals []string
	for _, a := range artifacts {
		switch {
		case a.pkg.SkipsUpload:
		case a.refusal == nil:
			accepted = append(accepted, a)
		case errors.Is(a.refusal, errUnstated):
			unstated = append(unstated, a)
		default:
			refusals = append(refusals, b.explainRefusal(a))
		}
	}
	if unstated != nil {
		refusals = append(refusals, b.explainUnstated(ctx, unstated))
	}
	refusals = distinct(refusals)
	if err := sharedTokens(ctx, accepted); err != nil {
		refusals = append(refusals, err.Error()+".")
	}
	if len(refusals) == 0 {
		return nil
	}
	return errors.New(strings.Join(refusals, "\n"))
}

func (b *Batch) explainRefusal(a *artifact) string {
	if errors.Is(a.refusal, errUnconfirmed) {
		return fmt.Sprintf("tesd cannot ask this %s where it would send %s, because it may be a wrapper, broken, or a version that tesd does not know.\n"+
			"Name the index in %s.", a.tool(), a.Name, a.traits().certainSettings)
	}
	if !errors.Is(a.refusal, errOtherIndex) {
		return a.refusal.Error()
	}
	var stated []string
	for _, s := range a.statements {
		stated = append(stated, withoutLogin(s.index))
	}
	file := a.statements[0].file
	if a.statements[0].isUTF16 {
		return fmt.Sprintf("%s would send %s to %s, because it cannot read UTF-16. Save %s as UTF-8.", a.tool(), a.Name, a.destination, file)
	}
	meant := "change " + file
	if b.isSpent() && a.destination.address != "" {
		meant = "pass its whole address with --index, or in TESD_INDEX"
	}
	return fmt.Sprintf("%s would send %s to %s, but %s names %s for it.\n"+
		"Point %[1]s at that index with %[6]s, and make sure that neither a hook nor the build changes it. If %[2]s does belong in %[3]s, %[7]s.",
		a.tool(), a.Name, a.destination, file, phrase.AnyOf(distinct(stated)), a.traits().indexSettings, meant)
}

// explainUnstated advises a commit if one can still reach the release, and otherwise --index.
func (b *Batch) explainUnstated(ctx context.Context, artifacts []*artifact) string {
	if !b.isFixed() && len(b.checkout.OtherIndexes) == 0 {
		var unreleased []*artifact
		for _, other := range b.checkout.Others {
			if a := withName(artifacts, other); a != nil {
				unreleased = append(unreleased, a)
			}
		}
		if err := b.checkout.checkStated(ctx, unreleased); err != nil {
			return err.Error()
		}
	}
	u := groupUnstated(artifacts)
	var indexes, flags []string
	for _, index := range slices.Sorted(maps.Keys(u.names)) {
		if isAddress(index) { // a whole address would also override the statements of other packages
			index = parseAddress(index).Host
		}
		indexes = append(indexes, index)
		flags = append(flags, "--index", index)
	}
	advice := fmt.Sprintf("%s, add %s to the command, or add %s to the variable TESD_INDEX.",
		u, phrase.ShellCommand(flags...), strings.Join(indexes, ","))
	if len(indexes) > 1 {
		advice += " That allows each of these indexes for all of these packages, so use it only with the settings of this run."
	}
	if b.isSpent() {
		advice += "\nThis release has begun, so finish it before you commit a setting."
	}
	return advice
}

// CheckStated returns an error unless a committed file or [Permissions.OtherIndexes] names the
// index of each of [Checkout.Artifacts]. It asks only the package managers of those that no
// file covers, and the error says how to state what they answer.
func (c *Checkout) CheckStated(ctx context.Context) error { return c.checkStated(ctx, nil) }

// checkStated also covers some of [Checkout.Others], which "tesd init" does not list.
func (c *Checkout) checkStated(ctx context.Context, others []*artifact) error {
	artifacts, err := c.withoutIndex(ctx)
	if err != nil {
		return err
	}
	artifacts = append(artifacts, others...)
	b := &Batch{checkout: c}
	for _, a := range artifacts {
		b.locate(ctx, a)
		if a.destination == (index{}) {
			return fmt.Errorf("no committed file names the index of %s. List each under its index in publish.indexes of tesd.yaml.\n"+
				"tesd cannot tell which one %s would use: %w", phrase.AllOf(namesOf(artifacts)), a.tool(), a.refusal)
		}
	}
	if !slices.ContainsFunc(artifacts, func(a *artifact) bool { return errors.Is(a.refusal, errUnstated) }) {
		return nil
	}
	u := groupUnstated(artifacts)
	indexes := slices.Sorted(maps.Keys(u.names))
	if len(indexes) == 1 && others == nil { // that command lists every package which lacks an index
		return fmt.Errorf(`%s, run "tesd init --index %s", and commit tesd.yaml`, u, phrase.ShellQuote(indexes[0]))
	}
	for _, a := range artifacts {
		isParted := func(other *artifact) bool {
			return listedName(a.Artifact, other.Name) == listedName(a.Artifact, a.Name) && other.destination.shortName() != a.destination.shortName()
		}
		if slices.ContainsFunc(artifacts, isParted) {
			return fmt.Errorf("the packages named %s go to different indexes, but %s", a.Name, namesakeAdvice)
		}
	}
	var entries []string
	for _, index := range distinct(slices.AppendSeq(indexes, maps.Keys(c.Indexes))) {
		entries = append(entries, strconv.Quote(index)+": "+inYAML(slices.Concat(c.Indexes[index], u.names[index])))
	}
	return fmt.Errorf("%s, %s\n  indexes: {%s}", u, commitSetting, strings.Join(entries, ", "))
}

// unstated describes the artifacts that lack a statement.
type unstated struct {
	names    map[string][]string // by the short name of their destination
	routes   map[string][]string // the same names, by a text such as "npm would upload to …"
	settings []string            // that choose other destinations
}

func groupUnstated(artifacts []*artifact) unstated {
	u := unstated{names: make(map[string][]string), routes: make(map[string][]string)}
	for _, a := range artifacts {
		index := a.destination.shortName()
		route := fmt.Sprintf("%s would upload to %s", a.tool(), a.destination)
		u.names[index] = append(u.names[index], a.Name)
		u.routes[route] = append(u.routes[route], a.Name)
		u.settings = append(u.settings, a.traits().indexSettings)
	}
	return u
}

// String ends with the condition under which the user may state the destinations.
func (u unstated) String() string {
	var b strings.Builder
	b.WriteString("no committed file names the index of these packages:\n")
	for _, route := range slices.Sorted(maps.Keys(u.routes)) {
		fmt.Fprintf(&b, "  %s (%s)\n", strings.Join(u.routes[route], ", "), route)
	}
	fmt.Fprintf(&b, "If a package belongs in another index, first choose that one with %s.\n", strings.Join(distinct(u.settings), ", or with "))
	if public := u.names[PublicIndex]; public != nil {
		return b.String() + "If the indexes are right, and everybody may see " + phrase.AllOf(public)
	}
	return b.String() + "If the indexes are right"
}

// commitSetting precedes a line for tesd.yaml that includes the present values of its key.
const commitSetting = `commit this line in the block "publish" of tesd.yaml, in place of any earlier value:`

// inYAML returns a list such as ["a", "b"].
func inYAML(texts []string) string {
	var quoted []string
	for _, text := range texts {
		quoted = append(quoted, strconv.Quote(text))
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}
