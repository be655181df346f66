package upload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// A Coverage is what "tesd init --index" makes of the artifacts of a checkout.
type Coverage struct {
	Names     []string // to list under the index
	IsInUse   bool     // a committed file already names the index for an artifact
	Elsewhere []string // the artifacts that are left out, each with its reason
}

// List returns those of [Checkout.Artifacts] for which no committed file names an index, and which
// may be listed under the given one.
//
// The public index does not get those whose settings choose another one, because they would leak
// from the first machine that lacks those settings. npm's general registry is no such choice,
// because it may be a mirror. A name covers every ecosystem, so their namesakes stay out too.
func (c *Checkout) List(ctx context.Context, index string) (l Coverage, err error) {
	artifacts, err := c.statedArtifacts(ctx)
	var guarded []*artifact // the entry of a namesake must not cover them
	for _, a := range artifacts {
		switch {
		case len(a.statements) == 0 && (index != PublicIndex || !a.mayBelongElsewhere(ctx)):
			l.Names = append(l.Names, a.Name)
		case len(a.statements) == 0:
			guarded = append(guarded, a)
			l.Elsewhere = append(l.Elsewhere, a.Name+": its settings may choose another index")
		case c.isStatedFor(ctx, a, index):
			l.IsInUse = true
		default:
			s := a.statements[0]
			l.Elsewhere = append(l.Elsewhere, fmt.Sprintf("%s: %s in %s names %s", a.Name, s.field, s.file, withoutLogin(s.index)))
			if s.rank < rankOfManifest {
				guarded = append(guarded, a)
			}
		}
	}
	l.Names = slices.DeleteFunc(l.Names, func(name string) bool {
		hasNamesake := slices.ContainsFunc(guarded, func(a *artifact) bool { return listedName(a.Artifact, name) == listedName(a.Artifact, a.Name) })
		if hasNamesake {
			l.Elsewhere = append(l.Elsewhere, name+": "+namesakeAdvice)
		}
		return hasNamesake
	})
	return l, err
}

// namesakeAdvice is for packages of one name that go to different indexes.
const namesakeAdvice = `an entry in publish.indexes covers all packages of this name. ` +
	`First name the private index in the manifest, as with publish = ["NAME"] in Cargo.toml`

// isStatedFor reports whether a statement about an artifact names the index that text does. Only
// the package manager knows which address a name such as "public" stands for.
func (c *Checkout) isStatedFor(ctx context.Context, a *artifact, text string) bool {
	return slices.ContainsFunc(a.statements, func(s statement) bool {
		address, _ := c.expand(s.index)
		if s.index == text || isAddress(address) && (index{address: address}).is(text) {
			return true
		}
		x, err := a.index(ctx)
		if err != nil { // many manifests spell out the public address
			return text == PublicIndex && s.rank == rankOfManifest && isAddress(address)
		}
		return x.is(text) && s.allows(c, x)
	})
}

// mayBelongElsewhere reports whether the settings keep an artifact from being listed as public.
func (a *artifact) mayBelongElsewhere(ctx context.Context) bool {
	x, err := a.index(ctx)
	if err != nil {
		// For Python, the list also chooses the index, so an unknown one must not become public.
		return a.Ecosystem == workspace.Python
	}
	return !x.public && !x.isGeneral
}

// CheckStatements returns an error if a package manager would send one of [Checkout.Artifacts] to
// another index than a committed file names, even if its manifest outranks that file. npm's general
// registry does not contradict the public index, because it may be the mirror of this machine.
func (c *Checkout) CheckStatements(ctx context.Context) error {
	artifacts, err := c.statedArtifacts(ctx)
	b := &Batch{checkout: c}
	var refusals []string
	for _, a := range artifacts {
		b.locate(ctx, a)
	}
	for _, a := range artifacts {
		if errors.Is(a.refusal, errOtherIndex) && !(a.destination.isGeneral && a.statements[0].index == PublicIndex) {
			refusals = append(refusals, b.explainRefusal(a))
		}
		for _, entry := range c.listedStatements(a.Artifact) {
			isUsed := func(other *artifact) bool { // by a namesake, for example
				return other.Name == a.Name && (other.refusal != nil || entry.allows(c, other.destination))
			}
			if s := a.statements[0]; entry.rank == rankOfName && s.rank > entry.rank && !slices.ContainsFunc(artifacts, isUsed) {
				refusals = append(refusals, fmt.Sprintf("tesd.yaml lists %s under %s, but it goes to %s, which %s in %s names. Correct one of the two.",
					a.Name, withoutLogin(entry.index), a.destination, s.field, s.file))
			}
		}
	}
	if refusals == nil {
		return err
	}
	return errors.New(strings.Join(refusals, "\n"))
}

// withoutIndex returns those of [Checkout.Artifacts] that have no statement.
func (c *Checkout) withoutIndex(ctx context.Context) ([]*artifact, error) {
	artifacts, err := c.statedArtifacts(ctx)
	return slices.DeleteFunc(artifacts, func(a *artifact) bool { return len(a.statements) > 0 }), err
}

// statedArtifacts returns [Checkout.Artifacts] with their statements. It counts each file that git
// does not ignore, because the user may be about to commit it.
func (c *Checkout) statedArtifacts(ctx context.Context) (artifacts []*artifact, err error) {
	tree := c.newWorkTree()
	err = tree.add(ctx, ".")
	if err != nil && !errors.Is(err, git.ErrNoRepository) { // "tesd plan" works without git
		return nil, err
	}
	for _, own := range c.Artifacts {
		m, err := c.manager(own)
		if err != nil {
			return nil, err
		}
		a := &artifact{Artifact: own, manager: m}
		a.statements = c.statementsOf(a, func(file string) bool { return topmostIn(tree.ignored, file) == "" })
		artifacts = append(artifacts, a)
	}
	return artifacts, nil
}
