package stamp

import (
	"context"
	"strings"

	"github.com/tesd/tesd/cmd/tesd/internal/lazyregexp"
	"github.com/tesd/tesd/cmd/tesd/internal/release/workspace"
	"github.com/tesd/tesd/internal/text/phrase"
	"github.com/tesd/tesd/internal/version"
)

// An entity that nobody named may be another team's, and match a file here by accident. So it only
// replaces a placeholder or one of its own versions. Any other place is skipped, and not refused,
// because that team must not be able to fail a release.

// placeholder matches what stands for a version that is yet to be written: nothing, zeros as in
// 0.0.0-development, or a word such as "dev" or "@VERSION@".
var placeholder = lazyregexp.New(`(?i)^(|v?0(\.0)*([-+.]?[a-z][\w.-]*)?|dev(el(opment)?)?|latest|local|snapshot|` +
	`unknown|unreleased|x\.[xy]\.[xz]|[_@%<{]*(version|placeholder)[_@%>}]*)$`)

// mayReplace reports whether an entity may write its version over old.
func (s *stamper) mayReplace(ctx context.Context, e *entity, old string, parse func(string) version.Version) (bool, error) {
	if e.named || placeholder.MatchString(old) {
		return true, nil
	}
	old, _, _ = strings.Cut(strings.TrimPrefix(old, "v"), "@") // an image's tag may have a digest
	parsed := parse(old)
	isOld := func(v string) bool { return v == old || !parsed.IsZero() && parse(v).Compare(parsed) == 0 }
	if isOld(e.version) {
		return true, nil
	}
	return s.knows(ctx, e, isOld)
}

// mayWritePackage reports whether the entity of a package may write its version.
func (s *stamper) mayWritePackage(ctx context.Context, p *workspace.Package) (bool, error) {
	e := s.bound[p]
	// If a package is ahead of the entity with its name, a release is missing from the registry.
	// checkLowering refuses that, whereas skipping would let a job publish the wrong version.
	isAhead := (e.ID == p.ID || e.ID == p.Name) && p.Parse(p.Version).Compare(p.Parse(e.version)) > 0
	if p.TagsOnly || isAhead {
		return true, nil
	}
	return s.mayReplace(ctx, e, p.Version, p.Parse)
}

// mayWriteSite reports whether the entity of a pattern may write what the pattern has found.
func (s *stamper) mayWriteSite(ctx context.Context, p *site) (bool, error) {
	old := p.found[1]
	switch {
	case p.entity.named || old.Text == p.entity.version || p.keeps(old.Text):
		return true, nil
	case !isVersionOrPlaceholder(old):
		return false, nil
	}
	return s.mayReplace(ctx, p.entity, old.Text, p.entity.parse)
}

// noteSkipped says why an entity leaves a place alone. It does not quote the text there, which
// could be a secret.
func (s *stamper) noteSkipped(position string, e *entity) {
	s.note("%s: %s is skipped, because it never had the version there; if that place is for its version, run \"%s\"",
		position, e.ID, phrase.Tesd("stamp", []string{e.ID}))
}
