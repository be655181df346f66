package upload

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
)

// checkKeys refuses the private keys that git does not track, even in a folder that somebody has
// named. Only the exact path of a file in publish.generated allows its keys.
func (b *Batch) checkKeys(i *inspection, dir string) error {
	files := make(map[string][]string) // by key
	for _, contents := range i.contents {
		for name, keys := range contents.Keys {
			for _, key := range keys {
				files[key] = append(files[key], path.Join(dir, name))
			}
		}
	}
	generated := pathsIn(".", i.tree.Generated)
	isStated := func(file string) bool { return generated[file] }
	maps.DeleteFunc(files, func(_ string, paths []string) bool { return slices.ContainsFunc(paths, isStated) })
	var refused []string
	for key, paths := range files {
		tracked, err := i.tree.trackedKeys()
		if err != nil {
			return fmt.Errorf("the archive has a private key, and git cannot tell whether a tracked file has it too: %w", err)
		} else if !slices.Contains(tracked, key) {
			refused = append(refused, paths...)
		}
	}
	if refused == nil {
		return nil
	}
	wayOut := "add the exact path of each file to publish.generated in tesd.yaml"
	if b.isFixed() {
		wayOut = "pass the exact path of each file with --generated or in TESD_GENERATED"
	}
	return fmt.Errorf("these files have a private key that no tracked file has: %s. Keep it out of the build and the package. "+
		"If all users of the package may see it, %s", strings.Join(distinct(refused), ", "), wayOut)
}

// findKeys returns the private keys that were committed, and not those that the build has written
// into a tracked file.
func (t *workTree) findKeys(ctx context.Context) (keys []string, _ error) {
	const lines = 30 // more than [archive.Keys] compares
	for _, repo := range t.repos {
		text, err := repo.GrepLines(ctx, archive.KeyLabel, lines)
		if err != nil {
			return nil, err
		}
		found, _ := archive.Keys(strings.NewReader(text)) // reading a string cannot fail
		keys = append(keys, found...)
	}
	return keys, nil
}
