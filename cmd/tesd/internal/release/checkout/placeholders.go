package checkout

import (
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/plan"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// placeholderVersions returns the versions that the placeholders of "version-from: tags" stand for, by package id. It
// includes the packages that are not released now, because a range such as "workspace:*" is uploaded with their version.
func placeholderVersions(p *plan.Plan) map[string]string {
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

// PlaceholderEdits returns the files that differ from the release commit while it is uploaded.
func PlaceholderEdits(p *plan.Plan) ([]workspace.FileEdit, error) {
	versions := placeholderVersions(p)
	if len(versions) == 0 {
		return nil, nil
	}
	files, err := p.Bases.Workspace.FillPlaceholders(versions)
	if err != nil {
		return nil, fmt.Errorf("replacing the placeholders for the upload: %w", err)
	}
	return files, nil
}

// PinnedEdits returns the manifests for a snapshot, in which the packages of a plan require each other's exact versions.
func PinnedEdits(p *plan.Plan) (Edits, error) {
	versions := placeholderVersions(p)
	for _, r := range p.Releases {
		versions[r.EntityID] = r.NewVersion
	}
	files, err := p.Bases.Workspace.Pin(versions)
	return Edits{Plan: p, Files: files, Needed: true}, err
}
