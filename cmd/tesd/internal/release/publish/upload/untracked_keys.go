package upload

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

// checkKeys refuses the private keys that git does not track, even in a folder that somebody has
// named. Only the exact path of a file in publish.generated allows its keys. It returns the refused
// files, from the root of the checkout.
func (b *Batch) checkKeys(i *inspection, dir string) (refused []string) {
	if len(i.keys) == 0 {
		return nil
	}
	allowed, err := i.tree.trackedKeys()
	if err != nil {
		i.Refusals = append(i.Refusals, fmt.Sprintf("the archive has a private key, and git cannot tell whether a tracked file has it too: %v", err))
	}
	for name, keys := range i.keys {
		if hasPath(i.tree.Generated, path.Join(dir, name)) {
			allowed = slices.Concat(allowed, keys)
		}
	}
	for name, keys := range i.keys {
		if slices.ContainsFunc(keys, func(key archive.Digest) bool { return !slices.Contains(allowed, key) }) {
			refused = append(refused, path.Join(dir, name))
		}
	}
	if refused != nil {
		wayOut := "add the exact path of each file to publish.generated in tesd.yaml"
		if b.isFixed() {
			wayOut = "pass the exact path of each file with --generated or in TESD_GENERATED"
		}
		i.Refusals = append(i.Refusals, "these files have a private key that no tracked file has: "+strings.Join(distinct(refused), ", ")+
			". Keep it out of the build and the package. If all users of the package may see it, "+wayOut)
	}
	return refused
}

// findKeys returns the private keys that were committed, and not those that the build has written
// into a tracked file.
func (t *workTree) findKeys(ctx context.Context) (keys []archive.Digest, _ error) {
	const lines = 30 // more than [archive.Keys] compares
	for _, repo := range t.repos {
		text, err := repo.GrepLines(ctx, archive.KeyLabel, lines)
		if err != nil {
			return nil, err
		}
		found, _ := archive.Keys(archive.NewKeyReader(strings.NewReader(text))) // reading a string cannot fail
		keys = append(keys, found...)
	}
	return keys, nil
}
