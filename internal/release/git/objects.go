package git

import (
	"context"
	"strings"
)

// FilesAt returns the contents of the regular files of a commit that wanted selects, by path.
func (r *Repo) FilesAt(ctx context.Context, commit string, wanted func(path string) bool) (map[string][]byte, error) {
	var paths, ids []string
	err := r.records(ctx, "", []string{"ls-tree", "-r", "-z", "--end-of-options", commit}, func(entry string) {
		info, path, _ := strings.Cut(entry, "\t") // info is "MODE TYPE ID"
		if isRegular := strings.HasPrefix(info, "100"); isRegular && wanted(path) {
			paths = append(paths, path)
			ids = append(ids, info[strings.LastIndexByte(info, ' ')+1:])
		}
	})
	if err != nil {
		return nil, err
	}
	blobs, err := r.Blobs(ctx, ids)
	files := make(map[string][]byte, len(paths))
	for i, path := range paths {
		files[path] = blobs[ids[i]]
	}
	return files, err
}

// TagBodies returns the messages of annotated tags by name, without their first lines and their signatures.
func (r *Repo) TagBodies(ctx context.Context, names []string) (map[string]string, error) {
	const prefix = "refs/tags/"
	refs := make([]string, len(names))
	for i, name := range names {
		refs[i] = prefix + name
	}
	objects, err := r.Blobs(ctx, refs)
	bodies := make(map[string]string)
	for ref, object := range objects {
		header, message, _ := strings.Cut(string(object), "\n\n")
		if isTag := strings.HasPrefix(header, "object "); isTag { // a lightweight tag yields its commit
			message, _, _ = strings.Cut(message, "\n-----BEGIN ")
			_, bodies[strings.TrimPrefix(ref, prefix)], _ = strings.Cut(message, "\n")
		}
	}
	return bodies, err
}
