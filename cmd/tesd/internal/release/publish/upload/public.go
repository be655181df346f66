package upload

import (
	"context"
	"regexp"
	"slices"

	"github.com/tesd/tesd/cmd/tesd/internal/release/publish/upload/archive"
	"github.com/tesd/tesd/internal/text/phrase"
)

// applyPublicRules adds what the public index is certain to refuse to the findings of an artifact. That refusal would come
// after the push, so the commit that repairs the mistake would skip the version.
//
// Another index may accept the artifact, so only an upload to the public one is refused. A dry run warns whichever the index,
// because the job that releases often has other settings than the one that rehearses. If the versions are spent, the
// rules only warn, because the artifact may be one that is already uploaded.
func (b *Batch) applyPublicRules(ctx context.Context, a *artifact, f *archive.Findings, isDryRun bool) {
	// Only the public registry adds provenance, whichever address leads there.
	isPublic := a.destination.public || a.destination.addsProvenance
	refuses := isPublic && !b.isSpent()
	for _, mistake := range b.publicMistakes(ctx, a, *f) {
		finding := "the public index refuses " + mistake
		switch {
		case refuses && isDryRun:
			f.Warnings = append(f.Warnings, "a real run would stop here, because "+finding)
		case refuses:
			f.Refusals = append(f.Refusals, finding)
		case isDryRun, isPublic:
			f.Warnings = append(f.Warnings, finding)
		}
	}
}

// publicMistakes returns what the public index refuses in an artifact, each with its remedy.
func (b *Batch) publicMistakes(ctx context.Context, a *artifact, f archive.Findings) (mistakes []string) {
	rule := func(isBroken bool, mistake string) {
		if isBroken {
			mistakes = append(mistakes, mistake)
		}
	}
	if c, isCrate := a.manager.(cargo); isCrate {
		lacks := func(field string) bool { return c.packageField(field).Str() == "" }
		rule(lacks("description"), `a crate without a description. Add "description" to the table [package]`)
		rule(lacks("license") && lacks("license-file"), `a crate without a license. Add "license" or "license-file" to the table [package]`)
	}
	rule(f.LacksRepository && b.hasProvenance(ctx, a), `provenance without the field "repository". Set that field to the address of this repository`)
	rule(f.URLRequirements != nil, "a URL as the requirement of "+phrase.List(distinct(f.URLRequirements))+". Require a version instead")
	rule(slices.ContainsFunc(a.files, isPlainLinuxWheel), "a wheel for plain linux_*. Build one for manylinux, with an upload command in tesd.yaml")
	rule(b.reusesIDToken(a), "an ID token that an earlier package has used, and this job has only one. Set UV_PUBLISH_TOKEN")
	return mistakes
}

// isPlainLinuxWheel reports whether the name of a wheel has a platform such as linux_x86_64, which does not say what libraries
// the wheel needs. The public index makes an exception for the 32-bit platforms of the Raspberry Pi.
func isPlainLinuxWheel(file string) bool {
	match := regexp.MustCompile(`-linux_(\w+)\.whl$`).FindStringSubmatch(file)
	return match != nil && match[1] != "armv6l" && match[1] != "armv7l"
}

// reusesIDToken reports whether an artifact needs the same ID token as an earlier one of the batch. A job of GitLab gets one
// token in a variable, whereas on GitHub each call of uv asks for a new one.
func (b *Batch) reusesIDToken(a *artifact) bool {
	needsToken := func(a *artifact) bool {
		u, isUV := a.manager.(uv)
		return isUV && u.getenv("PYPI_ID_TOKEN") != "" && !u.mayHaveStoredCredentials()
	}
	all := b.artifacts()
	return needsToken(a) && slices.ContainsFunc(all[:slices.Index(all, a)], needsToken)
}
