package git

import (
	"context"
	"strings"
)

// Submodules returns the paths of the submodules, whether or not they are checked out.
func (r *Repo) Submodules(ctx context.Context) (paths []string, err error) {
	const submoduleMode = "160000 "
	err = r.records(ctx, "", []string{"ls-files", "-z", "--stage"}, func(record string) {
		if strings.HasPrefix(record, submoduleMode) {
			_, path, _ := strings.Cut(record, "\t")
			paths = append(paths, path)
		}
	})
	return paths, err
}

// Ignored returns the untracked files that git ignores. A folder that has no other files stands for all of them.
func (r *Repo) Ignored(ctx context.Context) (map[string]bool, error) {
	paths := make(map[string]bool)
	err := r.records(ctx, "", []string{"ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"}, func(record string) {
		paths[strings.TrimSuffix(record, "/")] = true
	})
	return paths, err
}
