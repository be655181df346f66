package git

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
)

// A Tag names a commit.
type Tag struct {
	Name   string
	Commit string
	Time   time.Time // of the tag if it is annotated, else of the commit
}

// Tags returns all tags by name. Git prints "v1.2.0 ID commit 1767312000" for an annotated tag of a
// commit. For a lightweight tag, the third field is empty.
func (r *Repo) Tags(ctx context.Context) (map[string]Tag, error) {
	const format = "--format=%(refname:strip=2) %(if)%(object)%(then)%(object)%(else)%(objectname)%(end) %(type) %(creatordate:unix)"
	out, err := r.run(ctx, "", "for-each-ref", format, "refs/tags")
	if err != nil {
		return nil, err
	}
	tags := make(map[string]Tag)
	var nested strings.Builder // tags of tags, which "git tag -a v2 v2-rc" creates
	for line := range strings.Lines(out) {
		field := strings.Split(strings.TrimSuffix(line, "\n"), " ")
		tag := Tag{Name: field[0], Commit: field[1]}
		if seconds, err := strconv.ParseInt(field[3], 10, 64); err == nil {
			tag.Time = time.Unix(seconds, 0).UTC()
		}
		if field[2] == "tag" {
			fmt.Fprintf(&nested, "%s^{} %s\n", tag.Commit, tag.Name)
		}
		tags[tag.Name] = tag
	}
	if nested.Len() == 0 {
		return tags, nil
	}
	out, err = r.run(ctx, nested.String(), "cat-file", "--batch-check=%(objectname) %(rest)")
	for line := range strings.Lines(out) {
		commit, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		tags[name] = Tag{name, commit, tags[name].Time}
	}
	return tags, err
}

// tagSignature matches the signature at the end of a tag, but not a key or a certificate that its message quotes.
var tagSignature = lazyregexp.New(`\n-----BEGIN (\w+ SIGNATURE|\w+ MESSAGE)-----\r?\n(([^-\n].*)?\n)*-----END .*\s*\z`)

// TagBodies returns the messages of annotated tags by name, without their first lines and their
// signatures. A tag object has the form "object COMMIT\n...\n\nFIRST LINE\n\nBODY".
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
			message = tagSignature.ReplaceAllString(message, "")
			_, body, _ := strings.Cut(message, "\n")
			bodies[strings.TrimPrefix(ref, prefix)] = strings.TrimRight(strings.TrimLeft(body, "\r\n"), " \t\r\n") // indentation counts in Markdown
		}
	}
	return bodies, err
}

// CreateTags creates annotated tags of a commit from their messages by name. It never moves a tag: one that names another
// commit is an error. Signed tags (tag.gpgSign) take one process each.
func (r *Repo) CreateTags(ctx context.Context, commit string, messages map[string]string) error {
	existing, err := r.Tags(ctx)
	if err != nil {
		return err
	}
	tagger, err := r.run(ctx, "", "var", "GIT_COMMITTER_IDENT")
	if err != nil {
		return err
	}
	sign, err := r.signsTags(ctx)
	if err != nil {
		return err
	}
	var (
		script strings.Builder
		errs   []error
	)
	for _, name := range slices.Sorted(maps.Keys(messages)) {
		switch tag, exists := existing[name]; {
		case strings.ContainsAny(name, " \n"), strings.HasPrefix(name, "-"): // git refuses other invalid names itself
			errs = append(errs, fmt.Errorf("%q is not a valid name for a tag", name))
		case exists && tag.Commit != commit:
			errs = append(errs, fmt.Errorf("tag %s already names commit %.12s", name, tag.Commit))
		case exists:
		case sign:
			_, err := r.run(ctx, messages[name], "tag", "--sign", "--cleanup=verbatim", "--file=-", name, commit)
			errs = append(errs, err)
		default:
			fmt.Fprintf(&script, "tag %s\nfrom %s\ntagger %s\ndata %d\n%s\n", name, commit, tagger, len(messages[name]), messages[name])
		}
	}
	_, err = r.run(ctx, script.String(), "fast-import", "--quiet")
	return errors.Join(append(errs, err)...)
}

func (r *Repo) signsTags(ctx context.Context) (bool, error) {
	out, err := r.run(ctx, "", "config", "--type=bool", "--default=false", "tag.gpgSign")
	return out == "true", err
}
