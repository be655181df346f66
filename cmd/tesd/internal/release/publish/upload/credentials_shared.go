package upload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/tesd/tesd/internal/text/phrase"
)

// errTokenUnknown means that a question about the logins has failed.
var errTokenUnknown = errors.New("cannot tell which token would be sent")

// sharedTokens returns an error that names each variable whose token the uploads would send to
// several hosts. Each of those hosts could then publish to the others.
func sharedTokens(ctx context.Context, artifacts []*artifact) error {
	if len(hostsOf(artifacts)) < 2 {
		return nil
	}
	readers := make(map[string][]*artifact)
	for _, a := range artifacts {
		name, err := a.secretVariable(ctx, a.destination)
		if err != nil {
			return fmt.Errorf("%w with %s: %w", errTokenUnknown, a.Name, err)
		}
		if name != "" {
			readers[name] = append(readers[name], a)
		}
	}
	var refusals []error
	for _, name := range slices.Sorted(maps.Keys(readers)) {
		if hosts := hostsOf(readers[name]); len(hosts) > 1 {
			refusals = append(refusals, fmt.Errorf("the uploads of %s would send the token in %s to both %s.\nGive each host a login of its own %s, in place of %[2]s",
				phrase.AllOf(namesOf(readers[name])), name, phrase.AllOf(hosts), readers[name][0].traits().loginPlace))
		}
	}
	return errors.Join(refusals...)
}

// CheckTokensOfAll is like the check of [Batch.Locate] for shared tokens, but also counts the
// packages that are not due. The job would give them its token with their next release.
func (b *Batch) CheckTokensOfAll(ctx context.Context) error {
	all := b.artifacts()
	var exposed []string // the ecosystems with a token that serves any host
	for _, a := range all {
		if name, err := a.secretVariable(ctx, a.destination); name != "" || err != nil {
			exposed = append(exposed, a.Ecosystem)
		}
	}
	for _, other := range b.checkout.Artifacts {
		if a := withName(b.others, other); a != nil && slices.Contains(exposed, a.Ecosystem) {
			if b.locate(ctx, a); a.refusal == nil { // otherwise its own release is refused
				all = append(all, a)
			}
		}
	}
	if err := sharedTokens(ctx, all); err != nil {
		return fmt.Errorf("%w.\nIf each host has a job of its own, name that job's packages in the arguments", err)
	}
	return nil
}

func hostsOf(artifacts []*artifact) (hosts []string) {
	for _, a := range artifacts {
		hosts = append(hosts, cmp.Or(a.destination.host(), a.destination.String()))
	}
	return distinct(hosts)
}

func namesOf(artifacts []*artifact) (names []string) {
	for _, a := range artifacts {
		names = append(names, a.Name)
	}
	return names
}

// firstSet returns the first of some variables that has a value, or "".
func (c *Checkout) firstSet(names ...string) string {
	for _, name := range names {
		if name != "" && c.getenv(name) != "" {
			return name
		}
	}
	return ""
}
