package checkout

import (
	"context"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/release/git"
	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// readImports reads what each merge of unrelated history brought along.
func (c *Checkout) readImports(ctx context.Context, imports []*plan.Import) error {
	var diffs []git.Diff
	for _, imp := range imports {
		diffs = append(diffs, git.Diff{From: imp.Own, To: imp.Foreign}, git.Diff{From: imp.Own, To: imp.Merge})
	}
	files := make(map[git.Diff][]git.FileChange)
	err := c.Repo.Files(ctx, diffs, git.DiffOptions{}, func(d git.Diff, f git.FileChange) {
		if f.Status != plan.Deleted || workspace.IsManifest(f.Path) {
			files[d] = append(files[d], f)
		}
	})
	if err != nil {
		return err
	}
	var names []string
	for i, imp := range imports {
		foreign, merged := files[diffs[2*i]], files[diffs[2*i+1]]
		imp.Manifests, imp.Placed = make(map[string][]byte), placedFiles(foreign, merged)
		for _, f := range foreign {
			if workspace.IsManifest(f.Path) {
				imp.Manifests[f.Path], names = nil, append(names, imp.Foreign+":"+f.Path)
			}
		}
	}
	blobs, err := c.Repo.Blobs(ctx, names)
	for _, imp := range imports {
		for name := range imp.Manifests {
			imp.Manifests[name] = blobs[imp.Foreign+":"+name]
		}
	}
	return err
}

// placedFiles returns the old path of each merged file that has the content of a foreign one, and whose path ends in the
// path of that file.
func placedFiles(foreign, merged []git.FileChange) map[string]string {
	blobs, placed := make(map[string]string), make(map[string]string)
	for _, f := range foreign {
		if f.Status != plan.Deleted {
			blobs[f.Path] = f.After.Blob
		}
	}
	for _, f := range merged {
		for old, more := f.Path, true; more; _, old, more = strings.Cut(old, "/") {
			if blobs[old] == f.After.Blob {
				placed[f.Path] = old
				break
			}
		}
	}
	return placed
}
