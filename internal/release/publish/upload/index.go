package upload

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"github.com/tesd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/redact"
)

// An index is the place to which a package manager uploads an artifact. It has a name, an address, or both.
type index struct {
	name    string
	address string // for uploads; it can contain credentials

	public   bool // it is the public index of its ecosystem
	inferred bool // tesd has picked it from the settings, whereas the package manager alone would not use it
}

// String describes the index for people, without credentials.
func (x index) String() string {
	address := redact.URLs(x.address)
	if x.name != "" && address != "" {
		return fmt.Sprintf("%s (%s)", x.name, address)
	}
	return x.name + address
}

// isInferredTest reports whether tesd has inferred an index that seems to be for trials. Many Python projects list such an
// index beside the public one, which needs no setting. The settings then have only one index, but it is not meant for releases.
func (x index) isInferredTest() bool {
	isTest := func(name string) bool { return strings.HasPrefix(strings.ToLower(name), "test") }
	address, err := url.Parse(x.address)
	return x.inferred && (isTest(x.name) || err == nil && isTest(address.Host))
}

// checkInferred refuses an inferred test index. The public index cannot replace it, because the package may be private.
func (x index) checkInferred(a workspace.Artifact, advice string) error {
	if !x.isInferredTest() {
		return nil
	}
	return fmt.Errorf("the only index for uploads in the settings of %s is %s, which looks like a test index. %s", a.Name, x, advice)
}

// DescribeIndex names the index of an artifact, as far as the files and the variables show it. It runs no program, because
// a package manager may download itself when it starts. The error says why a release would be refused.
func DescribeIndex(ctx context.Context, root string, environ []string, a workspace.Artifact) (string, error) {
	c := Open(root, environ)
	c.runsNoQueries = true
	x, err := c.manager(a).index(ctx)
	return x.String(), err
}

// Route says with what and to where a package is uploaded, as in "with cargo to in-house". [Batch.Check] finds the indexes.
func (p *Package) Route() string {
	if p.Script != "" {
		return "with its command"
	}
	var routes []string
	for _, a := range p.artifacts {
		routes = append(routes, fmt.Sprintf("with %s to %s", a.tool(), a.destination))
	}
	return strings.Join(routes, " and ")
}
