package plan

import (
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/config"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/version"
)

// checkNPMVersion returns an error if tesd would upload a version that npm misreads. npm takes every
// version for SemVer. It rejects 42 and 1.4.0.31, and takes the final 2026.1.3-0 for a pre-release.
// It stores 26.01.0 as 26.1.0, which sorts the same, and so is only worth a warning.
//
// A release that has begun has its versions already, and must be able to finish, so it gets a warning.
func (ch *checker) checkNPMVersion(r *Release) error {
	isNPM := func(a workspace.Artifact) bool { return a.Ecosystem == workspace.NPM }
	isUploaded := ch.ExpectsUploads && !ch.IsSnapshot && ch.Config.Packages[r.EntityID].Upload == ""
	if !isUploaded || r.Base.Versioning == (version.SemVer{}) || !slices.ContainsFunc(r.Base.Artifacts(r.NewVersion), isNPM) {
		return nil
	}
	unpadded := version.WithoutPadding(r.NewVersion)
	read, err := version.SemVer{}.Parse(unpadded)
	var problem string
	switch {
	case err != nil || read.String() != unpadded: // the parser completes 42 to 42.0.0
		problem = "npm needs a SemVer version with three numbers"
	case read.IsPrerelease() != r.New.IsPrerelease():
		problem = "npm would take that final version for a pre-release"
	case unpadded != r.NewVersion:
		ch.Warnings.add("npm drops leading zeros, so its index will list %s as %s. "+
			"To keep them the same, choose a format without padding, such as YY.MM.MICRO", r, unpadded)
		return nil
	default:
		return nil
	}
	r.Misread = Conflictf("%s cannot have version %s, because %s.\n"+
		"Give it a scheme and a version that npm can read, such as semver or calver:YYYY.MM.MICRO. "+
		"If it needs no upload, set packages.%[1]s.upload to false in %[4]s.", r.Base, r.NewVersion, problem, config.FileName)
	if ch.Pinned == nil {
		return r.Misread
	}
	ch.Warnings.add("the upload of %s may go wrong, because %s", r, problem)
	return nil
}
