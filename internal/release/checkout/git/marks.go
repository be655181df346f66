package git

import "context"

// markRefs starts the names of marks. They are neither branches nor tags, so forges do not list them and start no jobs.
const markRefs = "refs/tesd/started/"

// Mark marks a commit in this clone, and with push also at origin.
func (r *Repo) Mark(ctx context.Context, commit string, push bool) error {
	if _, err := r.run(ctx, "", "update-ref", markRefs+commit, commit); err != nil || !push {
		return err
	}
	return r.push(ctx, markRefs+commit)
}

// IsMarked reports whether [Repo.Mark] has marked a commit in this clone, or with askOrigin at origin.
func (r *Repo) IsMarked(ctx context.Context, commit string, askOrigin bool) (bool, error) {
	found, err := r.Resolve(ctx, markRefs+commit)
	if err == nil && found == "" && askOrigin {
		found, err = r.run(ctx, "", "ls-remote", "origin", markRefs+commit)
	}
	return found != "", err
}
