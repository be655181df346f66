package git

import (
	"context"
	"strings"
)

// FileIDs returns the blob ids of the regular files of a commit that wanted selects, by path.
func (r *Repo) FileIDs(ctx context.Context, commit string, wanted func(path string) bool) (map[string]string, error) {
	ids := make(map[string]string)
	return ids, r.records(ctx, "", []string{"ls-tree", "-r", "-z", "--end-of-options", commit}, func(entry string) {
		info, path, _ := strings.Cut(entry, "\t") // info is "MODE TYPE ID"
		if isRegular := strings.HasPrefix(info, "100"); isRegular && wanted(path) {
			ids[path] = info[strings.LastIndexByte(info, ' ')+1:]
		}
	})
}
