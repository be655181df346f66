package git

import (
	"bytes"
	"context"
	"encoding/hex"
	"maps"
	"path"
	"slices"
	"strings"
)

// SiblingBlobs is like [Repo.Blobs], but much faster for files in many sibling folders. Each name
// must start with the full id of a commit.
//
// For COMMIT:libs/ui/package.json, git would unpack the whole tree of libs, and again for each
// sibling. So that tree is read once, and each file is then asked for as TREE:package.json.
func (r *Repo) SiblingBlobs(ctx context.Context, names []string) (map[string][]byte, error) {
	parents := make(map[string]map[string][]string) // the names by "COMMIT:libs/", and then by "ui"
	namesOf := make(map[string][]string)            // by request; equal folders share one
	for _, name := range names {
		commit, file, _ := strings.Cut(name, ":")
		above, folder := path.Split(path.Dir(file))
		if folder == "." {
			namesOf[name] = []string{name}
			continue
		}
		parent := commit + ":" + above
		if parents[parent] == nil {
			parents[parent] = make(map[string][]string)
		}
		parents[parent][folder] = append(parents[parent][folder], name)
	}
	trees, err := r.Blobs(ctx, slices.Sorted(maps.Keys(parents)))
	if err != nil {
		return nil, err
	}
	for parent, folders := range parents {
		commit, _, _ := strings.Cut(parent, ":")
		visitTree(trees[parent], hex.DecodedLen(len(commit)), func(folder, id []byte) {
			for _, name := range folders[string(folder)] {
				request := hex.EncodeToString(id) + ":" + path.Base(name)
				namesOf[request] = append(namesOf[request], name)
			}
		})
	}
	found, err := r.Blobs(ctx, slices.Sorted(maps.Keys(namesOf)))
	blobs := make(map[string][]byte, len(names))
	for request, content := range found {
		for _, name := range namesOf[request] {
			blobs[name] = content
		}
	}
	return blobs, err
}

// visitTree visits the entries of a tree object. Each is "MODE NAME\x00ID", with a binary id.
func visitTree(tree []byte, idSize int, visit func(name, id []byte)) {
	for {
		header, rest, _ := bytes.Cut(tree, []byte{0})
		if len(rest) < idSize {
			return
		}
		_, name, _ := bytes.Cut(header, []byte(" "))
		visit(name, rest[:idSize])
		tree = rest[idSize:]
	}
}
