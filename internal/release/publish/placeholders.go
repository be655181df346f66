package publish

import (
	"fmt"

	"github.com/tesd/tesd/internal/release/checkout/workspace"
)

// placeholderVersions returns the versions that the placeholders of "version-from: tags" stand for, by package id. It
// includes the packages that are not released now, because a range such as "workspace:*" is uploaded with their version.
func (p *Plan) placeholderVersions() map[string]string {
	versions := make(map[string]string)
	for _, b := range p.Bases.List {
		if b.KeepsPlaceholder() && !b.Last.IsZero() {
			versions[b.ID] = b.Last.String()
		}
	}
	for _, r := range p.Releases {
		if r.Base.KeepsPlaceholder() {
			versions[r.EntityID] = r.NewVersion
		}
	}
	return versions
}

// placeholderEdits returns the files that differ from the release commit while it is uploaded.
func (p *publisher) placeholderEdits() ([]workspace.FileEdit, error) {
	versions := p.placeholderVersions()
	if len(versions) == 0 || !p.hasUploads() {
		return nil, nil
	}
	files, err := p.project.Workspace.FillPlaceholders(versions)
	if err != nil {
		return nil, fmt.Errorf("replacing the placeholders for the upload: %w", err)
	}
	return files, nil
}
