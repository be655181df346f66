package archive

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
)

// Differences returns the files that only one of two archives has, or whose contents differ. Times,
// compression and the order of the keys in package.json do not count.
func Differences(ctx context.Context, ours, theirs string) (names []string, err error) {
	left, err := fileDigests(ctx, ours)
	if err != nil {
		return nil, err
	}
	right, err := fileDigests(ctx, theirs)
	if err != nil {
		return nil, err
	}
	all := maps.Clone(left)
	maps.Copy(all, right)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if left[name] != right[name] {
			names = append(names, name)
		}
	}
	return names, nil
}

// fileDigests leaves out the files in which the packing tools describe the other files, themselves,
// the commit, or the day's versions of the dependencies.
func fileDigests(ctx context.Context, file string) (map[string]Digest, error) {
	a, err := Read(ctx, file)
	if err != nil {
		return nil, err
	}
	var value any
	if json.Unmarshal(a.manifest, &value) == nil { // only package.json is JSON
		sorted, _ := json.Marshal(value)
		a.Digests[a.format.manifest] = sha256.Sum256(sorted)
	}
	bookkeeping := regexp.MustCompile(`^(\.cargo_vcs_info\.json|Cargo\.lock|[^/]+\.dist-info/(RECORD|WHEEL)|.+\.egg-info/SOURCES\.txt)$`)
	maps.DeleteFunc(a.Digests, func(name string, _ Digest) bool { return bookkeeping.MatchString(name) })
	return a.Digests, nil
}
