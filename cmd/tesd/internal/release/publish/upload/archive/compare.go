package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"io"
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
func fileDigests(ctx context.Context, file string) (map[string]string, error) {
	bookkeeping := regexp.MustCompile(`^(\.cargo_vcs_info\.json|Cargo\.lock|[^/]+\.dist-info/(RECORD|WHEEL)|.+\.egg-info/SOURCES\.txt)$`)
	digests := make(map[string]string)
	_, err := walk(ctx, file, func(name string, _ int64, content io.Reader) error {
		if name == "package.json" {
			content = withSortedKeys(content)
		}
		digest := sha256.New()
		_, err := io.Copy(digest, content)
		if !bookkeeping.MatchString(name) {
			digests[name] = string(digest.Sum(nil))
		}
		return err
	})
	return digests, err
}

// withSortedKeys returns a JSON text in one form, and any other text as it is.
func withSortedKeys(content io.Reader) io.Reader {
	text, _ := io.ReadAll(io.LimitReader(content, maxManifestSize)) // the rest repeats an error
	var value any
	if json.Unmarshal(text, &value) == nil {
		text, _ = json.Marshal(value) // it was JSON
	}
	return io.MultiReader(bytes.NewReader(text), content)
}
