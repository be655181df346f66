package git

import (
	"bufio"
	"context"
	"encoding/hex"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// objectID matches the full id of an object, or that of a commit and "^" for its first parent.
var objectID = lazyregexp.New(`^([0-9a-f]{40}|[0-9a-f]{64})\^?$`)

// isPartial reports whether the repository is a partial clone. Git marks each pack that such a
// clone has fetched, so this needs no process.
func (r *Repo) isPartial() bool {
	commonDir := filepath.Dir(r.shallowFile)
	packs, _ := os.ReadDir(filepath.Join(commonDir, "objects", "pack"))
	return slices.ContainsFunc(packs, func(f os.DirEntry) bool { return strings.HasSuffix(f.Name(), ".promisor") })
}

// prefetch makes a partial clone fetch the missing ones among some files with one call to its
// remote. It understands COMMIT:PATH, TREE:PATH and BLOB, with full ids. It ignores other names and
// all errors, because the read that follows fetches whatever is still missing.
//
// "git cat-file" calls the remote once for each object that it lacks, whereas "git pack-objects"
// asks for all of them at once. The pack that it prints is of no use.
func (r *Repo) prefetch(ctx context.Context, names []string) {
	ids, _ := r.BlobIDs(ctx, names)
	if len(ids) < 2 {
		return
	}
	args := []string{"pack-objects", "--stdout", "--quiet", "--window=0"}
	_ = r.stream(ctx, strings.Join(slices.Collect(maps.Values(ids)), "\n")+"\n", args, func(pack *bufio.Reader) error {
		_, err := pack.WriteTo(io.Discard)
		return err
	})
}

// BlobIDs returns the ids of the named files that exist, by name. It understands the same names as
// [Repo.prefetch], and reads only their folders, which a partial clone usually has.
func (r *Repo) BlobIDs(ctx context.Context, names []string) (map[string]string, error) {
	ids := make(map[string]string)
	files := make(map[string]map[string]bool) // by "COMMIT:libs/ui/", and then by "package.json"
	for _, name := range names {
		revision, file, hasPath := strings.Cut(name, ":")
		if !objectID.MatchString(revision) || strings.Contains(file, "\n") {
			continue
		}
		if !hasPath {
			ids[name] = name
			continue
		}
		dir, base := path.Split(file)
		if base == "" { // a folder
			continue
		}
		folder := revision + ":" + dir
		if files[folder] == nil {
			files[folder] = make(map[string]bool)
		}
		files[folder][base] = true
	}
	if len(files) == 0 {
		return ids, nil
	}
	trees, err := r.readObjects(ctx, slices.Sorted(maps.Keys(files)))
	for folder, tree := range trees {
		revision, _, _ := strings.Cut(folder, ":")
		idSize := hex.DecodedLen(len(strings.TrimSuffix(revision, "^")))
		visitTree(tree, idSize, func(name, id []byte) {
			if files[folder][string(name)] {
				ids[folder+string(name)] = hex.EncodeToString(id)
			}
		})
	}
	return ids, err
}
