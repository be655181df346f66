package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/tesd/tesd/client"
	"github.com/tesd/tesd/internal/release/plan/changelog"
	"github.com/tesd/tesd/internal/text/lazyregexp"
)

// detailedReleases is [client.Client.Releases] with all details. A node that is too old for details lists the versions
// without them.
func (r *remote) detailedReleases(ctx context.Context, c *client.Client, o client.ReleasesOptions) iter.Seq2[client.ReleaseInfo, error] {
	return func(yield func(client.ReleaseInfo, error) bool) {
		detailed, plain := o, o
		detailed.Details, plain.Details = true, false
		first := true
		for v, err := range c.Releases(ctx, detailed, r.freshness()...) {
			if first && errors.Is(err, client.ErrInvalid) {
				c.Releases(ctx, plain, r.freshness()...)(yield)
				return
			}
			if !yield(v, err) {
				return
			}
			first = false
		}
	}
}

// findRelease returns one version with its details, in whatever state it is.
func (r *remote) findRelease(ctx context.Context, c *client.Client, id, version string) (client.ReleaseInfo, error) {
	for v, err := range r.detailedReleases(ctx, c, client.ReleasesOptions{EntityID: id, Version: version, State: "all", Limit: 1}) {
		return v, err
	}
	return client.ReleaseInfo{}, &codeError{ExitNotFound, fmt.Sprintf("%q has no version %q", id, version)}
}

// notes writes the notes of a version, with an indent before each line.
func (p *Page) notes(notes, indent string) {
	for line := range strings.Lines(strings.TrimSpace(notes)) {
		if line = strings.TrimRight(line, " \r\n"); line != "" {
			p.out.WriteString(indent + printable(line, '\t'))
		}
		p.out.WriteByte('\n')
	}
}

// requirements writes what a version requires.
func (p *Page) requirements(list []client.Requirement) {
	var rows [][]string
	for _, r := range list {
		rows = append(rows, []string{r.Name, cmp.Or(r.Range, "*"), r.Ecosystem})
	}
	p.Table([]string{"REQUIRES", "RANGE", "ECOSYSTEM"}, rows)
}

// summary sums a version up in one line: by its first note, or else by its reason.
func summary(v client.ReleaseInfo) string {
	for line := range strings.Lines(v.Notes) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			return plainNote(strings.TrimPrefix(strings.TrimPrefix(line, "- "), "* "))
		}
	}
	if v.Initial {
		return "the entity was created with this version"
	}
	return why(v.Cause, v.Reason)
}

// plainNote returns the first line of a note without its Markdown, for a table.
func plainNote(note string) string {
	line, _, _ := strings.Cut(note, "\n")
	line = markdownLink.ReplaceAllString(line, "$1")
	return changelog.PlainText(strings.ReplaceAll(line, "**", ""))
}

var markdownLink = lazyregexp.New(`\[([^\[\]]*[^\[\]\\])\]\([^()]*\)`)
