package git

import (
	"context"
	"fmt"
	"strings"
)

// markRefs starts the names of marks. They are neither branches nor tags, so forges do not list them and start no jobs.
const markRefs = "refs/tesd/started/"

// A Mark is a ref that is named after a commit. It points to a tag object, so that it can have a message.
type Mark struct {
	Object  string
	Tree    string // of the commit; empty if the ref points to the commit itself
	Message string // likewise
}

// Marks returns the refs named refs/tesd/started/COMMIT, by commit, except those that lead to
// another commit. For a ref to a tag object, git prints "COMMIT TAG_OBJECT COMMIT TREE MESSAGE".
func (r *Repo) Marks(ctx context.Context) (map[string]Mark, error) {
	const format = "--format=%(refname:strip=3) %(objectname) %(object) %(*tree) %(if)%(object)%(then)%(contents)%(end)%00"
	marks := make(map[string]Mark)
	return marks, r.records(ctx, "", []string{"for-each-ref", format, markRefs}, func(record string) {
		fields := strings.SplitN(strings.TrimPrefix(record, "\n"), " ", 5)
		if name, object, tagged := fields[0], fields[1], fields[2]; name == object || name == tagged {
			marks[name] = Mark{Object: object, Tree: fields[3], Message: fields[4]}
		}
	})
}

// Mark creates or replaces the mark of a commit in this clone.
func (r *Repo) Mark(ctx context.Context, commit, message string) error {
	tagger, err := r.run(ctx, "", "var", "GIT_COMMITTER_IDENT")
	if err != nil {
		return err
	}
	object, err := r.run(ctx, fmt.Sprintf("object %s\ntype commit\ntag started\ntagger %s\n\n%s", commit, tagger, message), "mktag")
	if err != nil {
		return err
	}
	_, err = r.run(ctx, "", "update-ref", markRefs+commit, object)
	return err
}

// PushMark copies the mark of a commit to the remote. It tries twice, because a release may go on without its mark.
// The error can match [ErrRefused].
func (r *Repo) PushMark(ctx context.Context, commit string) error {
	refspec := "+" + markRefs + commit
	if err := r.push(ctx, refspec); err == nil {
		return nil
	}
	return r.pushAndClassify(ctx, refspec)
}
