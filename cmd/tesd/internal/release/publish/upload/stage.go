package upload

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// errStaged is a refusal as a duplicate that, unlike [ErrExists], has its own advice, because a
// maintainer can still reject or approve the version.
var errStaged = errors.New("the version is already staged, or was published before")

// A stager is a [manager] that can stage a version, which the index then hides until a maintainer
// approves it.
type stager interface {
	// spec returns NAME@VERSION as the index lists it.
	spec() string

	// checkStaging returns an error if the program that stages is missing or too old.
	checkStaging(ctx context.Context) error

	// listStages returns the versions of the package that await approval in an index.
	listStages(ctx context.Context, x index) ([]stage, error)

	// downloadStage writes the archive of a stage into the empty folder dir, and returns its path.
	downloadStage(ctx context.Context, dir, id string) (string, error)
}

// A stage is a version that awaits approval.
type stage struct {
	spec, id string
	digest   string // of its archive; it can be empty
}

// IsStaged reports whether an upload of the package needs an approval.
func (p *Package) IsStaged() bool {
	return slices.ContainsFunc(p.artifacts, func(a *artifact) bool { return a.stager != nil })
}

// findStage returns the stage of the version, or nil. A job that may not list, such as a trusted
// publisher, gets nil. That is safe, because the index refuses a second stage.
func (a *artifact) findStage(ctx context.Context) (*stage, error) {
	if a.stager == nil {
		return nil, nil
	}
	if err := a.stager.checkStaging(ctx); err != nil { // a look-up can precede [Batch.Check]
		return nil, err
	}
	stages, err := a.stager.listStages(ctx, a.destination)
	if err != nil && !a.needsLogin(err) {
		return nil, fmt.Errorf("cannot list the staged versions: %w\n"+
			"Unless that is an outage, %s may not offer staging. In that case, give %s an upload command in tesd.yaml", err, a.destination, a.pkg.ID)
	}
	for _, s := range stages {
		if s.spec == a.stager.spec() {
			return &s, nil
		}
	}
	return nil, nil
}

// storedArchives is like [manager.stored], but also finds the archive of a stage.
func (a *artifact) storedArchives(ctx context.Context) ([]storedArchive, error) {
	s, err := a.findStage(ctx)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return a.stored(ctx)
	}
	download := func(ctx context.Context, dir string) (string, error) {
		return a.stager.downloadStage(ctx, dir, s.id)
	}
	return []storedArchive{{digest: s.digest, download: download}}, nil
}
