package plan

import (
	"fmt"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
)

// checkPrivateDependencies reports the private members that a public release needs, because its users cannot download them.
//
// That is an error only if it is certain: tesd itself uploads the package, and the dependency is required and new. A release
// that is only tagged needs no index, and a command may bundle the member. An older dependency has been released before, so
// the member may reach the users in a way that tesd does not know.
func (p *planner) checkPrivateDependencies(r *Release) {
	ownUpload := p.Config.Packages[r.EntityID].Upload
	if ownUpload == config.Off {
		return
	}
	for _, d := range r.Base.PrivateDependencies() {
		if command := p.Config.Packages[d.Member].Upload; command != "" && command != config.Off {
			continue
		}
		problem := fmt.Errorf("%s: %s needs %s, which is private, so users cannot download it. "+
			"Make %[3]s public and release it first, or build its code into %s and make it a development dependency. "+
			"If %[4]s goes to no package index, mark it as private too",
			d.Position, r, d.Member, r.Base)
		if p.Uploads && ownUpload == "" && d.Required && p.isNewDependency(r.Base, d) {
			if !d.HasHook {
				p.refusals = append(p.refusals, problem)
				continue
			}
			r.MustNotNeed = append(r.MustNotNeed, d.Key)
		}
		p.Warnings.add("%v", problem)
	}
}

// isNewDependency reports whether the package b has certainly gained the dependency d since its
// last release: the manifest of that release lacks d, or b has never been released. If the commit
// or the manifest of the last release cannot be found, the answer is false.
func (p *planner) isNewDependency(b *Base, d workspace.PrivateDependency) bool {
	last := b.lastCommit()
	if last == nil {
		return b.neverReleased() // planning refuses an incomplete clone that may hide a release
	}
	releasedManifest, found := p.changes.Old[last.ID+":"+d.File] // not found if the package moved
	return found && !d.IsIn(releasedManifest)
}

// oldManifestsWithPrivateDependencies names the files that [planner.isNewDependency] looks for, as COMMIT:PATH.
func (bs *Bases) oldManifestsWithPrivateDependencies() (names []string) {
	for _, b := range bs.List {
		if last := b.lastCommit(); last != nil {
			for _, d := range b.PrivateDependencies() {
				names = append(names, last.ID+":"+d.File)
			}
		}
	}
	return names
}
