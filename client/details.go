package client

import (
	"context"
	"net/http"
	"strings"

	"github.com/tesd/tesd/internal/text/redact"
)

// MaxNotes is the size of the longest notes that the cluster stores for a version, in bytes.
const MaxNotes = 16 << 10

// Details say what a version consists of, and where it comes from. The lists are pointers so that the type is comparable.
type Details struct {
	Commit     string         `json:"commit,omitzero" doc:"The tagged commit. Present exactly if the version has details."`
	Tag        string         `json:"tag,omitzero" doc:"The name of the version's git tag."`
	Repository string         `json:"repository,omitzero" doc:"The URL of the source."`
	URL        string         `json:"url,omitzero" doc:"The CI run that published the version."`
	Notes      string         `json:"notes,omitzero" doc:"In Markdown, and untrusted. They are cut at 16 KiB, and expire with the history."`
	Packages   *[]Package     `json:"packages,omitzero" doc:"The names under which other packages can require the version."`
	Requires   *[]Requirement `json:"requires,omitzero" doc:"The run-time and peer dependencies."`
}

// A Package is a name in an ecosystem.
type Package struct {
	Ecosystem string `json:"ecosystem" doc:"Ranges are understood for npm, cargo, python and go. With tesd, a requirement names one version of an entity in the same registry."`
	Name      string `json:"name" doc:"For python, in normalized form."`
}

// A Requirement is a dependency of a version.
type Requirement struct {
	Package
	Range string `json:"range" doc:"In the syntax of the ecosystem. An empty one accepts every version."`
}

// Requirements returns the elements of Requires.
func (d Details) Requirements() []Requirement {
	if d.Requires == nil {
		return nil
	}
	return *d.Requires
}

// Sanitized returns the details as the cluster stores them: URLs have no credentials, and notes above [MaxNotes] are cut
// at a line, with a mark that says so.
func (d Details) Sanitized() Details {
	d.Repository, d.URL = redact.URLs(d.Repository), redact.URLs(d.URL)
	d.Notes = cutNotes(redact.URLs(d.Notes))
	if d.Requires != nil {
		requires := make([]Requirement, len(*d.Requires))
		for i, r := range *d.Requires {
			requires[i] = Requirement{Package: r.Package, Range: redact.URLs(r.Range)}
		}
		d.Requires = &requires
	}
	return d
}

func cutNotes(notes string) string {
	const mark = "\n\n… (cut at 16 KiB)\n"
	if len(notes) <= MaxNotes {
		return notes
	}
	notes = notes[:MaxNotes-len(mark)]
	if end := strings.LastIndexByte(notes, '\n'); end > 0 {
		notes = notes[:end]
	}
	return strings.ToValidUTF8(notes, "") + mark // a single long line may have been cut within a character
}

// A DescribeRequest adds details to released versions.
type DescribeRequest struct {
	Versions []DescribedVersion `json:"versions" doc:"Up to 256 KiB of text in all. Each version, package and requirement counts 32 bytes more."`
}

// A DescribedVersion is a released version and its details, which must have a commit.
type DescribedVersion struct {
	EntityID string `json:"entityId" doc:"The entity that has the version."`
	Version  string `json:"version" doc:"The released version that the details belong to."`
	Details
}

// Describe stores the details of up to 256 released versions, as [Details.Sanitized] returns them. Versions that have
// details are skipped; if all are, the response has no transaction. It needs feature level 7.
func (c *Client) Describe(ctx context.Context, req DescribeRequest, options ...WriteOption) (*BumpResponse, error) {
	var sanitized DescribeRequest
	for _, v := range req.Versions {
		sanitized.Versions = append(sanitized.Versions, DescribedVersion{EntityID: v.EntityID, Version: v.Version, Details: v.Sanitized()})
	}
	replayed := func(r *BumpResponse) *bool { return &r.Replayed }
	return write(ctx, c, http.MethodPost, "/describe", sanitized, notDryRun, options, replayed)
}
