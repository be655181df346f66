package cli

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"regexp"
	"strings"

	"github.com/tesd/tesd/client"
)

// detailedReleases is [client.Client.Releases] with all details. A node that is too old for details lists the versions
// without them.
func (r *remote) detailedReleases(ctx context.Context, c *client.Client, o client.ReleasesOptions) iter.Seq2[client.ReleaseInfo, error] {
	return func(yield func(client.ReleaseInfo, error) bool) {
		detailed, first := o, true
		detailed.Details, o.Details = true, false
		for v, err := range c.Releases(ctx, detailed, r.freshness()...) {
			if first && errors.Is(err, client.ErrInvalid) {
				c.Releases(ctx, o, r.freshness()...)(yield)
				return
			}
			if first = false; !yield(v, err) {
				return
			}
		}
	}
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

// summarizer returns a function that sums a version up in one line: by its first note, or else by its reason.
func summarizer() func(client.ReleaseInfo) string {
	link := regexp.MustCompile(`\[([^\[\]]*)\]\([^()]*\)`)
	return func(v client.ReleaseInfo) string {
		for line := range strings.Lines(v.Notes) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				line = strings.TrimPrefix(strings.TrimPrefix(line, "- "), "* ")
				return strings.ReplaceAll(link.ReplaceAllString(line, "$1"), "**", "")
			}
		}
		if v.Initial {
			return "the entity was created with this version"
		}
		return why(v.Cause, v.Reason)
	}
}
